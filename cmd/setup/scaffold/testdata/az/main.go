// Command az is what the scripts call in tests. It is a program of its own because it starts hundreds of times.
package main

import (
	"fmt"
	"os"

	"scomconnector/cmd/setup/scaffold/aztest"
)

func main() {
	if err := aztest.Run(os.Getenv("AZ_TENANT"), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "ERROR:", err)
		os.Exit(1)
	}
}

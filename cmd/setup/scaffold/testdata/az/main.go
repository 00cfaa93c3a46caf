// Command az stands in for Azure's CLI when tests run the scripts. It is a separate program because
// it is started hundreds of times.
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

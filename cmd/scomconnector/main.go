// Command scomconnector forwards alerts from Microsoft SCOM to Moogsoft and other destinations. One
// binary holds the node, the commands that set it up and operate it, and a demo that simulates SCOM
// and the destinations. Package cli has the commands.
package main

import (
	"context"
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // public root CAs, for systems that have none

	"scomconnector/cmd/cli"
)

func main() {
	os.Exit(cli.Run(context.Background(), cli.ProcessEnv(), os.Args[1:]))
}

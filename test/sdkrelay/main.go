// Command sdkrelay stands in for scomsdk.exe on a Windows without .NET, in the tests in
// test/components. It relays its standard input and output to a program at the TCP address in the
// file scomsdk.address, next to its executable.
package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
)

func main() {
	if err := relay(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func relay() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	address, err := os.ReadFile(filepath.Join(filepath.Dir(program), "scomsdk.address"))
	if err != nil {
		return err
	}
	conn, err := net.Dial("tcp", string(address)) //nolint:noctx // on this machine
	if err != nil {
		return err
	}
	go func() { // ends with this process
		_, _ = io.Copy(conn, os.Stdin)
		_ = conn.(*net.TCPConn).CloseWrite() // signals that there are no more requests
	}()
	_, err = io.Copy(os.Stdout, conn)
	return err
}

// Command agenttools simulates Windows' certutil, certreq and net for the tests in test/components.
// Its file name selects the tool. It appends each call to the file $AGENTTOOLS_LOG, and fails the
// calls that begin with $AGENTTOOLS_FAIL.
//
// The sources for an agent's certificate request are:
//
//   - https://learn.microsoft.com/windows-server/administration/windows-commands/certreq_1
//   - https://learn.microsoft.com/system-center/scom/obtain-certificate-windows-server-and-operations-manager
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Exit codes of the real tools. certutil and certreq exit with HRESULTs, which are negative.
const (
	notFound     = 0x80090011 - 1<<32
	accessDenied = 0x80070005 - 1<<32
	netFailed    = 2
)

func main() {
	tool := strings.TrimSuffix(filepath.Base(strings.ReplaceAll(os.Args[0], `\`, "/")), ".exe")
	call := tool + " " + strings.Join(os.Args[1:], " ")

	log, err := os.OpenFile(os.Getenv("AGENTTOOLS_LOG"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	fmt.Fprintln(log, call)
	if file := os.Args[len(os.Args)-1]; strings.HasSuffix(file, ".cer") {
		cert, err := os.ReadFile(file)
		fmt.Fprintf(log, "%s%v\n", cert, err)
	}
	log.Close()

	if message, code := run(tool, call); code != 0 {
		fmt.Println(message)
		os.Exit(code)
	}
}

// run simulates a call, and returns its error message and exit code. The file $AGENTTOOLS_STORE
// stands for the certificate store: it exists once the certificate is installed.
func run(tool, call string) (message string, code int) {
	failPrefix := os.Getenv("AGENTTOOLS_FAIL")
	store := os.Getenv("AGENTTOOLS_STORE")
	fails := failPrefix != "" && strings.HasPrefix(call, failPrefix)
	switch {
	case fails && tool == "net":
		return "pretended failure", netFailed
	case fails:
		return "pretended failure", accessDenied
	case tool == "certreq" && !slices.Contains(os.Args, "-q"):
		return "without -q, a dialog may wait for a person", accessDenied
	case tool == "certreq":
		if err := os.WriteFile(store, nil, 0o600); err != nil {
			return err.Error(), accessDenied
		}
	case strings.HasPrefix(call, "certutil -store"):
		if _, err := os.Stat(store); err != nil {
			return "there is no such certificate", notFound
		}
	}
	return "", 0
}

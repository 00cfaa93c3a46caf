package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/system/service"
	"scomconnector/poller/kit/retry"
)

// packageCommands are asked by packages and shells, not by people, and are in no help.
func packageCommands() []command {
	return append(systemCommands(), []command{
		{name: "package-await", flags: func(fs *flag.FlagSet) action {
			name := fs.String("service", service.DefaultName, "`NAME` the service that is to be restarted")
			return func(t terminal, _ string) error { return awaitOthers(t, *name) }
		}},
		{name: "package-man", flags: func(*flag.FlagSet) action {
			return func(t terminal, _ string) error { return printManual(t.out) }
		}},
	}...)
}

// othersLimit is how long an upgrade waits for the other nodes. One that was restarted has its vote back within 5 s.
const othersLimit = 30 * time.Second

// awaitOthers returns once the cluster can spare this node: where all machines are upgraded at the same time, one node after the other
// restarts. A cluster that is not whole for another reason holds up no upgrade.
func awaitOthers(t terminal, name string) error {
	unit, isNode := service.InstalledUnit(name)
	if !isNode && name != service.DefaultName {
		return nil // a gateway
	}
	if printRetired(t, name) {
		return nil // no cluster needs it
	}
	n := nodeClient{nodeFile: unit.NodeFile}
	var err error
	n.Client, err = n.connect(t)
	if err != nil {
		fmt.Fprintln(t.err, "The other nodes were not asked:", v1.Harmless(err.Error()))
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), othersLimit)
	defer cancel()
	said := ""
	for {
		s, err := freshStatus(ctx, n.Client)
		why := ""
		if err != nil {
			why = err.Error()
		} else {
			why = notYet(s, unreadyMembers(ctx, s.Members))
		}
		if why == "" {
			return nil
		}
		if said == "" {
			fmt.Fprintf(t.out, "Waiting up to %v for the other nodes: %s\n", othersLimit, v1.Harmless(why))
		}
		said = cmp.Or(why, said)
		if !retry.Sleep(ctx, time.Second) {
			return nil
		}
	}
}

// packaged reports whether a package has brought this program, so that it is in the PATH and has a service.
func packaged() bool {
	program, err := os.Executable()
	return err == nil && program == service.PackagedProgram
}

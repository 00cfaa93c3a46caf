//go:build !windows

package main

import (
	"flag"
	"fmt"

	"scomconnector/cmd/system/service"
)

// systemCommands are those that only this system's package runs.
func systemCommands() []command {
	return []command{{name: "package-adopt", flags: func(*flag.FlagSet) action { return adopt }}}
}

// adopt has the package's service run the node that `service install` of an unpacked release has set up.
func adopt(t terminal, _ string) error {
	before, ok := service.PrePackageUnit()
	if !ok {
		fmt.Fprintln(t.err, "The unit in /etc/systemd/system was not written by scomconnector: it is left unchanged, and overrides the package's unit.")
		return errReported
	}
	f := settingsPaths{node: before.NodeFile, cluster: before.ConfigFile}
	s := service.Spec{Name: service.DefaultName, ConfigFile: f.cluster}
	f.applyDefaults()
	if err := describe(&s, f); err != nil {
		return err
	}
	return installService(t, s, "", false)
}

//go:build !windows

package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"scomconnector/deploy/service"
)

// systemCommands returns the hidden commands that only this operating system's packages run.
func systemCommands() []*cobra.Command {
	return []*cobra.Command{{Use: "package-adopt", Hidden: true, RunE: adoptExistingNode}}
}

// adoptExistingNode makes the package's service run the node that "service install" set up before
// the package was installed.
func adoptExistingNode(cmd *cobra.Command, _ []string) error {
	t := terminalOf(cmd)
	oldUnit, ok := service.PrePackageUnit()
	if !ok {
		fmt.Fprintln(t.err,
			"The unit in /etc/systemd/system was not written by scomconnector: it is left unchanged, and overrides the package's unit.")
		return errReported
	}
	paths := settingsPaths{node: oldUnit.NodeFile, cluster: oldUnit.ConfigFile}
	spec := service.Spec{Name: service.DefaultName, ConfigFile: paths.cluster}
	paths.applyDefaults(cmd.Context())
	if err := fillNodeSpec(&spec, paths); err != nil {
		return err
	}
	return installService(cmd.Context(), t, spec, "", false)
}

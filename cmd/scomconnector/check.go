package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
)

func newCheckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check",
		Short: "check both settings files for errors",
		Long: `Reads the settings and what they name on this machine (secrets, certificates, tokens, folders, ports),
and prints every error and warning with its line. It starts nothing, and logs on only to etcd. Run by root or an
administrator, it also tests whether the service's account can read the files.

Its first line says which settings it tested: the file that --config names; else the node's file before the first
start, or if it has an edit that config reload would apply; else the settings in use. An edit of an outdated file is
an error, because config reload would refuse it.

The JSON is {"tested", "ok", "errors", "warnings", "notes"}.`,
		Example: `  scomconnector check --node /etc/scomconnector/node.json`,
	}
	flags := cmd.Flags()
	f := settingsPathFlags(flags)
	asJSON := jsonFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		t := terminalOf(cmd)
		report := preflight.Check(cmp.Or(f.node, defaultNodeFile()), f.cluster)
		return printOutcome(t, *asJSON, checkReportJSON(&report), report.OK(), func() { report.Print(t.out) })
	}
	return cmd
}

// checkReportJSON returns the report in the form that --json prints.
func checkReportJSON(r *settings.Report) any {
	return struct {
		Tested   string   `json:"tested"`
		OK       bool     `json:"ok"`
		Errors   []string `json:"errors"`
		Warnings []string `json:"warnings"`
		Notes    []string `json:"notes"`
	}{
		Tested:   r.Subject,
		OK:       r.OK(),
		Errors:   settings.Warnings(r.Faults).Strings(),
		Warnings: r.Warnings.Strings(),
		Notes:    append([]string{}, r.Notes...),
	}
}

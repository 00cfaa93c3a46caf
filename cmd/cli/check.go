package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
)

func newCheckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "check [FILE]",
		SuggestFor: []string{"validate"},
		Short:      "check both settings files for errors",
		Long: `Reads the settings and what they name on this machine (secrets, certificates, tokens, folders, ports),
and prints every error and warning with its line. It starts nothing, and logs on only to etcd. Run by root or an
administrator, it also tests whether the service's account can read the files.

Its first line says which settings it tested: the file that --config names; else the node's file before the first
start, or if it has an edit that config reload would apply; else the settings in use. An edit of an outdated file is
an error, because config reload would refuse it.

With FILE, it tests only the text of that SCOMConnectorConfig.json, and needs no node and no secret. --alert then
prints the destinations that select such an alert, regardless of mutes, holds and summaries. It takes the fields of a
Filter, except closed and the times, and group=NAME for each of the Groups that contains the alert's object. Unless
you say otherwise, the alert is a New Error of Normal priority, whose texts are empty.

The JSON is {"tested", "ok", "errors", "warnings", "notes"}. --alert adds "destinations".`,
		Example: `  scomconnector check --node /etc/scomconnector/node.json
  scomconnector check new.json --alert host=iis08,severity=Error --expect noc`,
	}
	flags := cmd.Flags()
	alertFields := flags.StringArray("alert", nil, "`FIELD=VALUE,...` with FILE: an alert to route; may be repeated to add fields")
	var expected listFlag
	flags.Var(&expected, "expect",
		"`NAME,...` fail unless exactly these destinations select the alert; --expect= stands for none")
	f := settingsPathFlags(flags)
	asJSON := jsonFlag(flags)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t := terminalOf(cmd)
		hasFile := len(args) > 0
		hasAlert := len(*alertFields) > 0
		switch {
		case flags.Changed("expect") && !hasAlert:
			return usageError{errors.New("--expect needs --alert")}
		case hasAlert && !hasFile:
			return usageError{errors.New("--alert needs FILE: config show --out FILE writes the settings in use")}
		case hasFile && *f != settingsPaths{}:
			return usageError{errors.New("FILE is tested without a node: to test it with one, name it with --config")}
		case !hasFile:
			report := preflight.Check(nodeFilePath(cmd.Context(), f.node), f.cluster, envOf(cmd.Context()).Dial)
			return printCheckReport(t, *asJSON, &report, nil)
		}

		route, err := parseAlertFlags(*alertFields)
		if err != nil {
			return usageError{err}
		}
		route.expected = expected
		route.hasExpectation = flags.Changed("expect")

		report := settings.CheckText(args[0])
		var destinations []string
		if hasAlert && report.OK() {
			if destinations, err = route.run(&report, args[0]); err != nil {
				return err
			}
		}
		return printCheckReport(t, *asJSON, &report, destinations)
	}
	return cmd
}

// printCheckReport prints the report, and fails if it has faults. destinations is nil unless an alert
// was routed.
func printCheckReport(t terminal, asJSON bool, r *settings.Report, destinations []string) error {
	result := struct {
		Tested       string   `json:"tested"`
		OK           bool     `json:"ok"`
		Errors       []string `json:"errors"`
		Warnings     []string `json:"warnings"`
		Notes        []string `json:"notes"`
		Destinations []string `json:"destinations,omitzero"`
	}{
		Tested:       r.Subject,
		OK:           r.OK(),
		Errors:       settings.Warnings(r.Faults).Strings(),
		Warnings:     r.Warnings.Strings(),
		Notes:        append([]string{}, r.Notes...),
		Destinations: destinations,
	}
	return printOutcome(t, asJSON, result, r.OK(), func() { r.Print(t.out) })
}

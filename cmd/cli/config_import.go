package cli

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/importer"
)

// importOptions holds the flags for importing the settings of Moogsoft's connector.
type importOptions struct {
	pollTime, logConfig string    // paths of the old connector's poll time file and logging configuration
	api                 string    // "rest" or "sdk"; empty if not given
	answers             pairsFlag // values that the import needs, by key
}

func importOptionFlags(flags *pflag.FlagSet) *importOptions {
	opts := importOptions{answers: pairsFlag{}}
	flags.StringVar(&opts.pollTime, "poll-time", "",
		"`FILE` the old connector's SCOMLastPollTime.json, if it is not next to its settings")
	flags.StringVar(&opts.logConfig, "log-config", "", "`FILE` the old connector's SCOMConnector.exe.config, "+
		"if it is neither next to its settings nor in the folder above")
	flags.Func("api",
		"`rest|sdk` how to query SCOM: through its web console, or through SCOM's SDK on each node (default rest, "+
			"or sdk where the imported file suggests it)", func(s string) error {
			opts.api = strings.ToLower(s)
			if opts.api != "rest" && opts.api != "sdk" {
				return errors.New("must be rest or sdk")
			}
			return nil
		})
	flags.Var(opts.answers, "answer",
		"`KEY=VALUE` a value that the import needs, such as \"ScomServers[0].Password=env:SCOM_PASSWORD\"; may be repeated")
	return &opts
}

func importConfig(t terminal, file, outFile string, opts *importOptions) error {
	text, err := settings.ReadBounded(file, settings.MaxFileBytes)
	if err != nil {
		return fmt.Errorf("read the file to import: %w", err)
	}
	legacy, err := importer.ReadLegacyState(file, opts.pollTime, opts.logConfig, time.Now())
	if err != nil {
		return err
	}
	legacy.Api = opts.api
	converted, report, err := importer.Import(file, text, opts.answers, legacy)
	if err != nil {
		return err
	}

	if outFile == "" {
		_, err = t.out.Write(converted)
	} else {
		err = writeNewFile(outFile, settings.WithLineEndsOf(runtime.GOOS, converted))
	}
	if err != nil {
		return err
	}
	printImportFindings(t, report)
	return nil
}

// printImportFindings prints to standard error, because standard output may hold the converted
// settings.
func printImportFindings(t terminal, report []importer.Finding) {
	open := 0
	for _, f := range report {
		word := "note"
		if f.Open {
			word = "to answer"
			open++
		}
		fmt.Fprintf(t.err, "%s: %s\n", word, f)
	}
	if open > 0 {
		fmt.Fprintf(t.err,
			"hint: %d left to answer: write them into the new file, or import again with --answer KEY=VALUE for each\n", open)
	}
}

// pairsFlag is a KEY=VALUE flag that may be given several times.
type pairsFlag map[string]string

func (p pairsFlag) Type() string   { return repeatableType }
func (p pairsFlag) String() string { return "" }
func (p pairsFlag) Set(s string) error {
	k, v, ok := strings.Cut(s, "=")
	if !ok || k == "" {
		return fmt.Errorf("%q is not of the form KEY=VALUE", s)
	}
	p[k] = v
	return nil
}

package cli

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"scomconnector/cmd/settings"
)

func newConfigSchemaCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "schema [FILE]",
		Short: "print a JSON Schema for editors",
		Long: `Prints a JSON Schema with which editors complete and check the keys. FILE is node.json, or by default
SCOMConnectorConfig.json. To use the schema, save it beside that file, and begin the file with
"$schema": "./settings.schema.json". The connector ignores that key. No running node is needed.`,
		Example: `  scomconnector config schema --out settings.schema.json`,
	}
	out := cmd.Flags().String("out", "",
		"`FILE` where to write the schema, instead of standard output; an existing file is not overwritten")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return writeConfigSchema(terminalOf(cmd), argText(args), *out)
	}
	return cmd
}

func writeConfigSchema(t terminal, file, out string) error {
	var schema []byte
	switch name := filepath.Base(file); {
	case file == "", strings.EqualFold(name, settings.ClusterFileName):
		schema = settings.ClusterSchema()
	case strings.EqualFold(name, "node.json"):
		schema = settings.NodeSchema()
	default:
		return usageError{fmt.Errorf("there is no schema of %q: name node.json or %s",
			clip(file, 60), settings.ClusterFileName)}
	}
	if out != "" {
		return writeNewFile(out, schema)
	}
	_, err := t.out.Write(schema)
	return err
}

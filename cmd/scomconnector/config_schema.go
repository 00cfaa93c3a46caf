package main

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"

	"scomconnector/cmd/settings"
)

var configSchemaCommand = command{
	name: "schema",
	arg:  "[FILE]",
	about: "prints a JSON Schema with which editors complete and check the keys. FILE is node.json, or by default SCOMConnectorConfig.json. " +
		`Name the schema in the editor's settings: the files take no "$schema" key. No running node is needed`,
	flags: func(fs *flag.FlagSet) action {
		out := fs.String("out", "",
			"`FILE` where to write the schema, instead of standard output; an existing file is not overwritten")
		return func(t terminal, file string) error { return writeConfigSchema(t, file, *out) }
	},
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

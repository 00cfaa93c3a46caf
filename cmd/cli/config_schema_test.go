package cli

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEachFileHasItsSchema(t *testing.T) {
	for file, key := range map[string]string{"": "ScomServers", "scomconnectorconfig.json": "ScomServers", "primary/node.json": "NodeID"} {
		out, errs, code := typed("", strings.Fields("config schema "+file)...)
		var schema struct{ Properties map[string]any }
		if err := json.Unmarshal([]byte(out), &schema); err != nil || code != 0 || schema.Properties[key] == nil {
			t.Errorf("config schema %s: exit code %d, %v, %s; want a schema with %s", file, code, err, errs, key)
		}
	}
}

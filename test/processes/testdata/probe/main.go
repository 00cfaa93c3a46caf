// Command probe prints the settings keys and the formats of commands and snapshots that a source
// tree supports. TestWhatEachReleaseKnowsIsOnFile builds it in the tree of each release.
package main

import (
	"encoding/json"
	"os"
	"strings"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/publisher/normalise"
)

func main() {
	shared, node := settings.ProbeKeys()
	for _, key := range normalise.SeverityKeys() {
		shared["SeverityMap."+key] = "0 to 5"
	}
	shared["SeverityMap"] = "an object"
	shared["(fields in expressions)"] = strings.Join(normalise.FieldNames(), ", ")
	shared["(fields that Mapping sets)"] = strings.Join(normalise.MappableFields(), ", ")
	out := json.NewEncoder(os.Stdout)
	out.SetIndent("", "\t")
	out.SetEscapeHTML(false)
	if err := out.Encode(map[string]any{"Command": state.MaxKind, "Snapshot": state.ProbeSnapshot, "Settings": shared, "Node": node}); err != nil {
		panic(err)
	}
}

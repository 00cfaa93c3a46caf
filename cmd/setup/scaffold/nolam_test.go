package scaffold

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestWithoutALAMOneEntryCompletesTheFile(t *testing.T) {
	o := three()
	o.Lam, o.Witness, o.Out = nil, "", filepath.Join(t.TempDir(), "made")
	var out bytes.Buffer
	if err := Init(o, strings.NewReader(""), &out); err != nil { // on a terminal, too, nothing is left to ask
		t.Fatal(err)
	}
	text := read(t, o.Out, "primary", settings.ClusterFileName)
	if found := regexp.MustCompile(`.*(Moogsoft|\bLAM).*`).FindAllString(out.String()+text+read(t, o.Out, "primary", "node.json"), -1); found != nil {
		t.Errorf("these lines are about another destination: %q", found)
	}
	if _, faults := settings.ParseCluster("f", []byte(text), settings.Options{}); len(faults) != 1 || faults[0].Key != "Destinations" {
		t.Errorf("got %v, want only that Destinations is empty", faults)
	}
	entries := regexp.MustCompile(`// (\{"Name".*)`).FindAllStringSubmatch(text, -1)
	if len(entries) == 0 || !strings.Contains(out.String(), "Destinations") {
		t.Fatalf("%d entries to choose from, and the explanation:\n%s", len(entries), &out)
	}
	for _, e := range entries {
		c, faults := settings.ParseCluster("f", []byte(strings.Replace(text, e[0], e[1], 1)), settings.Options{})
		if len(faults)+len(c.Warnings) > 0 || len(c.AllDestinations()) != 1 {
			t.Errorf("with %s: %v %v", e[1], faults, c.Warnings)
		}
	}
}

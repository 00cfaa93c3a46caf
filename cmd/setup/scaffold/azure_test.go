package scaffold

import (
	"bytes"
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/normalise"
)

const workspace = "/subscriptions/11-22/resourceGroups/rg-mon/providers/Microsoft.OperationalInsights/workspaces/logs1"

func makeAzure(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	var out bytes.Buffer
	a := Azure{Workspace: workspace + "/", Location: "West Europe", Out: dir}
	must(t, a.WriteFiles(&out))
	if !strings.Contains(out.String(), "bash setup.sh") {
		t.Errorf("it does not say what to do next:\n%s", &out)
	}
	if err := a.WriteFiles(&out); !errors.Is(err, ErrExists) {
		t.Errorf("a second time: %v", err)
	}
	return filepath.Join(dir, "azure")
}

// Azure drops what the table has no column for, without a word.
func TestTheTablesHaveAColumnForEachFieldOfARow(t *testing.T) {
	dir := makeAzure(t)
	for table, c := range map[string]struct {
		events  bool
		columns []column
	}{"table.json": {false, alertColumns}, "events.json": {true, eventColumns}} {
		n, err := normalise.Compile(normalise.Config{ManagementGroup: "MG", Shape: azure.Shape, ForSCOMEvents: c.events})
		must(t, err)
		row, err := n.Append(nil, &alert.Alert{ID: alert.ID{1}, Name: "x", LastModified: time.Now()})
		must(t, err)
		var fields map[string]any
		must(t, json.Unmarshal(row, &fields))
		for _, file := range []string{table, "dcr.json"} {
			text := read(t, dir, file)
			for name := range fields {
				if !strings.Contains(text, `"name": "`+name+`"`) {
					t.Errorf("%s has no column %s", file, name)
				}
			}
		}
		for _, column := range c.columns {
			if _, ok := fields[column.Name]; !ok {
				t.Errorf("no row has %s", column.Name)
			}
		}
	}
}

func TestAzureNeedsAWorkspaceAndItsRegion(t *testing.T) {
	for _, a := range []Azure{
		{Location: "westeurope", Out: "x"}, {Workspace: workspace, Out: "x"}, {Workspace: workspace, Location: "westeurope"},
		{Workspace: "logs1", Location: "westeurope", Out: "x"}, {Workspace: workspace + "';rm", Location: "westeurope", Out: "x"}, {Workspace: workspace, Location: "west'", Out: "x"},
	} {
		if err := a.WriteFiles(&bytes.Buffer{}); !errors.Is(err, ErrUsage) {
			t.Errorf("%+v: %v", a, err)
		}
	}
}

// The scripts of a later version must find what these have made.
func TestTheNamesOfAWorkspaceNeverChange(t *testing.T) {
	script := read(t, makeAzure(t), "setup.sh")
	for _, name := range []string{"/scom-logs1-3fd17750\"", "'scomconnector-logs1-3fd17750'", "'azure-secret-logs1-3fd17750'"} {
		if !strings.Contains(script, name) {
			t.Errorf("setup.sh lacks %s", name)
		}
	}
}

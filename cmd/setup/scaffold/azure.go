package scaffold

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// Azure holds the flags of init --azure, which writes the files that set up Azure Monitor Logs as a
// destination.
type Azure struct {
	Workspace string // resource id of the Log Analytics workspace
	Location  string // the workspace's region; the data collection rule must be in the same one
	Out       string // parent of the output folder, "azure"
}

// Names of the Azure tables and streams for alerts and for SCOM's events.
const (
	azureTable  = "ScomAlerts_CL"
	azureStream = "Custom-ScomAlerts"

	azureEventTable  = "ScomEvents_CL"
	azureEventStream = "Custom-ScomEvents"
)

// column is a column of an Azure table. Its name is the key in the rows that package azure builds.
type column struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// alertColumns are the columns of an alert's row. The table also has TimeGenerated, which the data
// collection rule fills in.
var alertColumns = []column{
	{"LastModified", "datetime"},
	{"TimeRaised", "datetime"},
	{"AlertId", "string"},
	{"AlertName", "string"},
	{"Description", "string"},
	{"Severity", "string"},
	{"Priority", "int"},
	{"ResolutionState", "int"},
	{"Category", "string"},
	{"Computer", "string"},
	{"Path", "string"},
	{"ManagementGroup", "string"},
	{"RepeatCount", "long"},
	{"Owner", "string"},
	{"TicketId", "string"},
	{"IsMonitorAlert", "boolean"},
	{"InMaintenance", "boolean"},
	{"Node", "string"},
	{"Details", "dynamic"},
}

// eventColumns are the columns of the row for one of SCOM's events.
var eventColumns = []column{
	{"TimeAdded", "datetime"},
	{"TimeLogged", "datetime"},
	{"EventId", "string"},
	{"Number", "int"},
	{"Source", "string"},
	{"Channel", "string"},
	{"Level", "string"},
	{"Description", "string"},
	{"Computer", "string"},
	{"User", "string"},
	{"Path", "string"},
	{"ManagementGroup", "string"},
	{"Node", "string"},
	{"Details", "dynamic"},
}

var (
	workspaceIDPattern = regexp.MustCompile(
		`(?i)^(/subscriptions/[\w-]+/resourceGroups/[\w.()-]+)/providers/Microsoft\.OperationalInsights/workspaces/[\w-]+$`)
	regionPattern = regexp.MustCompile(`^[a-z0-9]+$`)
)

// WriteFiles writes the scripts and request bodies that create the tables, the data collection rule
// and the role assignment in Azure. It prints to out how to use them.
func (a Azure) WriteFiles(out io.Writer) error {
	a.Workspace = strings.TrimRight(strings.TrimSpace(a.Workspace), "/")
	a.Location = strings.ToLower(strings.ReplaceAll(a.Location, " ", "")) // "West Europe" in the portal
	match := workspaceIDPattern.FindStringSubmatch(a.Workspace)
	switch {
	case a.Workspace == "" || a.Location == "" || a.Out == "":
		return usageError("init --azure needs --workspace ID, --location REGION and --out DIR")
	case match == nil:
		return usageError(fmt.Sprintf("--workspace %q: expected a resource id, "+
			"/subscriptions/.../resourceGroups/.../providers/Microsoft.OperationalInsights/workspaces/NAME", a.Workspace))
	case !regionPattern.MatchString(a.Location):
		return usageError(fmt.Sprintf("--location %q: expected a name such as westeurope", a.Location))
	}

	tag := workspaceTag(a.Workspace)
	data := map[string]string{
		"Workspace":   a.Workspace,
		"Table":       azureTable,
		"Stream":      azureStream,
		"EventTable":  azureEventTable,
		"EventStream": azureEventStream,
		"Rules":       match[1] + "/providers/Microsoft.Insights/dataCollectionRules",
		"Rule":        "scom-" + tag,
		"App":         "scomconnector-" + tag,
		"Secret":      "azure-secret-" + tag,
		"Dir":         filepath.Join(a.Out, "azure"),
	}
	find, err := render("azure-find.sh.tmpl", data) // the part that both scripts share
	if err != nil {
		return err
	}
	data["Find"] = string(find)

	files := []outputFile{{"table.json", tableRequest(azureTable, alertColumns), 0o644},
		{"events.json", tableRequest(azureEventTable, eventColumns), 0o644}, {"dcr.json", a.ruleRequest(), 0o644}}
	for _, f := range []string{"setup.sh", "remove.sh", "queries.kql"} {
		text, err := render("azure-"+f+".tmpl", data)
		if err != nil {
			return err
		}
		files = append(files, outputFile{name: f, text: text, mode: 0o644})
	}
	if err := writeFolders(a.Out, []folder{{name: "azure", mode: 0o755, files: files}}); err != nil {
		return err
	}

	text, err := render("azure-explain.tmpl", data)
	if err != nil {
		return err
	}
	_, err = out.Write(text)
	return err
}

// workspaceTag returns the part of a resource's name that identifies the workspace. It consists of
// the start of the workspace's name, for readers, and a hash of its ID, because names repeat across
// resource groups. It is short because a rule's name becomes part of a host name.
//
// The result must never change, or the scripts cannot find the resources that they created earlier.
func workspaceTag(workspace string) string {
	id := strings.ToLower(workspace) // Azure ignores case
	name := strings.ReplaceAll(path.Base(id), "_", "-")
	sum := sha256.Sum256([]byte(id))
	return fmt.Sprintf("%s-%x", strings.Trim(name[:min(len(name), 16)], "-"), sum[:4])
}

// tableRequest returns the body of the request that creates a table.
func tableRequest(name string, columns []column) []byte {
	all := append([]column{{"TimeGenerated", "datetime"}}, columns...)
	return indentedJSON(object{"properties": object{"schema": object{"name": name, "columns": all}}})
}

// ruleRequest returns the body of the request that creates the data collection rule. The rule is of
// the kind Direct, so it has its own endpoint for rows.
func (a Azure) ruleRequest() []byte {
	return indentedJSON(object{"location": a.Location, "kind": "Direct", "properties": object{
		"streamDeclarations": object{
			azureStream:      object{"columns": alertColumns},
			azureEventStream: object{"columns": eventColumns},
		},
		"destinations": object{"logAnalytics": []object{{"workspaceResourceId": a.Workspace, "name": "workspace"}}},
		"dataFlows": []object{
			{"streams": []string{azureStream}, "destinations": []string{"workspace"},
				"transformKql": "source | extend TimeGenerated = LastModified", "outputStream": "Custom-" + azureTable},
			{"streams": []string{azureEventStream}, "destinations": []string{"workspace"},
				"transformKql": "source | extend TimeGenerated = TimeAdded", "outputStream": "Custom-" + azureEventTable},
		},
	}})
}

type object = map[string]any

func indentedJSON(v any) []byte {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic(err) // the callers pass only plain data
	}
	return append(text, '\n')
}

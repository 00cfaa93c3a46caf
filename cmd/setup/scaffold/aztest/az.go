// Package aztest simulates Azure's CLI, az, as far as the scripts of init --azure use it. The tests
// of package scaffold run it through testdata/az.
//
// It follows Microsoft's references for az, for tables and for data collection rules. It rejects
// every command, option and query that it does not simulate.
//
// The sources are tutorial-logs-ingestion-api.md, create-custom-table.md and
// data-collection-rule-structure.md in https://github.com/MicrosoftDocs/azure-monitor-docs.
package aztest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

type object = map[string]any

// Tenant is a simulated Azure, kept in a file between the calls of az.
type Tenant struct {
	Resources map[string]object // tables and rules, by ID in lower case, since Azure ignores case
	Apps      []Application
	Roles     []Assignment
	Last      int // the last number used in a generated ID or secret

	Stuck bool   // tables never become ready
	Fails string // a call whose arguments contain this text fails with a server error
}

// Application is an application that is registered in the tenant's directory.
type Application struct {
	AppID     string   `json:"appId"`
	Name      string   `json:"displayName"` // need not be unique
	Principal string   // ID of its service principal, or "" if it has none
	Secrets   []string // its valid client secrets
}

// Assignment gives a role to a service principal.
type Assignment struct {
	ID        string `json:"id"`
	Principal string `json:"principalId"`
	Role      string `json:"roleDefinitionName"`
	Scope     string `json:"scope"`
}

// commands maps each simulated command to its options. The options before the bar are required.
var commands = map[string]string{
	"rest": "url | method body", "account show": "|",
	"ad app list": "| filter display-name", "ad app create": "display-name |", "ad app delete": "id |",
	"ad app credential reset": "id | append display-name years",
	"ad sp list":              "filter |", "ad sp show": "id |", "ad sp create": "id |",
	"role assignment create": "role scope assignee-object-id assignee-principal-type |",
	"role assignment list":   "scope | role", "role assignment delete": "ids |",
}

// Run executes one call of az on the Tenant in the file at path, and saves the changes.
func Run(path string, args []string) error {
	command, options, err := parseCall(args)
	if err != nil {
		return err
	}

	t, err := Load(path)
	if err != nil {
		return err
	}

	if t.Fails != "" && strings.Contains(strings.Join(args, " "), t.Fails) {
		return httpError("Service Unavailable", "ServiceUnavailable")
	}

	result, err := t.execute(command, options)
	if err != nil {
		return err
	}
	if err := printResult(result, options["query"], options["output"]); err != nil {
		return err
	}
	return t.Save(path)
}

// Save writes the tenant to a file, for Load and Run.
func (t *Tenant) Save(path string) error {
	text, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}

// Load reads a Tenant from a file.
func Load(path string) (*Tenant, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	t := new(Tenant)
	return t, json.Unmarshal(text, t)
}

// parseCall splits the arguments of az into the command and its options, and checks them against
// commands.
func parseCall(args []string) (command string, options map[string]string, err error) {
	firstOption := slices.IndexFunc(append(args, "--"), func(a string) bool { return strings.HasPrefix(a, "--") })
	command = strings.Join(args[:firstOption], " ")
	args = args[firstOption:]
	options = map[string]string{}
	required, optional, known := strings.Cut(commands[command], "|")
	if !known {
		return "", nil, fmt.Errorf("unknown command %q", command)
	}

	for ; len(args) > 0; args = args[1:] {
		name, isOption := strings.CutPrefix(args[0], "--")
		switch {
		case !isOption || !slices.Contains(strings.Fields(required+optional+" query output"), name):
			return "", nil, fmt.Errorf("unknown argument %q", args[0])
		case name == "append":
			options[name] = "true"
		case len(args) < 2 || args[1] == "":
			return "", nil, fmt.Errorf("--%s needs a value", name)
		default:
			options[name] = args[1]
			args = args[1:]
		}
	}

	for name := range strings.FieldsSeq(required) {
		if options[name] == "" {
			return "", nil, fmt.Errorf("--%s is required", name)
		}
	}
	return command, options, nil
}

// printResult prints the values that the JMESPath query selects from result, one to a line. It
// supports only field names, [] and [0].
func printResult(result any, query, output string) error {
	if output == "none" || result == nil {
		return nil
	}
	if output != "tsv" || !regexp.MustCompile(`^(\w+|\w*\[0?\])(\.\w+(\[0?\])?)*$`).MatchString(query) {
		return fmt.Errorf("query %q with output %q is not simulated", query, output)
	}

	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	values := make([]any, 1)
	if err := json.Unmarshal(text, &values[0]); err != nil {
		return err
	}

	for _, step := range regexp.MustCompile(`\[0?\]|\w+`).FindAllString(query, -1) {
		var next []any
		for _, v := range values {
			list, _ := v.([]any)
			fields, _ := v.(object)
			switch {
			case step == "[]":
				next = append(next, list...)
			case step == "[0]":
				next = append(next, list[:min(1, len(list))]...)
			case fields[step] != nil:
				next = append(next, fields[step])
			}
		}
		values = next
	}

	for _, v := range values {
		fmt.Println(v)
	}
	return nil
}

func (t *Tenant) newGUID() string {
	t.Last++
	return fmt.Sprintf("%08d-0000-4000-8000-000000000000", t.Last)
}

func (t *Tenant) execute(command string, options map[string]string) (any, error) {
	switch {
	case command == "rest":
		return t.runRest(options["method"], options["url"], options["body"])
	case command == "account show":
		return object{"tenantId": "77777777-0000-4000-8000-000000000000"}, nil
	case strings.HasPrefix(command, "role "):
		return t.runRoleCommand(command, options)
	case strings.HasSuffix(command, " list"):
		return t.listApps(command, options)
	case command == "ad app create":
		return t.createApp(options["display-name"])
	}

	i := slices.IndexFunc(t.Apps, func(a Application) bool { return a.AppID == options["id"] })
	if i < 0 {
		return nil, fmt.Errorf("no application %s", options["id"])
	}
	app := &t.Apps[i]
	switch {
	case command == "ad app delete":
		t.Apps = slices.Delete(t.Apps, i, i+1)
		return nil, nil
	case command == "ad app credential reset":
		if options["append"] == "" {
			app.Secrets = nil
		}
		app.Secrets = append(app.Secrets, "secret~"+t.newGUID())
		return object{"password": app.Secrets[len(app.Secrets)-1]}, nil
	case command == "ad sp create" && app.Principal == "":
		app.Principal = t.newGUID()
	case command == "ad sp create":
		return nil, errors.New("the application has a service principal already")
	case app.Principal == "":
		return nil, errors.New("the application has no service principal")
	}
	return object{"id": app.Principal}, nil
}

// createApp creates an application. Like az, it returns the existing application if one has that
// name.
func (t *Tenant) createApp(name string) (any, error) {
	same := slices.DeleteFunc(slices.Clone(t.Apps), func(a Application) bool { return a.Name != name })
	switch len(same) {
	case 0:
		t.Apps = append(t.Apps, Application{AppID: t.newGUID(), Name: name})
		return t.Apps[len(t.Apps)-1], nil
	case 1:
		return same[0], nil
	}
	return nil, errors.New("several applications have that name")
}

// listApps runs "ad app list" or "ad sp list". --display-name matches a prefix, and all comparisons
// ignore case.
func (t *Tenant) listApps(command string, options map[string]string) (any, error) {
	filter := regexp.MustCompile(`^(?:(displayName|appId) eq '([^']+)')?$`).FindStringSubmatch(options["filter"])
	if filter == nil {
		return nil, fmt.Errorf("filter %q is not simulated", options["filter"])
	}
	found := []any{}
	for _, a := range t.Apps {
		switch {
		case !strings.EqualFold(filter[2], map[string]string{"displayName": a.Name, "appId": a.AppID}[filter[1]]):
		case !strings.HasPrefix(strings.ToLower(a.Name), strings.ToLower(options["display-name"])):
		case command == "ad app list":
			found = append(found, a)
		case a.Principal != "":
			found = append(found, object{"id": a.Principal})
		}
	}
	return found, nil
}

const publisherRole = "Monitoring Metrics Publisher"

func (t *Tenant) runRoleCommand(command string, options map[string]string) (any, error) {
	if command == "role assignment delete" {
		t.Roles = slices.DeleteFunc(t.Roles, func(a Assignment) bool { return a.ID == options["ids"] })
		return nil, nil
	}

	scope := strings.ToLower(options["scope"])
	isUnknownRole := options["role"] != "" && options["role"] != publisherRole
	if t.Resources[scope] == nil || isUnknownRole {
		return nil, errors.New("no such scope or role")
	}
	found := slices.DeleteFunc(slices.Clone(t.Roles), func(a Assignment) bool { return a.Scope != scope })
	if command == "role assignment list" {
		return found, nil
	}

	principal := options["assignee-object-id"]
	if !slices.ContainsFunc(t.Apps, func(a Application) bool { return a.Principal == principal }) {
		return nil, errors.New("no such service principal")
	}
	if !slices.ContainsFunc(found, func(a Assignment) bool { return a.Principal == principal }) {
		t.Roles = append(t.Roles, Assignment{
			ID:        scope + "/providers/Microsoft.Authorization/roleAssignments/" + t.newGUID(),
			Principal: principal,
			Role:      publisherRole,
			Scope:     scope,
		})
	}
	return nil, nil
}

var (
	tableURL = regexp.MustCompile(`^(/subscriptions/.+/workspaces/[^/]+/tables/\w+_cl)\?api-version=2022-10-01$`)
	// A rule's name is limited in length, because it becomes part of a host name.
	ruleURL = regexp.MustCompile(`^(/subscriptions/.+/providers/microsoft\.insights/datacollectionrules/[a-z0-9][a-z0-9-]{1,28}[a-z0-9])\?api-version=2023-03-11$`)
)

// httpError returns an HTTP error response in the form in which "az rest" prints it.
func httpError(status, code string) error {
	return fmt.Errorf(`%s({"error":{"code":%q}})`, status, code)
}

func (t *Tenant) runRest(method, url, body string) (any, error) {
	url = strings.ToLower(url)
	if !tableURL.MatchString(url) && !ruleURL.MatchString(url) {
		return nil, fmt.Errorf("%s is not simulated", url)
	}
	id, _, _ := strings.Cut(url, "?")
	switch {
	case method == "delete":
		delete(t.Resources, id)
		return nil, nil
	case method == "get" && t.Resources[id] == nil:
		return nil, httpError("Not Found", "ResourceNotFound")
	case method == "get":
		return t.Resources[id], nil
	case method != "put" || !strings.HasPrefix(body, "@"):
		return nil, errors.New("not simulated")
	}

	text, err := os.ReadFile(body[1:])
	if err != nil {
		return nil, err
	}
	var resource object
	if err := json.Unmarshal(text, &resource); err != nil {
		return nil, err
	}

	properties := resource["properties"].(object)
	properties["provisioningState"] = map[bool]string{false: "Succeeded", true: "InProgress"}[t.Stuck]
	if ruleURL.MatchString(url) {
		for _, flow := range properties["dataFlows"].([]any) {
			table := strings.TrimPrefix(flow.(object)["outputStream"].(string), "Custom-")
			if t.Resources[WorkspaceOf(resource)+"/tables/"+strings.ToLower(table)] == nil {
				return nil, httpError("Bad Request", "InvalidPayload")
			}
		}
		properties["endpoints"] = object{"logsIngestion": "https://rule.westeurope-1.ingest.monitor.azure.com"}
		properties["immutableId"] = "dcr-" + strings.ReplaceAll(t.newGUID(), "-", "")
		if old := t.Resources[id]; old != nil {
			properties["immutableId"] = old["properties"].(object)["immutableId"]
		}
	}
	t.Resources[id] = resource
	return resource, nil
}

// WorkspaceOf returns the resource ID of a rule's workspace, in lower case.
func WorkspaceOf(rule object) string {
	first := rule["properties"].(object)["destinations"].(object)["logAnalytics"].([]any)[0]
	return strings.ToLower(first.(object)["workspaceResourceId"].(string))
}

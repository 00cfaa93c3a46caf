package settings

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/types"
)

// This file generates the tables of keys in docs/settings.md. The page supplies the order of the
// rows and their meanings. The program supplies the keys, and the columns "value" and "types".

var update = flag.Bool("update", false, "rewrite the tables of keys in docs/settings.md")

const manualPath = "../../docs/settings.md"

// readManual returns a page of docs, such as "settings".
func readManual(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page + ".md")
	must(t, err)
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

func TestTheManualsTablesOfKeysAreCurrent(t *testing.T) {
	page := readManual(t, "settings")
	generated := generateTables(page, programKeys(t))
	if *update {
		must(t, os.WriteFile(manualPath, []byte(generated), 0o644))
		page = generated
	}
	if page != generated {
		t.Error("docs/settings.md is out of date: run go test ./cmd/settings -run TablesOfKeys -update")
	}
	for line := range strings.Lines(generated) {
		if strings.HasPrefix(line, "| `") && strings.HasSuffix(line, "|  |\n") {
			t.Errorf("docs/settings.md needs a meaning in the row %s", line)
		}
	}
}

func TestGeneratedTablesFollowTheProgram(t *testing.T) {
	keys := map[string]manualKey{
		"Days":       {accepted: "0 to 365", defaultValue: 14.0},
		"Log.Level":  {accepted: "INFO, DEBUG", defaultValue: "INFO"},
		"Log.Format": {accepted: "text, json", required: true},
		"Version":    {accepted: "text of at most 200 bytes"},
	}
	const (
		header = "| key | value | meaning |\n|---|---|---|\n"
		ending = "\n### Keys without effect\n\n`Version`\n"
		page   = header + "| `Log.Level`, `Gone` | ? | detail |\n| `Days` | **7** | age |\n| `Gone` | path | old |\n" + ending
		want   = header + "| `Log.Level` | **INFO**, DEBUG | detail |\n| `Log.Format` | required: text, json |  |\n" +
			"| `Days` | **14** (0 to 365) | age |\n" + ending
	)
	if got := generateTables(page, keys); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// The schema's default of a key is the value that the parser starts with. A later step could still
// treat a missing key differently.
func TestAKeyThatIsSetToItsDefaultChangesNothing(t *testing.T) {
	const (
		node = `{"NodeID":"a","Role":"Primary","ListenAddress":"127.0.0.1:1","ClusterAddress":"127.0.0.1:2","DataDir":"d",
			"Members":[{"NodeID":"a","Role":"Primary","ClusterAddress":"127.0.0.1:2"}]}`
		cluster = `{"ScomServers":[{"ScomAddressHost":"s","UserId":"u","Password":"plain:x"}],"MoogServers":[{"MoogUrl":"https://m/e"}],
			"Destinations":[{"Name":"w","Type":"webhook","Url":"https://w/x"}],
			"MuteWindows":[{"Days":"Sat","Hours":"01:00-04:00","TimeZone":"UTC","Host":"h"}]}`
	)
	// parse omits the fields that only describe the file.
	parse := func(text string) any {
		t.Helper()
		if strings.Contains(text, `"NodeID"`) {
			n, faults := ParseNode("f", []byte(text), "")
			if len(faults) > 0 {
				t.Errorf("%v in %s", faults, text)
			}
			n.Warnings = nil
			return *n
		}
		c, faults := ParseCluster("f", []byte(text), Options{GOOS: "linux"})
		if len(faults) > 0 {
			t.Errorf("%v in %s", faults, text)
		}
		c.Text, c.Warnings, c.secrets = nil, nil, nil
		return *c
	}
	for path, k := range programKeys(t) {
		isOfOtherType := len(k.types) > 0 && !slices.Contains(k.types, TypeWebhook)
		if k.defaultValue == nil || isOfOtherType || path == "Destinations[].Type" {
			continue
		}
		base := cluster
		if first, _, _ := strings.Cut(strings.ReplaceAll(path, "[]", ""), "."); isNodeKey(first) {
			base = node
		}
		if value := jsonText(k.defaultValue); !reflect.DeepEqual(parse(withKey(base, path, value)), parse(base)) {
			t.Errorf("%s: %s is not the default", path, value)
		}
	}
}

func isNodeKey(name string) bool {
	_, found := findKey(new(Node).table(), name)
	return found
}

// withKey sets a key such as Log.Level or ScomServers[].Auth in a file without spaces.
func withKey(text, path, value string) string {
	object, name, isNested := strings.Cut(path, ".")
	if !isNested {
		return `{"` + path + `":` + value + `,` + text[1:]
	}
	if list, ok := strings.CutSuffix(object, "[]"); ok {
		return strings.Replace(text, `"`+list+`":[{`, `"`+list+`":[{"`+name+`":`+value+`,`, 1)
	}
	return `{"` + object + `":{"` + name + `":` + value + `},` + text[1:]
}

// manualKey holds the facts about a key that the manual takes from the program.
type manualKey struct {
	accepted     string
	defaultValue any // as decoded from JSON; nil if there is none
	required     bool
	types        []string // the destination types that have the key; only for keys of Destinations
}

// programKeys returns the keys of both files by their paths, such as ScomServers[].Auth. The facts
// come from the published schemas, so that the manual agrees with an editor's completion.
func programKeys(t *testing.T) map[string]manualKey {
	t.Helper()
	all := map[string]manualKey{}
	var add func(prefix string, table []key, object *jsonSchema)
	add = func(prefix string, table []key, object *jsonSchema) {
		for _, k := range table {
			s := object.Properties[k.name]
			switch {
			case k.list:
				add(k.name+"[].", k.sub, s.Items)
			case len(k.sub) > 0:
				add(k.name+".", k.sub, s)
			default:
				all[prefix+k.name] = manualKey{accepted: s.Description, defaultValue: s.Default, required: slices.Contains(object.Required, k.name)}
			}
		}
	}
	var node, cluster jsonSchema
	if json.Unmarshal(NodeSchema(), &node) != nil || json.Unmarshal(ClusterSchema(), &cluster) != nil {
		t.Fatal("a schema is not JSON")
	}
	add("", new(Node).table(), &node)
	add("", new(Cluster).table(), &cluster)

	for _, typ := range types.All {
		var e DestinationEntry
		for _, own := range append(e.commonKeys(), e.typeKeys(typ)...) {
			k := all["Destinations[]."+own.name]
			k.types = append(k.types, typ.Name)
			all["Destinations[]."+own.name] = k
		}
	}
	return all
}

var (
	tableOfKeys       = regexp.MustCompile(`(?m)^\| key \| value \|.*\n(\|.*\n)+`)
	keysWithoutEffect = regexp.MustCompile(`### Keys without effect\n\n.*`)
	codeSpan          = regexp.MustCompile("`([^`]+)`")
)

// generateTables returns the page with current tables. A key that the page lacks gets a row without
// a meaning, after the last key of the same object.
func generateTables(page string, keys map[string]manualKey) string {
	missing := maps.Clone(keys)
	for _, path := range codeSpans(keysWithoutEffect.FindString(page)) {
		delete(missing, path)
	}
	lastOfObject := map[string]string{}
	for _, table := range tableOfKeys.FindAllString(page, -1) {
		for row := range strings.Lines(table) {
			for _, path := range knownPaths(row, keys) {
				delete(missing, path)
				lastOfObject[objectOf(path)] = path
			}
		}
	}
	addAfter := map[string][]string{}
	for _, path := range slices.Sorted(maps.Keys(missing)) {
		anchor, found := lastOfObject[objectOf(path)]
		if !found {
			anchor = lastOfObject[""]
		}
		addAfter[anchor] = append(addAfter[anchor], path)
	}

	return tableOfKeys.ReplaceAllStringFunc(page, func(table string) string {
		lines := slices.Collect(strings.Lines(table))
		hasTypes := slices.Contains(cells(lines[0]), "types")
		generated := lines[:2:2]
		for _, row := range lines[2:] {
			paths := knownPaths(row, keys)
			if len(paths) == 0 {
				continue
			}
			old := cells(row)
			generated = append(generated, formatRow(paths, keys, hasTypes, old[len(old)-1]))
			for _, path := range paths {
				for _, added := range addAfter[path] {
					generated = append(generated, formatRow([]string{added}, keys, hasTypes, ""))
				}
			}
		}
		return strings.Join(generated, "")
	})
}

func cells(row string) []string {
	return lists.Map(strings.Split(strings.Trim(row, "|\n"), "|"), strings.TrimSpace)
}

func codeSpans(text string) []string {
	return lists.Map(codeSpan.FindAllStringSubmatch(text, -1), func(m []string) string { return m[1] })
}

// knownPaths returns the keys in a row's first cell, except those that the program does not have.
func knownPaths(row string, keys map[string]manualKey) []string {
	return lists.Filter(codeSpans(cells(row)[0]), func(path string) bool { return keys[path].accepted != "" })
}

func objectOf(path string) string { return path[:strings.LastIndex(path, ".")+1] }

// formatRow formats the row of one or more keys. A cell has one text for each key, unless all
// texts are equal.
func formatRow(paths []string, keys map[string]manualKey, hasTypes bool, meaning string) string {
	cell := func(format func(manualKey) string) string {
		texts := lists.Map(paths, func(path string) string { return format(keys[path]) })
		if len(slices.Compact(slices.Clone(texts))) == 1 {
			return texts[0]
		}
		return strings.Join(texts, "; ")
	}
	row := []string{"`" + strings.Join(paths, "`, `") + "`", cell(manualKey.valueText)}
	if hasTypes {
		row = append(row, cell(manualKey.typesText))
	}
	return "| " + strings.Join(append(row, meaning), " | ") + " |\n"
}

// manualTypes shortens the program's descriptions to the types that the manual explains once.
var manualTypes = strings.NewReplacer(
	strings.Join(TypeNames(), ", "), "type",
	"http://HOST:PORT, or for one with a password a reference to the whole address: "+aSecret, "proxy",
	`an object such as {"X-Key": "file:hook-key"}, each value `+aSecret, "object of secrets",
	`an object of at most 64 texts, such as {"class": "category"}`, "object",
	"a program, or a command with its arguments; a path with spaces in double quotes", "command line",
	"none, or an address in which {FIELD} stands for a field of Mapping", "URL, or none",
	aPath, "path", aSecret, "secret", aLink, "URL", aName, "name", anyPort, "port",
	anAddr, "HOST:PORT", "HOST:PORT, such as 0.0.0.0:8085", "HOST:PORT",
	"a list of at most", "up to", "a list of", "list of", "web addresses", "URLs", `: ["...", "..."]`, "",
	", that is 24h", "", ", that is 168h", "",
)

var (
	// shortText matches the limit of a name or similar text, which no real value reaches.
	shortText = regexp.MustCompile(upTo + `(\d{1,3}|10\d\d) bytes`)
	// numberMap matches an object of numbers. The meaning describes its members.
	numberMap = regexp.MustCompile(`^an object of numbers from (\d+ to \d+).*`)
)

// valueText describes the accepted values, with the default in bold.
func (k manualKey) valueText() string {
	accepted := shortText.ReplaceAllString(manualTypes.Replace(k.accepted), "text")
	accepted = numberMap.ReplaceAllString(strings.Replace(accepted, upTo, "up to ", 1), "numbers, $1")
	if k.required {
		return "required: " + accepted
	}

	var value string
	switch v := k.defaultValue.(type) {
	case nil:
		return accepted
	case string:
		value = v
	case float64:
		value = strconv.FormatFloat(v, 'f', -1, 64)
	default:
		value = jsonText(v)
	}
	switch {
	case value == "[]", k.accepted == anyPort: // these defaults mean "not set"
		return accepted
	case k.accepted == boolean:
		return "**" + value + "**"
	}
	choices := strings.Split(accepted, ", ")
	if i := slices.Index(choices, value); i >= 0 {
		choices[i] = "**" + value + "**"
		return strings.Join(choices, ", ")
	}
	return fmt.Sprintf("**%s** (%s)", value, accepted)
}

// typesText lists the types that have the key, or the others if they are fewer.
func (k manualKey) typesText() string {
	others := lists.Filter(TypeNames(), func(name string) bool { return !slices.Contains(k.types, name) })
	switch {
	case len(others) == 0:
		return "all"
	case len(others) < len(k.types):
		return "all but " + strings.Join(others, ", ")
	}
	return strings.Join(k.types, ", ")
}

func jsonText(v any) string {
	text, _ := json.Marshal(v) // v was decoded from JSON
	return string(text)
}

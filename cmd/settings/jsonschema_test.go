package settings

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// validator compiles a schema, which checks it against that of draft 7. The function says why a text is not valid.
func validator(t *testing.T, schema []byte) func(text string) error {
	t.Helper()
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(schema))
	must(t, err)
	c := jsonschema.NewCompiler()
	must(t, c.AddResource("schema.json", doc))
	compiled, err := c.Compile("schema.json")
	must(t, err)
	return func(text string) error {
		v, fault := ParseJSON("", []byte(text))
		if fault != nil {
			return Faults{*fault}
		}
		v.Standardize()
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(v.Pack()))
		if err != nil {
			return err
		}
		return compiled.Validate(value)
	}
}

// These are the files of init, those of the releases, the full ones, and those of the deployments.
func TestEverySettingsFileFitsItsSchema(t *testing.T) {
	validators := map[string]func(string) error{"node.json": validator(t, NodeSchema()), ClusterFileName: validator(t, ClusterSchema())}
	files := 0
	for _, root := range []string{".", "../setup", "../../deploy"} {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil || validators[d.Name()] == nil {
				return err
			}
			files++
			text, err := os.ReadFile(path)
			current := strings.Replace(string(text), `"QuickLogonRetry": false,`, "", 1) // only the reader still accepts this key
			if invalid := validators[d.Name()](current); invalid != nil {
				t.Errorf("%s: %v", path, invalid)
			}
			return err
		})
		must(t, err)
	}
	if files < 25 {
		t.Errorf("only %d files were found", files)
	}
}

func TestTheManualsExamplesFitTheSchema(t *testing.T) {
	validate, examples := validator(t, ClusterSchema()), 0
	for _, page := range []string{"destinations", "scom", "settings"} {
		text := readManual(t, page)
		for _, block := range regexp.MustCompile("(?s)```jsonc\r?\n(.*?)```").FindAllStringSubmatch(text, -1) {
			keys := strings.TrimSpace(block[1])
			if strings.HasPrefix(keys, `{"Name"`) {
				keys = `"Destinations": [` + keys + "]"
			} else if strings.HasPrefix(keys, "{") { // a whole file
				keys = keys[1 : len(keys)-1]
			}
			if !strings.Contains(keys, `"ScomServers"`) {
				keys = `"ScomServers": [{}], ` + keys
			}
			if examples++; validate("{"+keys+"\n}") != nil {
				t.Errorf("%s.md: %v in\n%s", page, validate("{"+keys+"\n}"), keys)
			}
		}
	}
	if examples < 15 {
		t.Errorf("only %d examples were found", examples)
	}
}

// schemaFinds are the faults that need no rule between keys. The range of a number in quotes is not among them.
var schemaFinds = regexp.MustCompile(`^(unknown key|belongs in|does not belong to|is not accepted|must be |is not such a|` +
	`has \d+ entries|is neither true|must say where)|` +
	`^[-\d.e]+ is too (small|large)$|is not a valid value$|cannot be used as a name$|is not a (whole |port )?number`)

func TestTheSchemaAgreesWithTheProgramOnBrokenFiles(t *testing.T) {
	found := 0
	agree := func(validate func(string) error, text, change string, faults Faults) {
		t.Helper()
		findable := slices.ContainsFunc(faults, func(f Fault) bool {
			number, _, _ := strings.Cut(f.Message, " is too ")
			return schemaFinds.MatchString(f.Message) && !strings.Contains(change, `"`+number+`"`)
		})
		switch err := validate(text); {
		case err != nil && len(faults) == 0:
			t.Errorf("%s: the program accepts it, but the schema says %v", change, err)
		case err == nil && findable:
			t.Errorf("%s: the schema accepts it, but the program says %v", change, faults)
		case err != nil:
			found++
		}
	}
	validate := validator(t, NodeSchema())
	for _, b := range brokenNodes {
		_, faults := ParseNode("", []byte(b.in(goodNode)), "/etc/sc")
		agree(validate, b.in(goodNode), b.change, faults)
	}
	validate = validator(t, ClusterSchema())
	for _, b := range brokenClusters {
		_, faults := ParseCluster("", []byte(b.in(goodCluster)), Options{GOOS: "linux"})
		agree(validate, b.in(goodCluster), b.change, faults)
	}
	if found < 50 {
		t.Errorf("the schemas refuse only %d files", found)
	}
}

// Each key of each table gets values of all kinds.
func TestTheSchemaAgreesWithTheProgramOnEveryKey(t *testing.T) {
	values := strings.Fields(`null true "TRUE" "" "x" "a:1" "https://h/p" "file:x" "ENU" "NOW" "Alerts" -1 0 0.5 1 5 30 1e3 1e9 "5" "+5.0" "5m" "1h30m"
		[] [null] [""] ["Alerts"] [204] ["https://h"] [{}] {} {"a":null} {"a":1} {"a":"file:x"} {"Closed":999} {"Warning":"3"}`)
	var try func(table []key)
	try = func(table []key) {
		for _, k := range table {
			try(k.sub)
			validate := validator(t, objectSchema([]key{k}).encodeDocument(""))
			for _, value := range values {
				text := `{"` + k.name + `": ` + value + `}`
				r := newReader("", []byte(text), "")
				r.read([]key{k}, nil)
				quotedRange := strings.Contains(value, `"`) && slices.ContainsFunc(r.faults, func(f Fault) bool { return strings.Contains(f.Message, " is too ") })
				missed := len(r.faults) > 0 && !quotedRange && k.name != "EventStart"
				if err := validate(text); err == nil && missed || err != nil && len(r.faults) == 0 {
					t.Errorf("%s: the schema says %v, the program %v", text, err, r.faults)
				}
			}
		}
	}
	node, cluster := NodeDefaults(), ClusterDefaults()
	try(append(node.table(), cluster.table()...))
}

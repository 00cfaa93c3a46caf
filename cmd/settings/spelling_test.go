package settings

import (
	"strings"
	"testing"
)

const (
	standardSettings = `{"ScomServers": [{"ScomAddressHost": "scom1", "UserId": "svc", "Password": "plain:hunter2"}],
"SeverityMap": {"Resolved": 0},
"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://hook/T0KEN", "Computers": ["web01"], "Accept": [202],
	"Streams": ["alerts"], "Mapping": {"url": "host"}, "Headers": {"password": "plain:hunter3"}}]}`

	typedSettings = `{"SCOMServers": {"scomaddresshost": "scom1", "UserID": "svc", "password": "plain:hunter2"},
"severitymap": {"resolved": 0},
"destinations": {"NAME": "hook", "type": "webhook", "URL": "https://hook/T0KEN", "computers": "web01", "accept": 202,
	"streams": "alerts", "mapping": {"url": "host"}, "headers": {"password": "plain:hunter3"}}}`
)

func TestKeysInAnyCaseAndSingleValuesAreNoChange(t *testing.T) {
	cfg := mustParse(t, typedSettings, Options{})
	if d := cfg.Destinations[0]; len(d.Computers) != 1 || d.Mapping["url"] != "host" || len(cfg.SeverityMap) != 1 {
		t.Errorf("got the Computers %q, the Mapping %q and the SeverityMap %v", d.Computers, d.Mapping, cfg.SeverityMap)
	}
	if d, err := Diff([]byte(standardSettings), []byte(typedSettings)); err != nil || len(d.Changes) > 0 {
		t.Errorf("got the changes %v, and the error %v", d.Changes, err)
	}
}

func TestSecretsAreHiddenAndRestoredUnderKeysInAnyCase(t *testing.T) {
	text := []byte(strings.Replace(typedSettings, "plain:hunter2", "hunter2", 1) + "\n// \"apikey\": \"hunter4\"\n")
	if shown := string(Masked(text)) + string(Shortened(text)); strings.Contains(shown, "hunter") {
		t.Errorf("a secret is shown:\n%s", shown)
	}
	if shown := string(Shortened(text)); strings.Contains(shown, "T0KEN") {
		t.Errorf("a webhook's path is shown:\n%s", shown)
	}

	edited := strings.Replace(string(Masked([]byte(typedSettings))), "web01", "web02", 1)
	want := strings.Replace(standardSettings, "web01", "web02", 1)
	if got := string(Unmasked([]byte(edited), []byte(typedSettings))); strings.TrimSpace(got) != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestCommandsEditAListThatIsWrittenAsOneValue(t *testing.T) {
	builder, err := AddDestination([]byte(typedSettings), "slack", "chat")
	must(t, err)
	if got := builder.SpellAssignment("mapping.Text=name == 'a'"); got != "Mapping.Text=name == 'a'" {
		t.Errorf("a flag's key is spelled as in %q", got)
	}
	if cfg, _ := ParseCluster("f", builder.Text(), Options{}); len(cfg.Destinations) != 2 {
		t.Errorf("adding a destination gives\n%s", builder.Text())
	}
	if text, err := RemoveDestination([]byte(typedSettings), "hook"); err != nil || strings.Contains(string(text), "hook") {
		t.Errorf("removing the destination gives\n%s\n%v", text, err)
	}
}

func TestAValueThatIsNoListOfOneIsRefusedWithItsCause(t *testing.T) {
	for value, want := range map[string]string{
		`"groups": "['DBA', 'Web']"`:                     "f:3: Destinations[0].Groups: is not such a list",
		`"groups": "System.Object[]"`:                    "ConvertTo-Json -Depth",
		`"eventmapping": "@{source=host}"`:               "ConvertTo-Json -Depth",
		`"eventmapping": "System.Collections.Hashtable"`: "ConvertTo-Json -Depth",
		`"groups": ""`:                                   "Groups[0]: is empty",
		`"Url": "https://other/"`:                        "Url: appears twice",
	} {
		text := strings.Replace(typedSettings, `"NAME"`, value+`, "NAME"`, 1)
		if _, faults := ParseCluster("f", []byte(text), Options{}); !strings.Contains(faults.Error(), want) {
			t.Errorf("%s: got %q, want %q", value, faults.Error(), want)
		}
	}
}

func TestNoTwoKeysDifferOnlyInLetterCase(t *testing.T) {
	var check func(keys []spelling)
	check = func(keys []spelling) {
		seen := map[string]bool{}
		for _, k := range keys {
			if seen[strings.ToLower(k.name)] {
				t.Errorf("%s cannot be told from another key", k.name)
			}
			seen[strings.ToLower(k.name)] = true
			check(k.members)
		}
	}
	check(allSpellings())
}

func TestAFileMayNameItsSchemaAndSpellOutLengths(t *testing.T) {
	text := with(`"$schema": "./settings.schema.json", "ReconcileMinutes": "2 hours",`)
	cfg, faults := ParseCluster("f", []byte(text), Options{})
	if len(faults) > 0 || cfg.ReconcileMinutes.Hours() != 2 {
		t.Errorf("got %v, and the faults %v", cfg.ReconcileMinutes, faults)
	}
	if err := validator(t, ClusterSchema())(text); err != nil {
		t.Error(err)
	}
}

func TestTheStatusNamesAWildcardPatternThatIsInUse(t *testing.T) {
	cfg, faults := ParseCluster("f", []byte(with(`"Filter": "not (host matches 'test*')",`)), Options{})
	if len(faults) > 0 || len(cfg.InvalidValues()) != 1 {
		t.Fatalf("got the faults %v and the invalid values %v, want only one invalid value", faults, cfg.InvalidValues())
	}
	if shown := strings.Join(cfg.Warnings.Definite().Strings(), "\n"); !strings.Contains(shown, "'test*'") {
		t.Errorf("the status shows %q", shown)
	}
}

package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestDiffGoesKeyByKey(t *testing.T) {
	const old = `{
	"ScomServers": [{"ScomAddressHost": "scom1", "UserId": "u", "Password": "plain:one"}, {"ScomAddressHost": "scom2", "UserId": "u", "Password": "env:P"}],
	"MoogServers": [{"MoogUrl": "https://a/"}, {"MoogUrl": "https://b/"}],
	"Mapping": {"class": "category", "type": "name"}, "Filter": "true", "AlertPollCycleTime": 45, "AuthTokenCode": "plain:t",
}`
	for _, c := range []struct {
		name string
		edit []string
		want string
	}{
		{"nothing", nil, ""},
		{"comments and layout", []string{"\n", "\n// x\n", "45", " 45 "}, ""},
		{"a value", []string{`"true"`, `"false"`}, `Filter: "true" -> "false"`},
		{"a key goes", []string{`"Filter": "true",`, ""}, `Filter: "true" -> `},
		{"null is not given", []string{`"Filter": "true"`, `"Filter": null`}, `Filter: "true" -> `},
		{"a key comes", []string{`"Filter"`, `"HeartbeatSeconds": 60, "Filter"`}, `HeartbeatSeconds:  -> 60`},
		{"inside an object", []string{`"class": "category"`, `"class": "name"`}, `Mapping.class: "category" -> "name"`},
		{"inside an element", []string{`"ScomAddressHost": "scom2", "UserId": "u"`, `"ScomAddressHost": "scom2", "UserId": "v"`}, `ScomServers[1].UserId: "u" -> "v"`},
		{"another address at the same place", []string{"https://b/", "https://c/"}, `MoogServers[1].MoogUrl: "https://b/" -> "https://c/"`},
		{"an element comes", []string{`{"MoogUrl": "https://b/"}`, `{"MoogUrl": "https://n/", "Password": "plain:x"}, {"MoogUrl": "https://b/"}`},
			`MoogServers[1]:  -> {"MoogUrl":"https://n/","Password":"plain:(hidden)"}`},
		{"an element goes", []string{`{"MoogUrl": "https://a/"}, `, ""}, `MoogServers[0]: {"MoogUrl":"https://a/"} -> `},
		{"order", []string{`{"MoogUrl": "https://a/"}, {"MoogUrl": "https://b/"}`, `{"MoogUrl": "https://b/"}, {"MoogUrl": "https://a/"}`},
			`MoogServers: in another order -> in the order of the new text`},
		{"another kind", []string{`{"class": "category", "type": "name"}`, "1"}, `Mapping: {"class":"category","type":"name"} -> 1`},
		{"a plain secret", []string{"plain:one", "plain:other"}, `ScomServers[0].Password: "plain:(hidden)" -> "plain:(hidden)" hidden`},
		{"a reference", []string{"plain:one", "file:pw"}, `ScomServers[0].Password: "plain:(hidden)" -> "file:pw"`},
		{"two", []string{"45", "30", "plain:t", "env:T"}, `AlertPollCycleTime: 45 -> 30; AuthTokenCode: "plain:(hidden)" -> "env:T"`},
	} {
		d, err := Diff([]byte(old), []byte(strings.NewReplacer(c.edit...).Replace(old)))
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		var got []string
		for _, ch := range d.Changes {
			line := fmt.Sprintf("%s: %s -> %s", ch.Key, ch.Old, ch.New)
			if ch.Hidden {
				line += " hidden"
			}
			got = append(got, line)
		}
		if s := strings.Join(got, "; "); s != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, s, c.want)
		}
	}
}

// What follows beyond the values is said in a sentence.
func TestDiffSaysWhatFollows(t *testing.T) {
	const one = `{"MoogServers": [{"MoogUrl": "https://a/"}]%s}`
	named := func(more string, lams ...string) []byte {
		return fmt.Appendf(nil, `{"MoogServers": [{"MoogUrl": "https://a/"%s}]%s}`, strings.Join(lams, `}, {"MoogUrl": "https://b/"`), more)
	}
	old := fmt.Appendf(nil, one, "")
	for _, c := range []struct {
		name      string
		old, text []byte
		want      string
	}{
		{"the same", old, named("", ""), ""},
		{"the first settings", nil, named(""), ""},
		{"management group", old, named(`, "ManagementGroup": "MG2"`, ""),
			"ManagementGroup is part of every signature: if its value changes, alerts that are open at a destination will not be closed"},
		{"management group removed", named(`, "ManagementGroup": "MG2"`, ""), old,
			`signatures keep the name "MG2", and a console that reports another management group may be refused: ` +
				"to return to an earlier name, set ManagementGroup to it"},
	} {
		d, err := Diff(c.old, c.text)
		must(t, err)
		if got := strings.Join(d.Notes, "|"); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
}

func TestDiffRefusesWhatIsNoJSON(t *testing.T) {
	if _, err := Diff([]byte("{}"), []byte(`{"a": `)); err == nil || !strings.Contains(err.Error(), ClusterFileName+":1") {
		t.Errorf("got %v, want the file and its line", err)
	}
}

// What check would warn of is said before the text is used, unless it is so already.
func TestADiffSaysWhatIsNewlyOdd(t *testing.T) {
	old := with(`"PollCriteriaDateFormat": "x"`)
	d, err := Diff([]byte(old), []byte(strings.TrimSuffix(old, "}")+`, "Mapping": {"signature": "host"}}`))
	if err != nil || len(d.Notes) != 2 || !strings.HasPrefix(d.Notes[0], "Mapping.signature: is made of host, which SCOM no longer shows") {
		t.Errorf("got %q, %v", d.Notes, err)
	}
}

func TestAChangeOfASharedKeyNamesTheDestinationsWithTheirOwn(t *testing.T) {
	text := func(shared string) []byte {
		return []byte(`{` + shared + `"MoogServers": [{"MoogUrl": "http://lam/events"}], "Destinations": [
			{"Name": "default", "Filter": ""},
			{"Name": "pager", "Type": "pagerduty", "RoutingKey": "env:KEY", "Filter": "severity == 'Error'"},
			{"Name": "hook", "Type": "webhook", "Url": "http://hook/", "Mapping": {"text": "name"}}]}`)
	}
	for shared, want := range map[string][]string{
		`"Filter": "name != 'noisy'",`:          {"default has its own Filter", "pager has its own Filter"},
		`"Mapping": {"custom_info.a": "name"},`: {"hook has its own Mapping"},
		`"ConnectorName": "other",`:             nil,
	} {
		d, err := Diff(text(""), text(shared))
		var got []string
		for _, note := range d.Notes {
			if start, _, _ := strings.Cut(note, ","); strings.Contains(start, "has its own") {
				got = append(got, start)
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", shared, got, err, want)
		}
	}
}

func TestTheWorkOfADiffGrowsInProportionToAList(t *testing.T) {
	const hosts = 500
	var list strings.Builder
	for i := range hosts {
		fmt.Fprintf(&list, `"web%d",`, i)
	}
	old := `{"Destinations": [{"Name": "web", "Computers": [` + list.String() + `]}]}`
	text := strings.Replace(old, "web7", "sql7", 1)

	if allocations := testing.AllocsPerRun(1, func() { countChanges([]byte(old), []byte(text)) }); allocations > 200*hosts {
		t.Errorf("got %.0f allocations for %d hosts", allocations, hosts)
	}
}

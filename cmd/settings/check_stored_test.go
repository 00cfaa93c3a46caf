package settings

import (
	"slices"
	"strings"
	"testing"

	"scomconnector/cluster/state"
)

func TestOnlyAValueOfAStoredVersionIsUnchanged(t *testing.T) {
	const fatal = `"Filter": "severity in ['Error', 'Fatal']",`
	servers := func(hosts ...string) string {
		var list []string
		for _, h := range hosts {
			list = append(list, `{"ScomAddressHost": "`+h+`", "UserId": "u", "Password": "env:X"}`)
		}
		return `{"ScomServers": [` + strings.Join(list, ",") + `], "MoogServers": [{"MoogUrl": "https://moog/events/scom"}]}`
	}
	for name, c := range map[string]struct {
		text   string
		stored []string
		want   []string
	}{
		"nothing stored":        {with(fatal), nil, nil},
		"another key changes":   {with(`"OverlapSeconds": 90,` + "\n" + fatal), []string{with(fatal)}, []string{"Filter"}},
		"an earlier version":    {with(fatal), []string{goodCluster, with(fatal)}, []string{"Filter"}},
		"escaped by a tool":     {strings.ReplaceAll(with(fatal), "'", `\u0027`), []string{with(fatal)}, []string{"Filter"}},
		"edited, still wrong":   {with(`"Filter": "severity in ['Warning', 'Fatal']",`), []string{with(fatal)}, nil},
		"under another key":     {with(`"Destinations": [{"Name": "default", ` + fatal + `}]`), []string{with(fatal)}, nil},
		"one old and one new":   {with(fatal + `"ConnectorUrl": "http://0.0.0.0:8085"`), []string{with(fatal)}, []string{"Filter"}},
		"its entry moves":       {servers("new", "old:5724"), []string{servers("old:5724")}, []string{"ScomServers[1].ScomAddressHost"}},
		"another entry, as bad": {servers("new:5724"), []string{servers("old:5724")}, nil},
		"a broken version":      {with(fatal), []string{"{"}, nil},
	} {
		cfg, faults := ParseCluster("f", []byte(c.text), Options{})
		if len(faults) > 0 || len(cfg.InvalidValues()) == 0 {
			t.Fatalf("%s: faults %v, useless %v", name, faults, cfg.InvalidValues())
		}
		var got []string
		for _, f := range cfg.UnchangedInvalidValues(func() (texts []state.ConfigVersion) {
			for _, s := range c.stored {
				texts = append(texts, state.ConfigVersion{Text: []byte(s)})
			}
			return texts
		}) {
			got = append(got, f.Key)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

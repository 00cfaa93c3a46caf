package settings

import (
	"slices"
	"strings"
	"testing"
)

// pagerWith returns the entry of a pager with further keys.
func pagerWith(name, keys string) string {
	return `{"Name": "` + name + `", "Type": "pagerduty", "RoutingKey": "env:KEY_` + name + `", ` + keys + `}`
}

var (
	dbaEntry = pagerWith("dba", `"Computers": ["sql*"]`)
	webEntry = pagerWith("web", `"Groups": ["Web"], "PreviousName": "iis"`)
)

func TestUnlessNamesOnlyOtherDestinationsThatLeaveSomeAlerts(t *testing.T) {
	for names, want := range map[string]string{
		`"dba", "web"`: "",
		`"iis"`:        "",
		`"dbs"`:        `"dbs" is no destination of alerts`,
		`"noc"`:        `"noc" is this destination itself`,
		`"rest"`:       `"rest" has an Unless itself`,
		`"all"`:        `"all" selects every alert`,
	} {
		text := someDestinations(dbaEntry, webEntry, pagerWith("rest", `"Unless": ["dba"]`), pagerWith("noc", `"Unless": [`+names+`]`),
			pagerWith("all", `"Filter": ""`))
		c, faults := ParseCluster("f", []byte(text), Options{})
		if want != "" {
			if len(faults) != 1 || !strings.Contains(faults[0].String(), "Destinations[3].Unless: "+want) {
				t.Errorf("%s: got %v, want %s", names, faults, want)
			}
			continue
		}
		if noc, _ := c.DestinationNamed("noc"); len(faults) > 0 || !slices.Equal(noc.GroupsOfTeams(), []string{"Web"}) {
			t.Errorf("%s: got %v and the teams %v", names, faults, noc.TeamSelections())
		}
	}
}

func TestARemovalTakesTheTeamOutOfUnless(t *testing.T) {
	text := someDestinations(dbaEntry, webEntry, pagerWith("noc", `"Unless": ["dba", "iis"]`))
	for name, want := range map[string]string{"dba": `"Unless": ["iis"]`, "web": `"Unless": ["dba"]`} {
		got, err := RemoveDestination([]byte(text), name)
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("without %s: got %s, %v, want %s", name, got, err, want)
		}
	}
}

func TestANewPagerIsOfferedOnlyTeamsThatLeaveItAlerts(t *testing.T) {
	const errors = "severity == 'Error'"
	teams := []string{dbaEntry, webEntry, pagerWith("same", `"Filter": "`+errors+`"`), pagerWith("all", `"Filter": ""`)}
	for _, c := range []struct {
		name, typ string
		entries   []string
		want      []string
	}{
		{name: "a pager", typ: "pagerduty", entries: teams, want: []string{"dba", "web"}},
		{name: "a chat", typ: "slack", entries: teams},
		{name: "a second catch-all", typ: "pagerduty", entries: []string{dbaEntry, pagerWith("noc", `"Unless": ["dba"]`)}},
	} {
		entry, err := AddDestination([]byte(someDestinations(c.entries...)), c.typ, "new")
		must(t, err)
		entry.Set("Filter", errors)
		if got := entry.PossibleTeams(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestANewTeamThatTheCatchAllDoesNotNameGetsANote(t *testing.T) {
	before := someDestinations(dbaEntry, pagerWith("noc", `"Unless": ["dba"]`))
	for names, want := range map[string]bool{`"dba"`: true, `"dba", "web"`: false} {
		d, err := Diff([]byte(before), []byte(someDestinations(dbaEntry, pagerWith("noc", `"Unless": [`+names+`]`), webEntry)))
		if got := strings.Contains(strings.Join(d.Notes, "\n"), "add web to its Unless"); err != nil || got != want {
			t.Errorf("with %s: got %q, %v; the note is wanted: %t", names, d.Notes, err, want)
		}
	}
}

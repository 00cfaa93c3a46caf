package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/state"
)

// pagerHistory has versions, oldest first and separated by "|", of pagers that are written NAME:KEY or NAME<PREVIOUS:KEY.
func pagerHistory(versions string) (h History) {
	for version := range strings.SplitSeq(versions, "|") {
		var entries []string
		for entry := range strings.FieldsSeq(version) {
			names, key, _ := strings.Cut(entry, ":")
			name, previous, renamed := strings.Cut(names, "<")
			if renamed {
				previous = fmt.Sprintf(`, "PreviousName": %q`, previous)
			}
			entries = append(entries, fmt.Sprintf(`{"Name": %q, "Type": "pagerduty", "RoutingKey": "plain:%s"%s}`, name, key, previous))
		}
		h = h.With(withEntries(strings.Join(entries, ",")))
	}
	return h
}

func withEntries(entries string) *Cluster {
	c, _ := ParseCluster("", []byte(`{"Destinations": [`+entries+`]}`), Options{})
	return c
}

func TestWhichDestinationContinuesWhich(t *testing.T) {
	for what, c := range map[string]struct{ versions, want string }{ // want: the version that added each of the last one's destinations
		"it stays, with another key":         {"a:x | a:y", "a=1"},
		"it returns":                         {"a:x | | a:x", "a=1"},
		"it returns under another name":      {"a:x | | b:x", "b=1"},
		"its name returns with another key":  {"a:x | | a:y", "a=3"},
		"it returns after its name was used": {"a:x | | a:y | | a:x", "a=1"},
		"it returns while its name is used":  {"a:x | | a:y b:x", "a=3 b=1"},
		"two return with swapped names":      {"a:x | a:x b:y | | a:y b:x", "a=2 b=1"},
		"only its last key counts":           {"a:x | a:y | | a:x", "a=4"},
		"a rename":                           {"a:x | b:x", "b=1"},
		"a copy of one that stays":           {"a:x | a:x b:x", "a=1 b=2"},
		"the name decides among removed":     {"a:x | a:x b:x | | b:x", "b=2"},
		"it cannot decide among removed":     {"a:x b:x | | c:x", "c=3"},
		"the name decides among added":       {"a:x | | b:x a:x", "b=3 a=1"},
		"it cannot decide among added":       {"a:x | b:x c:x", "b=2 c=2"},
		"PreviousName with another key":      {"a:x | b<a:y", "b=1"},
		"PreviousName onto a removed name":   {"b:x | a:y | b<a:y", "b=2"},
		"an outdated PreviousName":           {"a:x | b<a:x | a:y | b<a:x", "b=1"},
		"a rollback of two renames":          {"a:x | b<a:x | c<b:y | a:x", "a=1"},
		"a former name with another key":     {"a:x | b<a:x | a:y", "a=3"},
	} {
		h := pagerHistory(c.versions)
		_, added := h.Lineage()
		var got []string
		for _, d := range h.settingsAt(0).Pipelines() {
			got = append(got, fmt.Sprint(d.Name, "=", added[d.Pipeline()].Number))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", what, got, c.want)
		}
	}
}

func TestWhatSelectsAReceiver(t *testing.T) {
	for entry, same := range map[string]bool{
		`"Type": "servicenow", "Url": "https://#"`:                         false,
		`"Type": "servicenow", "Url": "https://a", "ApiKey": "plain:#"`:    true,
		`"Type": "apex-aiops", "Url": "https://a", "ApiKey": "plain:#"`:    false,
		`"Type": "pagerduty", "RoutingKey": "plain:#"`:                     false,
		`"Type": "pagerduty", "RoutingKey": "plain:a", "ApiKey": "file:#"`: true,
		`"Type": "azure-logs", "Url": "https://a", "RuleId": "dcr-#"`:      false,
		`"Type": "slack", "UrlSecret": "plain:/#"`:                         false,
		`"Type": "#", "Url": "https://a", "UrlSecret": "plain:/a"`:         false,
	} {
		with := func(value string) Destination {
			return withEntries(`{"Name": "n", ` + strings.ReplaceAll(entry, "#", value) + `}`).AllDestinations()[0]
		}
		if d := with("slack"); !d.SameReceiver(d) || d.SameReceiver(with("teams")) != same {
			t.Errorf("%s: the same with another value is not %v", entry, same)
		}
	}
}

func TestAPipelineWhoseRemovalIsNotKept(t *testing.T) {
	h := pagerHistory("a:x" + strings.Repeat("|", state.MaxConfigVersions) + "a:x")
	stored := []state.PipelineInfo{{Name: "alerts/a", Started: true, RemovedAt: h[0].At.Add(-time.Hour)}}
	if o := h.Origins(stored); len(o.ByPipeline) != 0 || len(o.Displaced) != 1 {
		t.Errorf("got %+v, want a new destination", o)
	}
	stored[0].RemovedAt = h[0].At.Add(time.Hour)
	if o := h.Origins(stored); len(o.ByPipeline) != 1 || len(o.Displaced) != 0 {
		t.Errorf("handed over before its settings: got %+v, want it to continue", o)
	}
}

func TestAnUnusedPipelineCountsUnlessItWasRenamed(t *testing.T) {
	for what, c := range map[string]struct{ versions, want string }{ // a is unused, b is not
		"a second rename":               {"a:x | b:x | c:x", "alerts/b"},
		"a rename back":                 {"a:x | b:x | a:x", "alerts/b"},
		"a rollback to another key":     {"a:x | b<a:y | a:x", "alerts/b"},
		"the renamed one returns":       {"a:x | b:x | | a:x", "alerts/b"},
		"the unused one returns":        {"a:x b:x | | a:x", "alerts/a"},
		"it returns beside a rename":    {"a:x b:x | b:x | c:x a:x", "alerts/b"},
		"a rename before its first use": {"a:x b:x | a:x | c<a:x", "alerts/a"},
	} {
		h := pagerHistory(c.versions)
		stored := []state.PipelineInfo{{Name: "alerts/a", RemovedAt: h[0].At}, {Name: "alerts/b", Started: true}}
		if got := h.Origins(stored).ByPipeline[h.settingsAt(0).Pipelines()[0].Pipeline()].Pipeline; got != c.want {
			t.Errorf("%s: it continues %q, want %q", what, got, c.want)
		}
	}
}

func TestARenameBesideADestinationThatHasNotStarted(t *testing.T) {
	o := pagerHistory("a:x | b:x a:x | b:x c:x").Origins([]state.PipelineInfo{{Name: "alerts/a", Started: true}})
	if b, c := o.ByPipeline["alerts/b"].Pipeline, o.ByPipeline["alerts/c"].Pipeline; b != "alerts/b" || c != "alerts/a" {
		t.Errorf("b continues %q and c continues %q, want alerts/b and alerts/a", b, c)
	}
}

func TestOtherNames(t *testing.T) {
	h := pagerHistory("a:x | b:x | c<b:y")
	for name, want := range map[string][]string{"alerts/a": {"alerts/b", "alerts/c"}, "alerts/c": {"alerts/b", "alerts/a"}, "alerts/d": nil} {
		if got := h.OtherNames(name); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestNotesOnDestinations(t *testing.T) {
	h := pagerHistory("back:w | stays:x old:y gone:z | back:w stays:x renamed:y new:v")
	h[1].At = time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)
	stored := []state.PipelineInfo{{Name: "alerts/back", RemovedAt: h[1].At}, {Name: "alerts/stays"}, {Name: "alerts/old"}, {Name: "alerts/gone"}}
	want := []string{
		"destination back continues from the cursor of back, which was removed at 2026-01-02 03:04 UTC, and gets the changes and closes since then",
		"destination renamed continues from the cursor of old",
		"destination new is new and starts with changes from now on",
		"destination gone no longer receives alerts, and its open alerts stay open there; its cursor is kept for 7 days. " +
			"If you are renaming it, give this name in PreviousName",
	}
	if got := h.Origins(stored).Notes(h.settingsAt(1), h.settingsAt(0)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

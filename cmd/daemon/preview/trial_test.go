package preview

import (
	"reflect"
	"slices"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

func compile(t *testing.T, filter string, mapping map[string]string) *normalise.Normaliser {
	t.Helper()
	n, err := normalise.Compile(normalise.Config{ManagementGroup: "MG", Filter: filter, Mapping: mapping})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Forty alerts: every fourth is an Error, every second has low priority, half are closed.
func TestWhatOtherSettingsWouldDo(t *testing.T) {
	for name, c := range map[string]struct {
		now, then string
		mapping   map[string]string
		sent      [2]int
		reasons   []string
		fields    []string
		warnings  []string
	}{
		"the same":                       {sent: [2]int{40, 40}},
		"closed ones count as they were": {then: "not closed", sent: [2]int{40, 40}},
		"before anybody worked on them":  {then: `owner == ""`, sent: [2]int{40, 40}},
		"less":                           {then: `priority != "Low" and severity != "Error"`, sent: [2]int{40, 20}, reasons: []string{`priority != "Low"`}, warnings: []string{"No alert of severity Error would be sent; there were 10."}},
		"more":                           {now: `priority != "Low"`, sent: [2]int{20, 40}},
		"nothing":                        {then: `category == "nonsense"`, sent: [2]int{40, 0}, reasons: []string{`category == "nonsense"`}, warnings: []string{"NOTHING WOULD BE SENT. The Filter lets none of 40 alerts through."}},
		"hardly any":                     {then: `id endsWith "00"`, sent: [2]int{40, 1}, reasons: []string{`id endsWith "00"`}, warnings: []string{"Of 40 alerts that are sent now, 1 would be left."}},
		"another name": {mapping: map[string]string{"signature": "name + id"}, sent: [2]int{40, 40}, fields: []string{"signature"},
			warnings: []string{"The signature of 20 open alerts changes: a destination that merges by it will hold each of them twice, " +
				"and the old ones will not be closed."}},
	} {
		t.Run(name, func(t *testing.T) {
			trial := NewTrial("default", compile(t, c.now, nil), compile(t, c.then, c.mapping))
			for i := range 40 {
				a := alert.Alert{ID: alert.ID{15: byte(i)}, Name: "disk", Priority: alert.Priority(i%2 - 1), Severity: alert.Warning}
				if i%4 == 0 {
					a.Severity = alert.Error
				}
				if i < 20 {
					a.ResolutionState, a.Owner = alert.StateClosed, "operator"
				}
				trial.Add(&a)
			}
			r := trial.Result()
			var reasons, fields, warnings []string
			for _, x := range r.Reasons {
				reasons = append(reasons, x.Part)
			}
			for _, x := range r.Fields {
				fields = append(fields, x.Field)
			}
			warnings = append(warnings, r.Warnings...)
			if r.SentNow != c.sent[0] || r.SentThen != c.sent[1] || !reflect.DeepEqual(reasons, c.reasons) || !reflect.DeepEqual(fields, c.fields) || !reflect.DeepEqual(warnings, c.warnings) {
				t.Errorf("got %+v", r)
			}
		})
	}
}

func TestTheListMarksEndedAlerts(t *testing.T) {
	trial := NewTrial("default", nil, compile(t, "", nil))
	trial.EnableListing(true, false, maxListedEvents)
	trial.Add(&alert.Alert{})
	trial.Add(&alert.Alert{ResolutionState: alert.StateClosed})
	if got := trial.Result().Alerts; got[0].Ended || !got[1].Ended {
		t.Errorf("got %+v, want only the second one ended", got)
	}
}

func TestTheListIsSortedByOutcomeAndTitle(t *testing.T) {
	trial := NewTrial("default", compile(t, "name != 'new' and name != 'never'", nil), compile(t, "name != 'old' and name != 'never'", nil))
	trial.EnableListing(true, false, maxListedEvents)
	for _, title := range [][2]string{{"never", "a"}, {"disk", "b"}, {"new", "a"}, {"disk", "a"}, {"old", "a"}, {"cpu", "c"}} {
		trial.Add(&alert.Alert{Name: title[0], PrincipalName: title[1]})
	}
	var got []string
	for _, a := range trial.Result().Alerts {
		got = append(got, a.Name+" "+a.Host)
	}
	if want := []string{"old a", "new a", "cpu c", "disk a", "disk b", "never a"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheListHasTheObjectOfTheTitle(t *testing.T) {
	trial := NewTrial("default", nil, compile(t, "", nil))
	trial.EnableListing(true, false, maxListedEvents)
	trial.Add(&alert.Alert{PrincipalName: "sql07", ObjectPath: "sql07;MSSQLSERVER;HR", ObjectDisplayName: "PRIMARY"})
	if got := trial.Result().Alerts[0].Object; got != "PRIMARY (HR)" {
		t.Errorf("got %q, want PRIMARY (HR)", got)
	}
}

func TestTheWarningOfNothingSentNamesTheGlobalFilter(t *testing.T) {
	for global, cause := range map[string]string{
		`name == "other"`: "The GlobalFilter",
		`name != "disk"`:  "The Filter, together with the GlobalFilter,",
	} {
		then, err := normalise.Compile(normalise.Config{ManagementGroup: "MG", Filter: `name != "cpu"`, GlobalFilter: global})
		if err != nil {
			t.Fatal(err)
		}
		trial := NewTrial("default", nil, then)
		trial.Add(&alert.Alert{Name: "disk"})
		trial.Add(&alert.Alert{Name: "cpu"})
		want := "NOTHING WOULD BE SENT. " + cause + " lets none of 2 alerts through."
		if got := trial.Result().Warnings; !slices.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", global, got, want)
		}
	}
}

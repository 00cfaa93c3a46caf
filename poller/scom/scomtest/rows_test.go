package scomtest_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

func TestRowsLookAsInTheSamples(t *testing.T) {
	now := time.Date(2022, 5, 17, 3, 29, 36, 734e6, time.UTC)
	g := scomtest.New(withoutDuplicates(scomtest.Options{Now: func() time.Time { return now }}))
	g.Raise(scomtest.Alert{ID: "D3144AC9-4316-45CE-94B9-F50936219E24", Name: "It \"is\" bad\x01\xff", Severity: scomtest.Error, Priority: 2, ResolutionState: 0, RepeatCount: 7, IsMonitorAlert: true})
	now = now.Add(49*time.Hour + 1500*time.Microsecond)
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	tab := p.alerts("", "id", "Severity", "priority", "resolutionstate", "repeatcount", "ismonitoralert", "name", "age", "timeadded", "lastmodified", "lastmodifiedutc", "monitoringclassid", "owner")
	want := map[string]any{
		"id": "d3144ac9-4316-45ce-94b9-f50936219e24", "severity": "Error", "priority": 2.0, "resolutionstate": "New", "repeatcount": 7.0,
		"ismonitoralert": true, "name": "It \"is\" bad\x01\ufffd", "age": "2 days, 1 hours", "ageinmilliseconds": 176400002.5,
		"timeadded": "2022-05-17T03:29:36.7330000Z", "lastmodified": "2022-05-17T03:29:36.7330000Z", "lastmodifiedutc": "2022-05-17T03:29:36.7330000Z",
	}
	if len(tab.Rows) != 1 {
		t.Fatalf("got %d rows", len(tab.Rows))
	}
	got := tab.Rows[0]
	if owner := got["owner"]; owner != nil && owner != "" {
		t.Errorf("owner: got %v, want nothing", owner)
	}
	delete(got, "owner")
	for k, v := range want {
		if got[k] != v {
			t.Errorf("%s: got %v, want %v", k, got[k], v)
		}
	}
	if len(got) != len(want) {
		t.Errorf("got %v: unknown columns are left out", got)
	}
	var fields []string
	for _, c := range tab.TableColumns {
		fields = append(fields, c.Field)
		if c.Hidden != (c.Field == "id" || c.Field == "ageinmilliseconds") {
			t.Errorf("%s: hidden is %v", c.Field, c.Hidden)
		}
	}
	asked := []string{"id", "severity", "priority", "resolutionstate", "repeatcount", "ismonitoralert", "name", "age", "timeadded", "lastmodified", "lastmodifiedutc", "owner"}
	if slices.Equal(fields, asked) || len(fields) != 13 || !slices.Contains(fields, "ageinmilliseconds") {
		t.Errorf("tableColumns: got %v, want another order than asked, with ageinmilliseconds", fields)
	}
}

// These two columns hold something other than their ids suggest.
func TestColumnsWithMisleadingIDs(t *testing.T) {
	now := time.Date(2022, 5, 17, 3, 29, 36, 0, time.UTC)
	g := scomtest.New(withoutDuplicates(scomtest.Options{Now: func() time.Time { return now }}))
	g.Raise(scomtest.Alert{Name: "a", ObjectFullName: "Microsoft.Windows.Computer:web1.contoso.com"})
	now = now.Add(49 * time.Hour)
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	row := p.alerts("", "timeresolutionstatelastmodified", "classid").Rows[0]
	if row["timeresolutionstatelastmodified"] != "2 days, 1 hours" || row["classid"] != "Microsoft.Windows.Computer" {
		t.Errorf("got %v, want a duration and a class's name", row)
	}
}

// A column without a value is null, empty or omitted.
func TestNullHasThreeForms(t *testing.T) {
	g := scomtest.New(scomtest.Options{})
	g.Populate(300, time.Hour)
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	faces := map[string]int{}
	for _, r := range p.alerts("", "id", "owner").Rows {
		switch v, ok := r["owner"]; {
		case !ok:
			faces["missing"]++
		case v == nil:
			faces["null"]++
		case v == "":
			faces["empty"]++
		}
	}
	if len(faces) != 3 {
		t.Errorf("got %v, want all three", faces)
	}
}

func TestRowsHaveNoOrderAndRepeat(t *testing.T) {
	read := func(seed uint64) []string {
		g := scomtest.New(scomtest.Options{Seed: seed})
		for i := range 200 {
			g.Raise(scomtest.Alert{ID: fmt.Sprintf("00000000-0000-4000-8000-%012d", i)})
		}
		p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
		var ids []string
		for _, r := range p.alerts("", "id").Rows {
			ids = append(ids, r["id"].(string))
		}
		return ids
	}
	first, again, other := read(1), read(1), read(2)
	if !slices.Equal(first, again) {
		t.Error("the same seed gave another order")
	}
	if slices.Equal(first, other) || slices.IsSorted(first) {
		t.Error("the order does not depend on the seed, or is none")
	}
	slices.Sort(first)
	if n := len(slices.Compact(slices.Clone(first))); n != 200 || len(first) != 204 {
		t.Errorf("got %d rows of %d alerts, want 204 of 200", len(first), n)
	}
}

func TestQueryForms(t *testing.T) {
	object := "d95c4085-20bb-6c5a-0151-7c86f9b14c2f"
	g := scomtest.New(withoutDuplicates(scomtest.Options{Groups: map[string][]string{"web": {object}}}))
	in := g.Raise(scomtest.Alert{ObjectID: object})
	out := g.Raise(scomtest.Alert{})
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	cases := []struct {
		body   string
		want   []string
		status int
	}{
		{`{"criteria":null,"displayColumns":["id"]}`, []string{in, out}, 200},
		{`{"displayColumns":["id"]}`, []string{in, out}, 200},
		{`[{"classId":"","objectIds":{},"criteria":"","displayColumns":["id"]}]`, []string{in, out}, 200},
		{`{"objectIds":{"` + strings.ToUpper(object) + `":0},"displayColumns":["id"]}`, []string{in}, 200},
		{`{"groupId":"web","displayColumns":["id"]}`, []string{in}, 200},
		{`{"groupId":"nowhere","displayColumns":["id"]}`, nil, 400},
		{`{"objectIds":{"x":0},"displayColumns":["id"]}`, nil, 400},
		{`{"criteria":"Nonsense = '1'","displayColumns":["id"]}`, nil, 400},
		{`[]`, nil, 400},
		{`{`, nil, 400},
	}
	for _, tc := range cases {
		status, body, _ := p.do("data/alert", []byte(tc.body))
		if status != tc.status {
			t.Errorf("%s: got %d %s, want %d", tc.body, status, body, tc.status)
			continue
		}
		if status != 200 {
			if !strings.Contains(body, `{"errorMessage":"`) {
				t.Errorf("%s: got %s, want an errorMessage", tc.body, body)
			}
			continue
		}
		var tab table
		json.Unmarshal([]byte(body), &tab)
		slices.Sort(tc.want)
		if got := tab.ids(); !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", tc.body, got, tc.want)
		}
	}
}

func TestShapes(t *testing.T) {
	now := time.Date(2022, 5, 17, 3, 29, 36, 730e6, time.UTC)
	row := func(s scomtest.Shape, columns ...string) string {
		g := scomtest.New(withoutDuplicates(scomtest.Options{Shape: s, Now: func() time.Time { return now }}))
		g.Raise(scomtest.Alert{ID: "d3144ac9-4316-45ce-94b9-f50936219e24", Severity: scomtest.Error, Priority: 1, IsMonitorAlert: true})
		p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
		_, body, _ := p.do("data/alert", map[string]any{"displayColumns": columns})
		for _, id := range []string{`{"field":"id","header":"Id","type":null,"hidden":true}`, `"id":"d3144ac9-4316-45ce-94b9-f50936219e24"`} {
			if s.UpperCaseKeys {
				id = strings.Replace(id, `"id":`, `"ID":`, 1)
			}
			if !strings.Contains(body, id) {
				t.Errorf("asked for or not, %s belongs into %s", id, body)
			}
			body = strings.ReplaceAll(strings.ReplaceAll(body, id+",", ""), id, "")
		}
		return body
	}
	cases := []struct {
		name   string
		shape  scomtest.Shape
		column string
		want   string
	}{
		{"plain", scomtest.Shape{}, "priority", `"rows":[{"priority":1}]}`},
		{"needed", scomtest.Shape{OnlyNeeded: true}, "priority", `{"tableColumns":[],"rows":[{}]}`},
		{"needed keeps", scomtest.Shape{OnlyNeeded: true}, "lastmodified", `[{"lastmodified":"2022-05-17T03:29:36.7300000Z"}]`},
		{"numbers", scomtest.Shape{NumbersAsStrings: true}, "priority", `[{"priority":"1"}]`},
		{"bools", scomtest.Shape{BooleansAsText: true}, "ismonitoralert", `[{"ismonitoralert":"True"}]`},
		{"severity", scomtest.Shape{NumericSeverity: true}, "severity", `[{"severity":2}]`},
		{"critical", scomtest.Shape{Critical: true}, "severity", `[{"severity":"Critical"}]`},
		{"priority", scomtest.Shape{PriorityAsText: true}, "priority", `[{"priority":"Normal"}]`},
		{"state", scomtest.Shape{}, "resolutionstate", `[{"resolutionstate":"New"}]`},
		{"state's text", scomtest.Shape{State: scomtest.StateText}, "resolutionstate", `[{"resolutionstate":"0"}]`},
		{"state's number", scomtest.Shape{State: scomtest.StateNumber}, "resolutionstate", `[{"resolutionstate":0}]`},
		{"no state", scomtest.Shape{State: scomtest.StateMissing}, "resolutionstate", `[{}]`},
		{"keys", scomtest.Shape{UpperCaseKeys: true}, "severity", `"ROWS":[{"SEVERITY":"Error"}]`},
		{"rows first", scomtest.Shape{RowsFirst: true}, "priority", `{"rows":[{"priority":1}],"tableColumns":[`},
		{"wrapped", scomtest.Shape{Wrapped: true}, "priority", `"rows":[{"priority":1}]}]`},
		{"short", scomtest.Shape{Dates: scomtest.DatesShort}, "lastmodified", `"2022-05-17T03:29:36.73Z"`},
		{"spaced", scomtest.Shape{Dates: scomtest.DatesSpaced}, "lastmodified", `"2022-05-17T03: 29: 36.7300000Z"`},
		{"no zone", scomtest.Shape{Dates: scomtest.DatesNoZone}, "lastmodified", `"2022-05-17T03:29:36.7300000"`},
		{"microsoft", scomtest.Shape{Dates: scomtest.DatesMicrosoft}, "lastmodified", `"\/Date(1652758176730)\/"`},
		{"local", scomtest.Shape{LocalOffset: time.Hour}, "lastmodified", `"2022-05-17T04:29:36.7300000Z"`},
		{"utc", scomtest.Shape{LocalOffset: time.Hour}, "lastmodifiedutc", `"2022-05-17T03:29:36.7300000Z"`},
		{"languages", scomtest.Shape{Languages: 2}, "name", `,{"name":"[language 1] "}`},
	}
	for _, tc := range cases {
		got := row(tc.shape, tc.column)
		if !strings.Contains(got, tc.want) || !json.Valid([]byte(got)) {
			t.Errorf("%s: got %s, want %s in it", tc.name, got, tc.want)
		}
	}
}

func TestColumnList(t *testing.T) {
	g := scomtest.New(scomtest.Options{})
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	_, body, _ := p.do("resources/alertColumns", nil)
	var list []struct {
		Name         *string
		ID, Typename string
	}
	if err := json.Unmarshal([]byte(body), &list); err != nil {
		t.Fatal(err)
	}
	var ids []string
	for i, c := range list {
		ids = append(ids, c.ID)
		if nameless := i < 3; c.Typename != "text" || (c.Name == nil) != nameless { // context and the object's id and name
			t.Errorf("%s: type %s, name %v", c.ID, c.Typename, c.Name)
		}
	}
	documented := strings.Split("context monitoringobjectid monitoringobjectname age alertsource category connectorstatus timeadded timeaddedutc "+
		"customfield1 customfield2 customfield3 customfield4 customfield5 customfield6 customfield7 customfield8 customfield9 customfield10 description ismonitoralert "+
		"lastmodified lastmodifiedby lastmodifiedutc latency monitoringobjectinmaintenancemode monitorname name netbioscomputername netbiosdomainname owner "+
		"monitoringobjectpath principalname priority repeatcount resolutionstate resolvedby severity sitename monitoringobjectdisplayname statelastmodified "+
		"statelastmodifiedutc tfsworkitemid tfsworkitemowner ticketid timeresolutionstatelastmodified timeresolved timeresolvedutc classid", " ")
	if !slices.Equal(ids, documented) {
		t.Errorf("got %v, want %v", ids, documented)
	}
	for _, path := range []string{"resources/alertResolutionStates", "resources/alertSeverity", "RESOURCES/alertpriority"} {
		if status, body, _ := p.do(path, nil); status != 200 || !strings.Contains(body, `"selected":false`) {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}
	g.SetShape(scomtest.Shape{OnlyNeeded: true})
	if _, body, _ := p.do("resources/alertColumns", nil); strings.Contains(body, "description") || !strings.Contains(body, "lastmodified") {
		t.Errorf("only what is needed: got %s", body)
	}
	old := loggedOn(t, g.Console(scomtest.ConsoleOptions{NoColumnList: true}))
	if status, _, _ := old.do("resources/alertColumns", nil); status != 404 {
		t.Errorf("without the list: got %d, want 404", status)
	}
}

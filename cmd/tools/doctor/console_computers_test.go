package doctor

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/capture"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

func wardWithPrinters(t *testing.T) *ward {
	t.Helper()
	opt := scomtest.Options{Computers: []string{"payroll.corp"}, GroupComputers: map[string][]string{"Print": {"prn1.corp", "prn2.corp"}}}
	w := newWard(t, opt, publishertest.Options{})
	w.more = `"Destinations": [{"Name": "default", "Groups": ["Print"]}],`
	w.group.RaiseAll([]scomtest.Alert{{Name: "dead", ObjectPath: alert.WatchersPath}, {Name: "other"}})
	return w
}

func TestComputersAreCountedAndTheirErrorsAreWarnings(t *testing.T) {
	t.Parallel()
	w := wardWithPrinters(t)
	for _, c := range []struct {
		form   scomtest.ComputersForm
		faults scomtest.Faults
		want   []string
	}{
		{want: []string{`ok: SCOM lists 4 computers`, `ok: "Print" has 2 computers`, "ok: the watchers, which report dead servers, have 1 open alert"}},
		{form: scomtest.ComputersMissing, want: []string{"warning: they cannot be read", "ok: "}},
		{form: scomtest.ComputersAnyGroup, want: []string{"ok: ", `warning: those of "Print" cannot be read`, "ok: "}},
		{faults: scomtest.Faults{Path: scomtest.WatchersQueryPath, Status: 500}, want: []string{"ok: ", "ok: ", "warning: their alerts cannot be read"}},
	} {
		w.group.SetComputersForm(c.form)
		w.consoles[0].SetFaults(c.faults)
		r := w.examine()
		var got []string
		for _, h := range r.Checks {
			if h.Step == "computers" || h.Step == "watchers" {
				got = append(got, string(h.Result)+": "+h.Observed)
			}
		}
		if !r.OK || !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("got %q and %q, want %q", got, r.Text, c.want)
		}
	}
}

func TestTheBundleHasTheShapeOfComputersAndNoneOfTheirNames(t *testing.T) {
	t.Parallel()
	files := wardWithPrinters(t).bundle()
	for name, text := range files {
		if strings.Contains(text, "payroll") || strings.Contains(text, "prn1") {
			t.Errorf("%s names a computer:\n%s", name, text)
		}
	}
	var answers []capture.Response
	if err := json.Unmarshal([]byte(files["scom-answers.json"]), &answers); err != nil {
		t.Fatal(err)
	}
	first := slices.IndexFunc(answers, func(a capture.Response) bool { return a.Path == rest.PathObjectState })
	if first < 0 {
		t.Fatal("there is no answer about computers")
	}
	names, err := rest.NewRowsReader().ReadComputers(bytes.NewReader(answers[first].Body))
	if err != nil || !slices.Contains(names, strings.Repeat("x", len("payroll.corp"))) {
		t.Errorf("got %q, %v", names, err)
	}
}

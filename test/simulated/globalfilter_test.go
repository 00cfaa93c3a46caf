package simulated

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

const withoutNoisy = `"GlobalFilter": "let n = name; n != 'Noisy' // for good",`

// fourFilters are the Filters of four destinations. Each selects errors and no warnings.
var fourFilters = []changedEntry{
	{name: "pager", receiver: "pagerduty0", filter: "severity == 'Error' and !inMaintenance"},
	{name: "tickets", receiver: "webhook0", filter: "severity == 'Error' or name == 'Backup'"},
	{name: "dba", receiver: "webhook1", filter: "let n = severity; n == 'Error'"},
	{name: "ops", receiver: "webhook2", filter: "severity != 'Warning' // too many"},
}

// withFourFilters runs f once the four destinations have started.
func withFourFilters(t *testing.T, f func(c *changeSite)) {
	withChanges(t, site{settings: `"OutageAlertAfter": 60,`}, func(c *changeSite) {
		c.apply(changedSettings{entries: fourFilters})
		f(c)
	})
}

func (c *changeSite) raiseWith(name string, severity int) string {
	return c.group.Raise(scomtest.Alert{Name: name, Severity: severity, PrincipalName: "web01.contoso.com"})
}

// expectAtAllFour lets the polls pass, and checks how many events with this text each destination has.
func (c *changeSite) expectAtAllFour(what, text string, want int) {
	c.t.Helper()
	c.pass(3 * time.Minute)
	for _, e := range fourFilters {
		got := 0
		for _, event := range c.receivers[e.receiver].Received() {
			if bytes.Contains(bytes.ToLower(event.Body), []byte(strings.ToLower(text))) {
				got++
			}
		}
		if got != want {
			c.t.Errorf("%s: %s has %d events, want %d", what, e.name, got, want)
		}
	}
}

func TestOneEditSilencesAnAlertAtFourDestinationsWithTheirOwnFilters_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withFourFilters(t, func(c *changeSite) {
		sentBefore := c.raiseWith("Noisy", scomtest.Error)
		c.expectAtAllFour("before the edit", sentBefore, 1)

		c.change("primary", `"Destinations"`, withoutNoisy+`"Destinations"`)
		c.pass(time.Minute)
		silenced := c.raiseWith("Noisy", scomtest.Error)
		c.expectAtAllFour("the silenced alert", silenced, 0)
		c.expectAtAllFour("another error", c.raiseWith("Disk full", scomtest.Error), 1)
		c.expectAtAllFour("a warning", c.raiseWith("Disk full", scomtest.Warning), 0)
		if got := c.eventsOf(silenced); len(got) > 0 {
			c.t.Errorf("the LAM, which has no Filter, got %q", got)
		}
		c.group.SetState(sentBefore, scomtest.Closed, onCall)
		c.expectAtAllFour("the close of the sent alert", sentBefore, 2)

		// Removing the key sends the open alert, as the preview says.
		for name, effect := range c.apply(changedSettings{entries: fourFilters}) {
			if effect.Opened != 1 {
				c.t.Errorf("the preview for %s is %+v, want one alert", name, effect)
			}
		}
		c.expectAtAllFour("without the key", silenced, 1)
	})
}

func TestTheGlobalFilterIsNamedAsTheCause(t *testing.T) {
	withFourFilters(t, func(c *changeSite) {
		const key = `"GlobalFilter": "name != 'Noisy'", "Destinations"`
		c.raiseWith("Noisy", scomtest.Error)
		preview, err := c.operator("primary").Simulate(c.t.Context(), c.edited(`"Destinations"`, key), v1.SimulateQuery{})
		if err != nil {
			c.t.Fatal(err)
		}
		for _, d := range preview.Destinations {
			if len(d.Reasons) != 1 || d.Reasons[0].Part != `GlobalFilter: name != "Noisy"` {
				c.t.Errorf("the preview for %s has the reasons %+v", d.Name, d.Reasons)
			}
		}

		c.change("primary", `"Destinations"`, key)
		c.pass(time.Minute)
		byGlobal, byBoth := c.raiseWith("Noisy", scomtest.Error), c.raiseWith("Noisy", scomtest.Warning)
		c.pass(time.Minute)
		const globalCause = "It did not match the GlobalFilter: `name != \"Noisy\"` was false, since its name was Noisy."
		for id, want := range map[string]struct{ why, do string }{
			byGlobal: {why: globalCause, do: "change the GlobalFilter;"},
			byBoth:   {why: "since its severity was Warning. " + globalCause, do: "change the Filter and the GlobalFilter;"},
		} {
			lines := c.trace("primary", id).Alerts
			i := slices.IndexFunc(lines, func(a v1.TracedAlert) bool { return a.Pipeline == "alerts/pager" })
			if i < 0 || !strings.Contains(lines[i].Why, want.why) || !strings.Contains(lines[i].Do, want.do) {
				c.t.Errorf("got %+v, want %+v", lines, want)
			}
		}
		if page := c.get("primary", "/alerts?q="+byGlobal); !strings.Contains(page, "did not match the GlobalFilter") {
			c.t.Errorf("the Alerts page does not name the GlobalFilter:\n%s", page)
		}
		if got := strings.Count(c.get("primary", "/destinations"), "Noisy"); got != len(fourFilters)+1 {
			c.t.Errorf("the Destinations page shows the GlobalFilter %d times, want once for each destination", got)
		}
	})
}

func TestAlarmsPassTheGlobalFilter_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withFourFilters(t, func(c *changeSite) {
		c.change("primary", `"Destinations"`, `"GlobalFilter": "name == 'Rare'", "Destinations"`)
		c.pass(time.Minute)
		c.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		c.expectAtAllFour("the alarm", "::scom-outage", 1)
	})
}

func TestThePreviewOfANarrowerSelectionSetsTheQueueApart(t *testing.T) {
	scom := scomtest.Options{Groups: map[string][]string{"Contoso.Web": {webServerID}}}
	withRecipe(t, printedRecipe(t, "teams"), site{scom: scom}, func(v *vendorSite) {
		v.server.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
		queued := diskFull
		queued.ObjectID = webServerID
		for range 3 {
			v.group.Raise(queued)
			v.pass(time.Minute)
		}
		for _, key := range []string{`"Computers": ["*.contoso.com"]`, `"Filter": "name != 'Noisy'"`, `"Groups": ["Contoso.Web"]`} {
			preview, err := v.operator("primary").Simulate(v.t.Context(), v.edited(`"Type"`, key+`, "Type"`), v1.SimulateQuery{})
			if err != nil {
				v.t.Fatal(err)
			}
			if got, want := *preview.Destinations[1].Effect, (v1.SimulatedEffect{Waiting: 3}); got != want {
				v.t.Errorf("%s: got %+v, want %+v", key, got, want)
			}
		}
	})
}

const webServerID = "11111111-0000-0000-0000-000000000001"

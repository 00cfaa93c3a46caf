package simulated

import (
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher"
	"scomconnector/publisher/chat"
	"scomconnector/publisher/pagerduty"
	"scomconnector/publisher/publishertest"
	"scomconnector/publisher/servicenow"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

var vendors = []string{"pagerduty", "servicenow", "slack", "teams"}

// diskFull passes the Filter of every recipe.
var diskFull = scomtest.Alert{
	Name: "Disk full", Description: "C: has no room.", Severity: scomtest.Error, Priority: 2, Category: "Availability",
	PrincipalName: "sql01.emea.contoso.com", ObjectDisplayName: "C:",
}

const onCall = `CONTOSO\oncall`

func linkTo(id string) string {
	return "http://scom1:80/OperationsManager/#/monitoring/drilldown/alert/" + id
}

// live leads an alert through its life. want is what a person sees after each step, separated by commas.
func (v *vendorSite) live(want string) {
	id := v.group.Raise(diskFull)
	set := func(state int) func() { return func() { v.group.SetState(id, state, onCall) } }
	steps := []struct {
		name string
		do   func()
	}{
		{"the raise", func() { v.pass(v.hold) }},
		{"a repeat", func() { v.group.Repeat(id) }},
		{"an owner", func() { v.group.Update(id, onCall, func(a *scomtest.Alert) { a.Owner = onCall }) }},
		{"Acknowledged", set(249)},
		{"Resolved", set(254)},
		{"Closed", set(255)},
		{"a ticket id", func() { v.group.Update(id, onCall, func(a *scomtest.Alert) { a.TicketID = "INC1" }) }},
		{"the reopening", set(0)},
		{"the second close", set(255)},
	}
	for i, seen := range strings.Split(want, ", ") {
		steps[i].do()
		v.sees(steps[i].name, seen)
	}
	v.awaitLevel(v1.OK)
}

const (
	everyVersion   = "0, 0, 0, 249, 254, 255, 255, 0, 255"
	serviceNowLife = "open, open, open, open, closed, closed, closed, open, closed"
	chatLife       = "New, New, New, New, New, New Closed, New Closed, New Closed New, New Closed New Closed"
	jiraLife       = "open, open, open, open, closed, closed, closed, closed open, closed closed"
)

var ntfyLife = strings.NewReplacer("N", "priority-5", "C", "priority-2").Replace("N, N, N, N, N C, N C, N C, N C N, N C N C")

func TestEachPrintedEntryCarriesAnAlertThroughItsLife(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	lives := map[string]string{
		"default": everyVersion, "hook": everyVersion, "incidents": everyVersion, "azure": everyVersion,
		"chat":       "0, 0, 0, 0, 0, 255, 255, 0, 255",
		"tickets":    "1:open, 1:open, 1:open, 1:open, 1:open, 2:close, 2:close, 3:open, 4:close",
		"pagerduty":  "triggered, triggered, triggered, triggered, resolved, resolved, resolved, resolved triggered, resolved resolved",
		"servicenow": serviceNowLife, "slack": chatLife, "teams": chatLife, "google-chat": chatLife, "mattermost": chatLife,
		"events": everyVersion, "now": serviceNowLife,
		"jira": jiraLife, "ntfy": ntfyLife,
	}
	for name, life := range lives { // for Alertmanager, see withAlertmanager
		t.Run(name, func(t *testing.T) {
			withRecipe(t, printedRecipe(t, name), site{}, func(v *vendorSite) { v.live(life) })
		})
	}
}

func TestTheWebhookRecipesOfTheSecondReleaseWorkAsBefore_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	var messages []string
	for said, n := strings.Fields("New New New New New Closed Closed New Closed"), 1; n <= len(said); n++ {
		messages = append(messages, strings.Join(said[:n], " "))
	}
	lives := map[string]string{
		"pagerduty":  "triggered, triggered, triggered, triggered, triggered, resolved, resolved, resolved triggered, resolved resolved",
		"servicenow": "open, open, open, open, open, closed, closed, open, closed", // as a webhook, it does not end at Resolved
		"slack":      strings.Join(messages, ", "), "teams": strings.Join(messages, ", "),
	}
	for _, r := range releasedRecipes(t, "8674215") {
		t.Run(r.text("Name"), func(t *testing.T) {
			withRecipe(t, r, site{}, func(v *vendorSite) { v.live(lives[r.text("Name")]) })
		})
	}
}

// atEach runs f with the printed entry of each name.
func atEach(t *testing.T, names []string, s site, f func(v *vendorSite, name string)) {
	t.Parallel()
	for _, name := range names {
		t.Run(name, func(t *testing.T) { withRecipe(t, printedRecipe(t, name), s, func(v *vendorSite) { f(v, name) }) })
	}
}

// atEachWithoutSummaries is like atEach, for a test in which every alert of a storm must arrive.
func atEachWithoutSummaries(t *testing.T, names []string, f func(v *vendorSite, name string)) {
	t.Parallel()
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			withRecipe(t, printedRecipe(t, name).withoutSummaries(), site{}, func(v *vendorSite) { f(v, name) })
		})
	}
}

// shown is all text that a person can read about the newest alert, and its links.
func (v *vendorSite) shown() (text string, links []string) {
	switch {
	case v.pager != nil:
		all := v.pager.Incidents()
		last := all[len(all)-1]
		return fmt.Sprint(last.Summary, last.Details), last.Links
	case v.now != nil:
		all := v.now.Alerts()
		last := all[len(all)-1]
		return fmt.Sprint(last.Fields["metric_name"], " on ", last.Fields["node"], last.Fields["description"], last.Info), []string{last.Info["scomLink"]}
	}
	all := v.messages()
	last := all[len(all)-1]
	if last.Markup {
		v.t.Errorf("a part of this was taken for markup: %s", last.Text)
	}
	return last.Text, last.Links
}

// The stand-ins refuse what is beyond a limit, or no UTF-8.
func TestAlertTextStaysPlainAndWithinTheVendorsLimits(t *testing.T) {
	atEach(t, vendors, site{}, func(v *vendorSite, _ string) {
		markup, long := diskFull, diskFull
		markup.Name, markup.Description = "Job *nightly* __init__ [see](x)", "Logon failed for <!channel> & <http://127.0.0.1/a|portal> *.bak and *.trn &amp;"
		long.Name, long.Description = strings.Repeat("ü😀", 700), strings.Repeat("<ü😀\x01", 12_000)
		long.ObjectDisplayName, long.ObjectPath = strings.Repeat("😀", 200), strings.Repeat(`"\`, 3000)
		for _, c := range []struct {
			alert scomtest.Alert
			want  []string
		}{
			{markup, []string{markup.Name + " on sql01.emea.contoso.com", markup.Description}},
			{long, []string{"… on sql01.emea.contoso.com", "<ü😀"}},
		} {
			before, id := v.server.Counts().Events, v.group.Raise(c.alert)
			v.await("it arrives", time.Minute, func() bool { return v.server.Counts().Events > before })
			text, links := v.shown()
			for _, want := range c.want {
				if !strings.Contains(text, want) || strings.Contains(text, "\uFFFD") || !slices.Contains(links, linkTo(id)) {
					v.t.Errorf("got %.300q with the links %q, want whole characters, %q and a link to %s", text, links, want, id)
				}
			}
		}
	})
}

func TestMappingAppliesToEachVendor(t *testing.T) {
	t.Parallel()
	for _, name := range vendors {
		r := printedRecipe(t, name)
		r["Mapping"] = map[string]string{"source": "upper(host)", "type": "'P1 ' + name", "custom_info.team": "'dba-' + category"}
		t.Run(name, func(t *testing.T) {
			withRecipe(t, r, site{}, func(v *vendorSite) {
				v.group.Raise(diskFull)
				v.await("it arrives", time.Minute, func() bool { return v.seen() != "" })
				if text, _ := v.shown(); !strings.Contains(text, "P1 Disk full on SQL01.EMEA.CONTOSO.COM") || !strings.Contains(text, "dba-Availability") {
					t.Errorf("got %q", text)
				}
			})
		})
	}
}

func TestOnlyAReopeningPagesAgain(t *testing.T) {
	withRecipe(t, heedingAcknowledged(reminding(t, "pagerduty", 0)), site{}, func(v *vendorSite) {
		id := v.group.Raise(diskFull)
		v.sees("the raise", "triggered")
		v.pager.Resolve(v.pager.Incidents()[0].Key, "Ada")
		for _, state := range []int{248, 249, 0, 254} {
			v.server.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
			v.group.Repeat(id)
			v.group.SetState(id, state, onCall)
			v.pass(5 * time.Second)
			v.crash("primary")
			v.server.SetFaults(publishertest.Faults{})
			v.start("primary")
			v.sees(fmt.Sprint("the state ", state), "resolved")
			v.awaitLevel(v1.OK)
		}
		v.group.SetState(id, 249, onCall)
		v.pass(time.Minute)
		v.sees("a reopening as acknowledged", "resolved")
		v.group.SetState(id, 0, onCall)
		v.sees("its return to New", "resolved triggered")
		v.server.SetFaults(publishertest.Faults{FailEvery: 2, FailEveryStatus: http.StatusTooManyRequests})
		v.group.SetState(id, 249, onCall)
		v.sees("its acknowledgement, despite a rate limit", "resolved acknowledged")
	})
}

func TestAChatNamesEachChangeOfState(t *testing.T) {
	r := printedRecipe(t, "slack")
	r["Changes"] = "state"
	withRecipe(t, r, site{}, func(v *vendorSite) {
		v.live("New, New, New, New Acknowledged, New Acknowledged Resolved, New Acknowledged Resolved Closed")
	})
}

func TestAChatNamesARiseAndARulesNewFault_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEachEntry(t, []recipe{printedRecipe(t, "google-chat"), printedRecipe(t, "mattermost")}, func(v *vendorSite) {
		warning := diskFull
		warning.Severity = scomtest.Warning
		id := v.group.Raise(warning)
		v.sees("the raise", "New")
		v.group.Update(id, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Error })
		v.sees("the rise", "New Escalated")
		v.skipQuietInterval()
		v.group.Repeat(id)
		v.sees("a repeat after a pause", "New Escalated Again")
	})
}

func TestAChatIsToldOfAStormWithin90Seconds_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	maxMessages := map[string]int{"slack": 16, "teams": 16, "google-chat": 50, "mattermost": 20}
	atEachWithoutSummaries(t, slices.Sorted(maps.Keys(maxMessages)), func(v *vendorSite, name string) {
		v.group.Raise(diskFull) // so that the storm waits for the rate limit
		v.pass(2 * time.Second)
		var ids []string
		for range 6 {
			ids = append(ids, v.raise(50)...)
			v.pass(time.Second)
		}
		for _, word := range []string{"New", "Closed"} {
			v.pass(84 * time.Second)
			var lines, links []string
			for _, m := range v.messages() {
				lines, links = append(lines, strings.Split(m.Text, "\n")...), append(links, m.Links...)
			}
			lines = slices.DeleteFunc(lines, func(line string) bool {
				return !strings.Contains(line, " "+word+": Health Service Heartbeat Failure on srv0")
			})
			unlinked := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(links, origin("primary")+"/alerts/"+id) })
			if len(lines) != len(ids) || len(unlinked) > 0 || len(v.messages()) > maxMessages[name] {
				v.t.Fatalf("%d of %d alerts are told as %s in %d messages, and %d have no link", len(lines), len(ids), word, len(v.messages()), len(unlinked))
			}
			for _, id := range ids {
				v.group.SetState(id, 255, "System")
			}
		}
	})
}

func TestAVanishedAlertIsClosedByItsName_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, vendors, site{settings: `"ReconcileMinutes": 5, "MinPollCycleTime": 15,`}, func(v *vendorSite, name string) {
		id := v.group.Raise(diskFull)
		v.await("it arrives", time.Minute, func() bool { return v.seen() != "" })
		v.crash("primary")
		v.start("primary")
		v.pass(3 * time.Minute)
		v.group.Delete(id)
		v.pass(20 * time.Minute)
		v.sees("the grooming", map[string]string{"pagerduty": "resolved", "servicenow": "closed", "slack": "New Closed", "teams": "New Closed"}[name])
		if text, _ := v.shown(); !strings.Contains(text, "Disk full on sql01.emea.contoso.com") {
			v.t.Errorf("got %q, want its name and host", text)
		}
	})
}

// An outage is neither tested with an event nor reported afterwards, since people would see both.
func TestWithAWrongKeyAlertsWaitAndNothingElseIsSent_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const secret = "wrongWrongWrongWrongWrongWrong00"
	wrong := map[string]struct {
		file, text string
		cause      alert.Cause
		seen       string // not for a chat, which may get both in one message
	}{
		"pagerduty":   {"pagerduty-key", secret, pagerduty.CauseKey, "triggered"},
		"servicenow":  {"servicenow-key", secret, servicenow.CauseLogOn, "open"},
		"slack":       {"slack-address", "/services/T1/B1/" + secret, slack.CauseAddress, ""},
		"teams":       {"teams-address", publishertest.TeamsPath + "?sig=" + secret, teams.CauseAccess, ""},
		"jira":        {"jira-key", secret, publisher.CauseAPIKey, "open"},
		"ntfy":        {"ntfy-token", secret, publisher.CauseAPIKey, "priority-5"},
		"google-chat": {"google-chat-address", publishertest.GoogleChatPath + secret, chat.CauseAddress, ""},
		"mattermost":  {"mattermost-address", "/hooks/" + secret, chat.CauseAddress, ""},
	}
	atEach(t, slices.Sorted(maps.Keys(wrong)), site{settings: `"OutageAlertAfter": 30,`}, func(v *vendorSite, name string) {
		c := wrong[name]
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), c.file, c.text)
		v.pass(time.Minute)
		closed := diskFull
		closed.ResolutionState = 255
		v.group.Raise(closed)
		v.pass(5 * time.Second)
		v.group.Raise(diskFull)
		v.pass(3 * time.Minute)
		s := v.status("primary")
		level := v1.Degraded
		if slices.Contains(pagers, name) {
			level = v1.Stopped
		}
		if s.Verdict.Level != level || !wordingtest.HasAction(s.Verdict.Do, c.cause) || s.Parked.Count+s.SetAside.Count > 0 {
			v.t.Errorf("got %+v with %d parked and %d set aside, want the advice of %q", s.Verdict, s.Parked.Count, s.SetAside.Count, c.cause)
		}
		if page := v.page("primary"); strings.Contains(page, "Destinations[NAME]") {
			v.t.Errorf("the advice does not name the destination: %s", page)
		}
		if strings.Contains(v.get("primary", "/api/v1/status")+v.page("primary")+v.log.String(), secret) {
			v.t.Error("the secret is shown")
		}
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), c.file, recipeSecrets[c.file])
		v.pass(2 * time.Minute)
		if v.messages == nil {
			v.sees("the repair", c.seen)
		} else if text := fmt.Sprint(v.messages()); strings.Count(text, "and closed: Disk full") != 1 || strings.Count(text, "New: ") != 1 {
			v.t.Errorf("got %s, want the two alerts", text)
		}
		if n := len(v.server.Received()); n > 2 {
			v.t.Errorf("got %d events for 2 alerts", n)
		}
		v.awaitLevel(v1.OK)
	})
}

func TestAPagersWrongURLIsRedAndNamedAsTheCause(t *testing.T) {
	atEach(t, pagingTypes, site{settings: `"OutageAlertAfter": 30,`}, func(v *vendorSite, _ string) {
		v.server.SetFaults(publishertest.Faults{Status: http.StatusNotFound})
		v.group.Raise(diskFull)
		v.pass(2 * time.Minute)
		if verdict := v.expectLevel("after the alert", v1.Stopped); !strings.Contains(verdict.Do, "check Url of this destination") {
			v.t.Errorf("got %+v, want the advice to check Url", verdict)
		}
		v.server.SetFaults(publishertest.Faults{})
		v.pass(time.Minute)
		v.expectPages("the repair", 1)
	})
}

func TestPeopleAreToldThatSCOMCannotBeRead_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, vendors, site{settings: `"OutageAlertAfter": 30,`}, func(v *vendorSite, name string) {
		v.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		v.await("the alarm", 5*time.Minute, func() bool { return v.seen() != "" })
		s, text := v.status("primary"), fmt.Sprint(v.shown())
		for _, want := range []string{"scomconnector", s.Verdict.Headline, "SCOM cannot be read", s.Members[0].URL} {
			if !strings.Contains(text, want) {
				v.t.Errorf("got %q, want %q in it", text, want)
			}
		}
		v.consoles[0].SetFaults(scomtest.Faults{})
		v.pass(time.Minute)
		v.sees("the outage", map[string]string{"pagerduty": "resolved", "servicenow": "closed", "slack": "New Closed", "teams": "New Closed"}[name])
	})
}

func TestATestPageThatCannotEndSaysSoFirst(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{settings: `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://127.0.4.1", "Body": "object", "CloseUrl": "none"}],`},
		func(w *world) {
			hook := publishertest.NewWebhook(publishertest.Webhook{Body: "object"})
			w.serveAt("127.0.4.1:80", hook)
			w.runsWith("y\n", "destination test hook --page", 0, "you must close it", "!It ends")
			if got := hook.Received(); len(got) != 1 {
				t.Errorf("got %d events, want one", len(got))
			}
		})
}

func TestATestPageOpensAnIncidentForAMinute(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, life := range map[string]string{
		"pagerduty": "triggered, resolved", "jira": "open, closed", "servicenow": "open, closed",
		"ntfy": "priority-5, priority-5 priority-2", "tickets": "1:open, 2:close",
	} {
		t.Run(name, func(t *testing.T) {
			withRecipe(t, printedRecipe(t, name), site{}, func(v *vendorSite) {
				v.writeFile("node.json", v.nodeText("primary"))
				command := "destination test " + name + " --page --config " + v.writeFile("shared.json", v.clusterText())
				v.runsWith("n\n", command, 1, "really pages")
				v.sees("the refusal", "")

				open, ended, _ := strings.Cut(life, ", ")
				var running sync.WaitGroup
				running.Go(func() { v.runsWith("y\n", command, 0, "has ended") })
				v.sees("20 s", open)
				running.Wait()
				v.sees("the command", ended)
			})
		})
	}
}

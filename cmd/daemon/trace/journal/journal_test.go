package journal

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// testJournal is a running journal in a bubble, which begins on Saturday, 1 January 2000 at 00:00 UTC.
type testJournal struct {
	*Journal
	t *testing.T
}

func withJournal(t *testing.T, f func(j testJournal)) {
	synctest.Test(t, func(t *testing.T) {
		f(testJournal{Journal: Open(record.Config{Dir: t.TempDir(), Node: "a", Log: hclog.NewNullLogger()}), t: t})
	})
}

// query saves the entries, and parses a query.
func (j testJournal) query(raw v1.JournalQuery, zone *time.Location) Query {
	stopped, stop := context.WithCancel(j.t.Context())
	stop()
	for _, shelf := range j.Shelves() {
		shelf.Run(stopped)
	}
	q, err := j.ParseQuery(raw, time.Now().In(zone), Retention)
	if err != nil {
		j.t.Fatal(err)
	}
	return q
}

// expect compares the entries of all pages with lines of time, label and destination.
func (j testJournal) expect(raw v1.JournalQuery, want ...string) {
	j.t.Helper()
	var got []string
	for more := true; more; more = raw.After != "" {
		page, err := j.List(j.t.Context(), j.query(raw, time.UTC))
		if err != nil {
			j.t.Fatal(err)
		}
		for _, e := range page.Entries {
			got = append(got, strings.TrimSpace(e.Time.Format("15:04 ")+e.Label()+" "+e.Destination))
		}
		raw.After = page.Next
	}
	if !slices.Equal(got, want) {
		j.t.Errorf("%+v: got %q, want %q", raw, got, want)
	}
}

// change adds an outcome at a pager, for the alert with this number.
func (j testJournal) change(team string, number byte, outcome alert.Outcome, purpose alert.Purpose, state uint8) {
	c := alert.Change{Outcome: outcome, At: alert.MillisOf(time.Now()), Purpose: purpose, Detail: "1234abcd"}
	c.Version = alert.Version{ID: alert.ID{0xdc, 0x01, number}, State: state}
	c.Facts = alert.Facts{Name: "Disk is full", Host: fmt.Sprint("Löhne", number)}
	if purpose == alert.PurposeSummary {
		c.ID = alert.SummaryNumber(number).ID()
	}
	j.AddChange(team, decide.Pager, &c)
}

func (j testJournal) page(team string, number byte) {
	j.change(team, number, alert.OutcomeDelivered, alert.PurposeNew, alert.StateNew)
}

func (j testJournal) mute(id, why string, lasts time.Duration, hosts string) {
	m := v1.Mute{ID: id, From: time.Now(), Until: time.Now().Add(lasts)}
	m.Host = hosts
	j.Add(MuteEntry(m, why, "alice", time.Now()))
}

func TestAPeriodHasTheMutesThatLastIntoIt(t *testing.T) {
	withJournal(t, func(j testJournal) {
		j.mute("over", v1.WhySet, time.Hour, "web01")
		j.mute("expires", v1.WhySet, time.Hour, "web02")
		j.mute("expires", v1.WhyExtended, 150*time.Minute, "web02")
		j.mute("ended", v1.WhySet, 170*time.Minute, "web03")
		synctest.Sleep(2*time.Hour + 10*time.Minute)
		j.page("dba", 1)
		j.mute("ended", v1.WhyEnded, 0, "web03")
		synctest.Sleep(2 * time.Hour)
		j.page("dba", 2)

		j.expect(v1.JournalQuery{From: "02:00", To: "03:00"},
			"02:00 mute: ongoing", "02:00 mute: ongoing", "02:10 mute: ended", "02:10 page: new dba", "02:30 mute: expired")
		j.expect(v1.JournalQuery{Text: "WEB01"}, "00:00 mute: set", "01:00 mute: expired")
	})
}

func TestPagesOfTheJournalHaveEachEntryOnce(t *testing.T) {
	withJournal(t, func(j testJournal) {
		var want []string
		for i := range 11 {
			if i%4 == 3 { // most pages end within one millisecond
				synctest.Sleep(24 * time.Hour)
			}
			j.page(fmt.Sprint("team", i), 1)
			want = append(want, fmt.Sprint("00:00 page: new team", i))
		}
		for _, limit := range []int{1, 2, 3, 11} {
			j.expect(v1.JournalQuery{Limit: limit}, want...)
		}
	})
}

func TestWhatASearchAndADestinationSelect(t *testing.T) {
	withJournal(t, func(j testJournal) {
		j.page("dba", 1)
		j.page("web", 2)
		for range 3 {
			j.change("web", 3, alert.OutcomeMuted, "", alert.StateNew)
		}
		j.AddChange("moogsoft", decide.Programs, &alert.Change{Outcome: alert.OutcomeDelivered, At: alert.MillisOf(time.Now())})
		synctest.Sleep(time.Minute)
		j.Add(Entry{At: alert.MillisOf(time.Now()), Kind: v1.KindClose, Alert: alert.ID{1}, By: "Bob", Lines: "chat\ndba"})

		j.expect(v1.JournalQuery{}, "00:00 page: new dba", "00:00 page: new web", "00:01 close")
		j.expect(v1.JournalQuery{Destination: "DBA"}, "00:00 page: new dba", "00:01 close")
		j.expect(v1.JournalQuery{Destination: "web"}, "00:00 page: new web")
		j.expect(v1.JournalQuery{Text: "disk LÖHNE2"}, "00:00 page: new web")
		j.expect(v1.JournalQuery{Text: "bob"}, "00:01 close")
		j.expect(v1.JournalQuery{Text: "1234abcd"}, "00:00 held: mute web")
		j.expect(v1.JournalQuery{Text: "dc010100"}, "00:00 page: new dba")
		j.expect(v1.JournalQuery{Text: "dc01"})
	})
}

func TestAFaultHasOneBeginningAndOneEndAcrossAFailover(t *testing.T) {
	withJournal(t, func(j testJournal) {
		down := health.Fault{ID: "scom", StopsDelivery: true}
		observe := func(faults *Faults, length time.Duration, current ...health.Fault) {
			for end := time.Now().Add(length); time.Now().Before(end); synctest.Sleep(time.Second) {
				faults.Observe(time.Now(), current)
			}
		}
		first := j.TrackFaults("a")
		observe(first, 5*time.Second, health.Fault{ID: "brief"})
		observe(first, 55*time.Second)
		observe(first, time.Minute, down)
		observe(first, 5*time.Second)
		observe(first, 55*time.Second, down)

		j.query(v1.JournalQuery{}, time.UTC)
		timeline, _ := j.Timeline(j.t.Context())
		first = j.TrackFaults("a")
		first.Inherit(timeline, false)
		observe(first, 5*time.Minute)
		second := j.TrackFaults("b")
		second.Inherit(timeline, true)
		observe(second, time.Minute)
		observe(second, time.Minute, down)
		observe(second, time.Minute)
		j.expect(v1.JournalQuery{}, "00:01 fault: began (outage)", "00:10 fault: ended (outage)")
	})
}

func TestTheReportSumsEachTeam(t *testing.T) {
	withJournal(t, func(j testJournal) {
		tokyo := time.FixedZone("JST", 9*60*60)
		outage := func(team string, lasts time.Duration) {
			e := Entry{At: alert.MillisOf(time.Now()), Kind: v1.KindFault, Result: v1.ResultOutage, Destination: team, Subject: team}
			j.Add(e)
			e.At, e.Why = e.At.Add(lasts), v1.WhyEnded
			j.Add(e)
		}
		j.Add(TermEntry(state.LeaderChange{At: time.Now(), Node: "a"}, true, time.Time{}))
		j.page("dba", 1) // Saturday, 09:00
		outage("", 10*time.Minute)
		outage("web", 15*time.Minute)
		synctest.Sleep(4 * time.Minute)
		j.change("dba", 1, alert.OutcomeUnchanged, "", alert.StateAcknowledged)
		synctest.Sleep(56 * time.Minute)
		j.change("dba", 1, alert.OutcomeDelivered, alert.PurposeReminder, alert.StateAcknowledged)
		j.change("dba", 1, alert.OutcomeDelivered, alert.PurposeEnd, alert.StateClosed)

		synctest.Sleep(61 * time.Hour) // Monday, 23:00
		j.change("dba", 2, alert.OutcomeUnanswered, alert.PurposeNew, alert.StateNew)
		j.page("dba", 2)
		j.change("dba", 2, alert.OutcomeDelivered, alert.PurposeWorse, alert.StateNew)
		j.change("dba", 3, alert.OutcomeParked, alert.PurposeNew, alert.StateNew)
		for number := range byte(4) {
			j.change("dba", 10+number, alert.OutcomeSummarised, "", alert.StateNew)
			j.change("dba", 20+number, alert.OutcomeMuted, "", alert.StateNew)
		}
		j.change("dba", 1, alert.OutcomeDelivered, alert.PurposeSummary, alert.StateNew)

		synctest.Sleep(3 * time.Hour) // after the period
		j.page("dba", 20)
		j.change("dba", 2, alert.OutcomeEcho, "", alert.StateClosed)

		q := j.query(v1.JournalQuery{From: "2000-01-01", To: "2000-01-03"}, tokyo)
		report, err := j.Report(j.t.Context(), q, map[string]v1.JournalKind{"web": v1.KindPage, "chat": v1.KindMessage})
		want := v1.TeamReport{
			Destination: "dba", Kind: v1.KindPage, Pages: 4, AtNight: 3, AtWeekends: 1, OutOfHours: 4, Parked: 1,
			Reminders: 1, RemindersOutOfHours: 1,
			Acknowledged:     v1.ResponseTime{Alerts: 1, MedianSeconds: 4 * 60},
			Closed:           v1.ResponseTime{Alerts: 2, MedianSeconds: 2 * 60 * 60},
			SavedBySummaries: 3, SavedByMutes: 3, UndeliveredSeconds: 10 * 60,
			TopAlerts:  []v1.PageCount{{Name: "Disk is full", Pages: 4}},
			TopServers: []v1.PageCount{{Name: "löhne2", Pages: 2}, {Name: "löhne1", Pages: 1}},
			PagesByDay: []int{1, 0, 3},
		}
		if err != nil || len(report.ByTeam) != 3 || !reflect.DeepEqual(report.ByTeam[0], want) {
			j.t.Fatalf("got %+v, %v\nwant first %+v", report.ByTeam, err, want)
		}
		want.Destination, want.UndeliveredSeconds = "", 15*60
		if !reflect.DeepEqual(report.Total, want) || len(report.Missing) != 1 {
			j.t.Errorf("got the total %+v, and the gaps %+v; want %+v, and the time before the journal", report.Total, report.Missing, want)
		}
	})
}

func TestTheReportFollowsResolvesRenamesAndMutes(t *testing.T) {
	withJournal(t, func(j testJournal) {
		remind := func(team string) { j.change(team, 1, alert.OutcomeDelivered, alert.PurposeReminder, alert.StateNew) }
		j.page("dba", 1)
		remind("dba")
		synctest.Sleep(time.Hour)
		j.Add(Entry{
			At: alert.MillisOf(time.Now()), Kind: v1.KindClose, Result: v1.ResultParked, State: alert.StateClosed,
			Alert: alert.ID{0xdc, 0x01, 1}, By: "Ann in PagerDuty (destination dba)",
		})
		synctest.Sleep(time.Hour)
		j.Add(RenameEntry(state.ConfigVersion{Version: 2, At: time.Now()}, "dba", "sql"))
		remind("sql") // it opens another incident
		remind("sql")

		muted := alert.Change{Outcome: alert.OutcomeMuted, At: alert.MillisOf(time.Now()), Detail: "1234abcd"}
		for number, lasts := range []time.Duration{time.Minute, time.Minute, 24 * time.Hour} { // the last still waits
			muted.Version, muted.Delay = alert.Version{ID: alert.ID{2, byte(number)}, LastModified: muted.At}, lasts
			j.AddChange("sql", decide.Pager, &muted)
		}
		muted.Version, muted.IsBrief = alert.Version{ID: alert.ID{2, 0}, State: alert.StateClosed}, true
		j.AddChange("sql", decide.Pager, &muted)
		synctest.Sleep(time.Hour)

		report, err := j.Report(j.t.Context(), j.query(v1.JournalQuery{Destination: "sql"}, time.UTC), nil)
		if got := report.Total; err != nil || len(report.ByTeam) != 1 || got.Pages != 2 || got.Reminders != 2 || got.SavedByMutes != 1 {
			j.t.Errorf("got %+v, %v; want one team with 2 pages, 2 reminders and 1 saved page", report.ByTeam, err)
		}
	})
}

// Node a leads from minute 10, and sends a page in minute 20. Node b leads from minute 60.
func TestWhatTheTermsSayOfOutagesAndGaps(t *testing.T) {
	began := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	minute := func(n int) time.Time { return began.Add(time.Duration(n) * time.Minute) }
	end := func(n int, result string) []Entry {
		e := termEnd("a", alert.MillisOf(minute(n)))
		e.Result = result
		return []Entry{e}
	}
	outage := Entry{At: alert.MillisOf(minute(50)), Kind: v1.KindFault, Result: v1.ResultOutage}
	for name, c := range map[string]struct {
		hasNoJournal bool
		seenUntil    time.Time // by node b
		more         []Entry
		undelivered  time.Duration
		gap          string
	}{
		"an orderly stop":         {more: end(40, ""), undelivered: 20 * time.Minute},
		"a crash that b has seen": {more: end(58, resultCrashed), seenUntil: minute(59), undelivered: time.Minute, gap: "00:58 01:00"},
		"a crash while b was off": {more: end(50, resultCrashed), undelivered: 10 * time.Minute, gap: "00:50 00:51"},
		"a lost disk":             {gap: "00:20 01:00"},
		"an earlier release":      {hasNoJournal: true, gap: "00:10 01:00"},
		"two leaders":             {more: append(end(120, ""), outage), seenUntil: minute(59), undelivered: 10 * time.Minute},
	} {
		withJournal(t, func(j testJournal) {
			j.query(v1.JournalQuery{}, time.UTC)
			synctest.Sleep(10 * time.Minute)
			j.Add(TermEntry(state.LeaderChange{At: time.Now(), Node: "a"}, !c.hasNoJournal, time.Time{}))
			synctest.Sleep(10 * time.Minute)
			j.page("dba", 1)
			j.query(v1.JournalQuery{}, time.UTC)

			synctest.Sleep(100 * time.Minute)
			j.Add(TermEntry(state.LeaderChange{At: minute(60), Node: "b"}, true, c.seenUntil))
			for _, e := range c.more {
				j.Add(e)
			}
			stopped, stop := context.WithCancel(j.t.Context())
			stop()
			j.actions.Run(stopped)
			q, _ := j.ParseQuery(v1.JournalQuery{}, time.Now(), Retention)
			report, err := j.Report(j.t.Context(), q, nil)
			gap := ""
			for _, missing := range report.Missing {
				gap += missing.From.Format("15:04 ") + missing.To.Format("15:04")
			}
			if got := time.Duration(report.Total.UndeliveredSeconds) * time.Second; err != nil || got != c.undelivered || gap != c.gap {
				j.t.Errorf("%s: got %v without delivery, the gap %q, and %v; want %v and %q", name, got, gap, err, c.undelivered, c.gap)
			}
		})
	}
}

// The history of minutes says 00:00, but the node sent a page after that.
func TestACrashIsListedAfterTheNodesLastEntry(t *testing.T) {
	withJournal(t, func(j testJournal) {
		lastLed := time.Now()
		j.Add(TermEntry(state.LeaderChange{At: lastLed, Node: "a"}, true, time.Time{}))
		synctest.Sleep(time.Minute)
		j.page("dba", 1)
		j.query(v1.JournalQuery{}, time.UTC)

		synctest.Sleep(time.Hour)
		timeline, err := j.Timeline(j.t.Context())
		if err != nil {
			j.t.Fatal(err)
		}
		j.EndCrashedTerm(timeline, "a", lastLed)
		j.expect(v1.JournalQuery{}, "00:00 failover", "00:01 page: new dba", "00:01 failover: ended")
	})
}

func TestAChangeOfTheSettingsNamesTheTeamAndNoSecret(t *testing.T) {
	const old = `{"Filter": "true", "Destinations": [{"Name": "gone", "Url": "https://chat.example/hooks/SECRET1"},
		{"Name": "dba", "RoutingKey": "plain:SECRET2", "Computers": ["sql01"]}]}`
	const next = `{"Filter": "link != 'https://SECRET3@wiki.example'", "Destinations": [
		{"Name": "dba", "RoutingKey": "plain:SECRET4", "Computers": ["sql01", "sql02"]},
		{"Name": "phone", /* SECRET5 */ "Topic": "plain:SECRET6"}]}`
	var got []string
	for _, e := range SettingsEntries(state.ConfigVersion{Version: 2, Text: []byte(next)}, state.ConfigVersion{Version: 1, Text: []byte(old)}) {
		got = append(got, e.Destination+" "+e.Lines)
	}
	text := strings.Join(got, "\n")
	for _, want := range []string{
		`dba Computers[1]: added "sql02"`, "RoutingKey: changed (hidden)", "phone added {", "gone removed {", ` Filter: from "true" to`,
	} {
		if !strings.Contains(text, want) || strings.Contains(text, "SECRET") {
			t.Fatalf("got\n%s\nwant %q, and no secret", text, want)
		}
	}
}

package explain

import (
	"context"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the test's zones, wherever it runs

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// recorded answers a question from a record of these entries.
func recorded(t *testing.T, asked v1.TraceQuery, entries ...record.Entry) v1.Trace {
	t.Helper()
	return answerFor(t, oneLAM(), asked, recordOf(t, entries...))
}

func recordOf(t *testing.T, entries ...record.Entry) *record.Record {
	r := record.Open(record.Config{
		Dir: t.TempDir(), Node: "a", Retention: 24 * time.Hour, MaxBytes: 1 << 30, Cache: record.NewCache(), Log: hclog.NewNullLogger(),
	})
	r.Append(record.Entry{Change: alert.Change{Outcome: alert.OutcomeReconciled, At: alert.MillisOf(time.Now().Add(-2 * time.Hour))}})
	for _, e := range entries {
		r.Append(e)
	}
	atOnce, cancel := context.WithCancel(t.Context())
	cancel()
	r.Run(atOnce) // writes what there is
	return r
}

func answerFor(t *testing.T, k Inputs, asked v1.TraceQuery, r *record.Record) v1.Trace {
	t.Helper()
	asked.Zone = "UTC"
	q, err := ParseQuery(asked, time.Now(), time.UTC)
	if err != nil {
		t.Fatal(err)
	}
	return Explain(q, k, func(q record.Query) record.SearchResult { return r.Search(t.Context(), q) })
}

// oneLAM is a site whose cluster remembers nothing, and whose record has no gap.
func oneLAM() Inputs {
	return Inputs{
		Destinations:   []Destination{{Pipeline: "alerts/default", IsLAM: true}},
		ParkedKey:      func(string, alert.ID) (string, bool) { return "", false },
		Entry:          func(string, alert.ID) ledger.Entry { return sentIf(alert.Version{}, false) },
		Lookup:         func(alert.ID) LookupResult { return LookupResult{} },
		LookupWithRule: func(alert.ID) LookupResult { return LookupResult{} },
		MuteOf:         func(*record.Entry) (v1.Mute, bool) { return v1.Mute{}, false },
	}
}

// receipt is of an alert of sql07 that was delivered at that time.
func receipt(at time.Time) record.Entry {
	m := alert.MillisOf(at)
	return record.Entry{Pipeline: "alerts/default", Change: alert.Change{
		Version: alert.Version{ID: alert.ID{7}, LastModified: m}, Facts: alert.Facts{Host: "sql07.contoso.com", Name: "disk", RaisedAt: m},
		Outcome: alert.OutcomeDelivered, At: m, Endpoint: "lam1",
	}}
}

func TestAnEmptySearchSaysNoMatchAndWhatDoesMatch(t *testing.T) {
	now := time.Now()
	for _, q := range []v1.TraceQuery{
		{Text: "sql07 critical"}, {Text: "critical sql07"}, {Text: "sql07 AM"}, {Text: "sql07", From: now.Add(-time.Minute)},
		{Text: "sql07", What: v1.TracedHeld}, {Text: alert.ID{7}.String(), What: v1.TracedHeld},
	} {
		got := recorded(t, q, receipt(now.Add(-98*time.Second)))
		if a := got.Alerts[0]; !strings.HasPrefix(got.Summary, "No match for ") || !strings.Contains(got.Summary, "1 alert matches") ||
			a.Delivery != v1.DeliveryUnconfirmed || strings.Contains(a.Answer+a.Why, "SCOM") {
			t.Errorf("%+v: got %+v", q, got)
		}
	}
}

func TestAStarIsAnyText(t *testing.T) {
	for text, want := range map[string]bool{"sql07*": true, "*07*": true, "SQL*.com": true, "*": true, "com*sql": false, "sql*disk": false} {
		if got := recorded(t, v1.TraceQuery{Text: text}, receipt(time.Now())); (got.Alerts[0].Fate == v1.TracedDelivered) != want {
			t.Errorf("%s: got %s", text, got.Summary)
		}
	}
}

func TestTimesWithAMAndPM(t *testing.T) {
	now := time.Date(2026, 1, 31, 23, 59, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"11:49 AM": "11:49:00", "11:49pm": "23:49:00", "12:05 a.m.": "00:05:00", "12 PM": "12:00:00", "02:10:30 PM": "14:10:30",
	} {
		q, err := ParseQuery(v1.TraceQuery{Text: "sql07 " + text}, now, time.UTC)
		if got := q.to.Add(-timeMargin).Format(time.TimeOnly); err != nil || got != want || len(q.words) != 1 {
			t.Errorf("%s: got %s, %q, %v; want %s", text, got, q.words, err, want)
		}
	}
	if _, err := ParseQuery(v1.TraceQuery{Text: "13:00 AM"}, now, time.UTC); err == nil {
		t.Error("13:00 AM is accepted")
	}
}

func TestADateWithSlashesIsNoSearchWord(t *testing.T) {
	now := time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC)
	for _, text := range []string{"web01 1/5/2027 8:02:25 AM", "web01 05.01.2027, 08:02"} {
		if _, err := ParseQuery(v1.TraceQuery{Text: text}, now, time.UTC); err == nil || !strings.Contains(err.Error(), "slashes or dots") {
			t.Errorf("%s: got the error %v", text, err)
		}
	}

	q, err := ParseQuery(v1.TraceQuery{Text: "10.1.27 2027-01-05 8:02:25 PM"}, now, time.UTC)
	if got := q.from.Add(timeMargin).Format(time.DateTime); err != nil || got != "2027-01-05 20:02:25" || len(q.words) != 1 {
		t.Errorf("a part of an address, with a date: got %s, %q, %v", got, q.words, err)
	}
}

func TestATypedTimeFollowsDaylightSaving(t *testing.T) {
	winter := time.Date(2026, 10, 25, 12, 0, 0, 0, time.UTC) // the clocks went back in the night
	for text, want := range map[string]string{"2026-07-01T12:00": "07-01 10:00", "23:00": "10-24 21:00", "12:00": "10-25 11:00"} {
		q, err := ParseQuery(v1.TraceQuery{Text: text, Zone: "Europe/Berlin", Offset: 60}, winter, time.UTC)
		if got := q.from.Add(timeMargin).UTC().Format("01-02 15:04"); err != nil || got != want {
			t.Errorf("%s: got %s UTC, %v; want %s", text, got, err, want)
		}
	}
}

func TestALineSaysOnlyWhatIsRecorded(t *testing.T) {
	sent := receipt(time.Now())
	but := func(change func(*record.Entry)) record.Entry {
		e := sent
		change(&e)
		return e
	}
	filtered := but(func(e *record.Entry) { e.Outcome = alert.OutcomeFiltered })
	for name, c := range map[string]struct {
		entries                []record.Entry
		delivery, says, denies string
	}{
		"sent twice":               {[]record.Entry{sent, sent}, v1.DeliveryConfirmed, "accepted again", "leader"},
		"filtered without a cause": {[]record.Entry{filtered}, v1.DeliveryNone, "not recorded", "Filter"},
		"filtered after a rewind":  {[]record.Entry{sent, filtered}, v1.DeliveryConfirmed, "accepted it at", "filtered"},
		"only an echo": {
			[]record.Entry{but(func(e *record.Entry) { e.Outcome = alert.OutcomeEcho })}, v1.DeliveryNone, "was not sent", "accepted it at",
		},
		"404 to a precaution": {
			[]record.Entry{filtered, but(func(e *record.Entry) { e.State, e.Status = alert.StateClosed, 404 })}, v1.DeliveryNone, "did not have", "accepted",
		},
		"only the close": {
			[]record.Entry{filtered, but(func(e *record.Entry) { e.State = alert.StateClosed })}, v1.DeliveryConfirmed, "accepted its close", "accepted it at",
		},
		"sent under an unknown name": {
			[]record.Entry{filtered, but(func(e *record.Entry) { e.Pipeline = "alerts/old" })}, v1.DeliveryUnconfirmed, "destination old", "was not sent",
		},
		"a request of an older release": {
			[]record.Entry{sent, but(func(e *record.Entry) { e.Pipeline, e.Outcome = "", alert.OutcomeClosed })}, v1.DeliveryConfirmed, "not recorded", "close",
		},
	} {
		a := recorded(t, v1.TraceQuery{Text: "sql07"}, c.entries...).Alerts[0]
		if text := joinSentences(a.Answer, a.Why, a.Do); a.Delivery != c.delivery || !strings.Contains(text, c.says) || strings.Contains(text, c.denies) {
			t.Errorf("%s: got %s: %s", name, a.Delivery, text)
		}
	}
}

// An order may be all that the record has of an alert: the destination is away, or SCOM does not show the alert.
func TestAnOrderAloneIsAnAnswer(t *testing.T) {
	id, now := alert.ID{1, 2, 3}, alert.MillisOf(time.Now())
	got := recorded(t, v1.TraceQuery{Text: id.String()}, record.Entry{Pipeline: "alerts/default", Change: alert.Change{
		Version: alert.Version{ID: id, LastModified: now}, Facts: alert.Facts{ChangedBy: "ann"}, Outcome: alert.OutcomeSendRequested, At: now,
	}})
	if len(got.Alerts) != 1 || got.Alerts[0].Fate != v1.TracedWaiting || !strings.Contains(got.Alerts[0].Why, "ann asked at ") {
		t.Errorf("got %+v", got)
	}
}

// A search for what came late finds it behind any number of alerts that did not.
func TestWhatCameLateIsFoundAmongManyThatDidNot(t *testing.T) {
	var all []record.Entry
	now := time.Now()
	for i := range 10_000 { // more than one block
		e := record.Entry{Pipeline: "alerts/default", Change: alert.Change{
			Version: alert.Version{ID: alert.ID{byte(i), byte(i >> 8), 1}}, Facts: alert.Facts{Host: "sql07", Name: "disk"},
			Outcome: alert.OutcomeDelivered, At: alert.MillisOf(now.Add(time.Duration(i-10_000) * time.Second)), Delay: time.Second, Endpoint: "lam1",
		}}
		if i < 3 {
			e.Delay = time.Hour
		}
		e.LastModified = e.At.Add(-e.Delay)
		all = append(all, e)
	}
	if got := recorded(t, v1.TraceQuery{What: v1.TracedLate, From: now.Add(-3 * time.Hour)}, all...); len(got.Alerts) != 3 {
		t.Errorf("%d alerts, want 3: %s", len(got.Alerts), got.Summary)
	}
}

// An alert that a person has sent again was not lost by any leader.
func TestWhoHadAnAlertSentAgainIsNamed(t *testing.T) {
	id, now := alert.ID{7}, alert.MillisOf(time.Now())
	entry := func(fate alert.Outcome, at alert.Millis) record.Entry {
		e := record.Entry{Pipeline: "alerts/default", Change: alert.Change{
			Version: alert.Version{ID: id, LastModified: now - 60_000}, Facts: alert.Facts{Host: "sql07", Name: "disk"}, Outcome: fate, At: at, Endpoint: "lam1",
		}}
		if fate == alert.OutcomeSendRequested {
			e.LastModified, e.Facts = at, alert.Facts{ChangedBy: "ann"}
		}
		return e
	}
	got := recorded(t, v1.TraceQuery{Text: "sql07"}, entry(alert.OutcomeDelivered, now-59_000),
		entry(alert.OutcomeSendRequested, now-2000), entry(alert.OutcomeDelivered, now-1000))
	if len(got.Alerts) != 1 || !strings.Contains(got.Alerts[0].Why, "resent by ann at ") || strings.Contains(got.Alerts[0].Why, "lost") {
		t.Errorf("got %+v", got.Alerts)
	}
}

func TestRecordedTextIsQuotedUnchanged(t *testing.T) {
	const name = "SQL Agent cannot start"
	const said = `LAM lam1 refuses "` + name + `", and does not say why...`
	delayed := receipt(time.Now())
	delayed.Name, delayed.Delay, delayed.LastModified = name, time.Hour, delayed.At.Add(-time.Hour)
	outage := record.Entry{Pipeline: delayed.Pipeline, Change: alert.Change{
		Version: alert.Version{LastModified: delayed.LastModified}, Outcome: alert.OutcomeDestinationDown, At: delayed.At, Detail: said,
	}}
	parked := delayed
	parked.Outcome, parked.Detail = alert.OutcomeParked, said
	for fate, entries := range map[string][]record.Entry{v1.TracedLate: {outage, delayed}, v1.TracedParked: {parked}} {
		a := recorded(t, v1.TraceQuery{Text: "sql07"}, entries...).Alerts[0]
		if a.Fate != fate || a.Name != name || !strings.Contains(a.Why, said) {
			t.Errorf("got %s, %q, %q; want %s, %q, and %q in the cause", a.Fate, a.Name, a.Why, fate, name, said)
		}
	}
}

func TestARateLimitIsNamed(t *testing.T) {
	k, e := oneLAM(), receipt(time.Now())
	k.Destinations[0].RateLimited, k.Waiting = true, []QueuedChange{{e.Pipeline, e.Version, e.Facts, false}}
	if a := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t)).Alerts[0]; !strings.Contains(a.Answer, "rate limit") || !strings.Contains(a.Why, "429") {
		t.Errorf("got %+v", a)
	}
}

func TestAnAlertFromBeforeTheFirstStartHasNoDelay(t *testing.T) {
	sent, k := receipt(time.Now()), oneLAM()
	sent.RaisedAt = sent.At.Add(-72 * time.Hour)
	sent.LastModified, sent.Delay = sent.RaisedAt, 5*time.Second
	k.Destinations[0].Floor = sent.At.Add(-sent.Delay)
	got := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, sent)).Alerts[0].Answer
	if !strings.Contains(got, "accepted it at") || strings.Contains(got, " after ") {
		t.Errorf("got %q, want only the time of the receipt", got)
	}
}

func TestASearchWithMatchesSaysThatSkippedAlertsAreMissing(t *testing.T) {
	sent, k := receipt(time.Now()), oneLAM()
	k.Destinations[0].Floor = sent.At.Add(-time.Hour)
	if got := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, sent)).Searched; !strings.Contains(got, "only by its ID") {
		t.Errorf("got %q, want a remark about skipped alerts", got)
	}
}

func TestASignatureFindsItsAlert(t *testing.T) {
	sent := receipt(time.Now())
	if got := recorded(t, v1.TraceQuery{Text: "CONTOSO-MG::" + sent.ID.String()}, sent); got.Alerts[0].Word != "Delivered" {
		t.Errorf("got %q, want the alert", got.Summary)
	}
}

func TestASearchForOpenAlertsSpeaksOfTheRecord(t *testing.T) {
	for text, want := range map[string]string{
		"": "1 alert recorded as open.", "sql07": `1 alert matching "sql07" recorded as open.`, "web01": `No alert matching "web01" is recorded as open.`,
	} {
		got := recorded(t, v1.TraceQuery{Text: text, Open: true}, receipt(time.Now())).Summary
		if !strings.HasPrefix(got, want) || !strings.Contains(got, "FirstStart") || !strings.Contains(got, "RecordDays") {
			t.Errorf("got %q, want %q and what the record lacks", got, want)
		}
	}
	if got := recorded(t, v1.TraceQuery{Open: true}).Summary; !strings.HasPrefix(got, "No alert is recorded as open. SCOM may have more") {
		t.Errorf("got %q from an empty record", got)
	}
}

func TestATitleFromAChatFindsItsAlert(t *testing.T) {
	sent := receipt(time.Now())
	sent.Name = "File group is full"
	sent.Object = "PRIMARY (SALES, Orders)"
	const title = "File group is full on sql07.contoso.com: PRIMARY (SALES, Orders)"
	for _, text := range []string{
		title, "New: " + title + " (error)", "Closed: " + title, "✅ Closed: " + title, "🟡 Acknowledged: " + title + " (warning)",
		":red_circle: Escalated: " + title + " (critical) Open in SCOM", "🔵 Changed: File gro… on sql07.contoso.com: PRIMARY (SA… (info)",
	} {
		if got := recorded(t, v1.TraceQuery{Text: text}, sent); got.Alerts[0].Alert != sent.ID.String() {
			t.Errorf("%q: got %q", text, got.Summary)
		}
	}
}

// sentIf returns the entry of an alert whose version v was sent, or no entry.
func sentIf(v alert.Version, sent bool) (e ledger.Entry) {
	if sent {
		e.Last = ledger.Last{Version: v, Delivery: ledger.Sent}
	}
	return e
}

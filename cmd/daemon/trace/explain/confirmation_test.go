package explain

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

func TestASkippedAlertThatHasEndedInAGapMayHaveBeenSent(t *testing.T) {
	now := time.Now()
	sent := receipt(now.Add(-time.Hour))
	sent.At = alert.MillisOf(now.Add(-10 * time.Minute))
	r := recordOf(t, sent)
	for stillOpen, want := range map[bool]string{true: v1.DeliveryNone, false: v1.DeliveryUnconfirmed} {
		k := oneLAM()
		k.Destinations, k.Gaps = append(k.Destinations, Destination{Pipeline: "alerts/pager", AddedAt: sent.At, Floor: sent.At}), []Gap{{Node: "a", Until: now}}
		k.Entry = func(pipeline string, _ alert.ID) ledger.Entry {
			return sentIf(sent.Version, stillOpen && pipeline == sent.Pipeline)
		}
		k.Lookup = func(alert.ID) LookupResult { return LookupResult{Responded: true, Found: true, Version: sent.Version} }
		lines := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, r).Alerts
		if a := lines[slices.IndexFunc(lines, func(a v1.TracedAlert) bool { return a.Pipeline == "alerts/pager" })]; a.Delivery != want {
			t.Errorf("still open: %t; got %s, %q; want %s", stillOpen, a.Delivery, a.Answer, want)
		}
	}
}

// By its time the alert is younger than the gap, but SCOM's clock may have been ahead.
func TestADeliveryThatOnlyTheClusterStateHasIsUnconfirmed(t *testing.T) {
	now := time.Now()
	k, v := oneLAM(), receipt(now).Version
	k.Gaps = []Gap{{Node: "a", Until: now.Add(-time.Minute)}}
	k.Entry = func(string, alert.ID) ledger.Entry { return sentIf(v, true) }
	k.Lookup = func(alert.ID) LookupResult {
		return LookupResult{Responded: true, Found: true, Version: v, Facts: receipt(now).Facts}
	}
	if a := answerFor(t, k, v1.TraceQuery{Text: v.ID.String()}, recordOf(t)).Alerts[0]; a.Delivery != v1.DeliveryUnconfirmed {
		t.Errorf("got %s, %q; want %s", a.Delivery, a.Answer, v1.DeliveryUnconfirmed)
	}
}

func TestAVersionThatWasReplacedAfterTheClockWasSetBackIsNotTheLatest(t *testing.T) {
	began := alert.MillisOf(time.Now().Add(-time.Hour))
	accepted := func(pipeline string, modified, at time.Duration) record.Entry {
		e := receipt(began.Add(modified).Time())
		e.Pipeline, e.ReadAt, e.At = pipeline, began.Add(at), began.Add(at)
		return e
	}
	k := oneLAM()
	k.Destinations = append(k.Destinations, Destination{Pipeline: "alerts/slow"})
	newest := accepted("alerts/default", -5*time.Minute, 3*time.Minute)
	r := recordOf(t, accepted("alerts/default", 0, 0), newest, accepted("alerts/slow", 0, 4*time.Minute))
	lines := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, r).Alerts
	if want := tracedVersion(newest.Version); len(lines) != 2 || lines[0].Latest != want || lines[1].Latest != want {
		t.Errorf("got %+v, want the latest version %v at both destinations", lines, want)
	}
}

func TestAnOlderAlertThatHasClosedOrChangedMayHaveBeenSentInAGap(t *testing.T) {
	now := time.Now()
	added := alert.MillisOf(now.Add(-10 * time.Minute))
	closed, changed := receipt(now.Add(-time.Hour)), receipt(now.Add(-time.Minute))
	closed.State, closed.At = alert.StateClosed, added
	changed.RaisedAt, changed.Outcome, changed.Pipeline = closed.LastModified, alert.OutcomeFiltered, "alerts/pager"
	backdated := changed // by a clock that was set back
	backdated.RaisedAt, backdated.LastModified = changed.LastModified, closed.LastModified
	for _, e := range []record.Entry{closed, changed, backdated} {
		k := oneLAM()
		k.Destinations, k.Gaps = append(k.Destinations, Destination{Pipeline: "alerts/pager", AddedAt: added, Floor: added}), []Gap{{Node: "a", Until: now}}
		lines := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, e)).Alerts
		if a := lines[slices.IndexFunc(lines, func(a v1.TracedAlert) bool { return a.Pipeline == "alerts/pager" })]; a.Delivery != v1.DeliveryUnconfirmed {
			t.Errorf("state %d: got %s, %q; want it unconfirmed", e.State, a.Delivery, a.Answer)
		}
	}
}

func TestANodeThatIsCutOffMayHaveSentAnOlderAlert(t *testing.T) {
	now := time.Now()
	sent := receipt(now.Add(-time.Hour))
	k := oneLAM()
	k.Destinations = append(k.Destinations, Destination{Pipeline: "alerts/pager", AddedAt: alert.MillisOf(now), Floor: alert.MillisOf(now)})
	k.Gaps, k.IsPair = []Gap{{Node: "b"}}, true
	k.Entry = func(pipeline string, _ alert.ID) ledger.Entry {
		return sentIf(sent.Version, pipeline == sent.Pipeline)
	}
	lines := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, sent)).Alerts
	if a := lines[slices.IndexFunc(lines, func(a v1.TracedAlert) bool { return a.Pipeline == "alerts/pager" })]; a.Delivery != v1.DeliveryUnconfirmed {
		t.Errorf("got %s, %q; want it unconfirmed", a.Delivery, a.Answer)
	}
}

func TestAFilteredAlertThatHasClosedInAGapMayHaveHadAPrecautionaryClose(t *testing.T) {
	now := time.Now()
	filtered := receipt(now.Add(-time.Hour))
	filtered.Outcome, filtered.At = alert.OutcomeFiltered, alert.MillisOf(now.Add(-10*time.Minute))
	closed := alert.Version{ID: filtered.ID, LastModified: filtered.At.Add(time.Minute), State: alert.StateClosed}
	var noAnswer alert.Version
	for inSCOM, want := range map[alert.Version]string{filtered.Version: v1.DeliveryNone, closed: v1.DeliveryUnconfirmed, noAnswer: v1.DeliveryUnconfirmed} {
		k := oneLAM()
		k.Destinations[0].AddedAt, k.Gaps = filtered.At, []Gap{{Node: "a", Until: now}}
		k.Lookup = func(alert.ID) LookupResult {
			return LookupResult{Responded: inSCOM != noAnswer, Found: inSCOM != noAnswer, Version: inSCOM}
		}
		if a := answerFor(t, k, v1.TraceQuery{Text: filtered.ID.String()}, recordOf(t, filtered)).Alerts[0]; a.Delivery != want {
			t.Errorf("state %d in SCOM: got %s, %q; want %s", inSCOM.State, a.Delivery, a.Answer, want)
		}
	}
}

func TestAResolveWithoutATriggerIsNotCalledDelivered(t *testing.T) {
	trigger, resolve := receipt(time.Now().Add(-time.Minute)), receipt(time.Now())
	resolve.State = alert.StateClosed
	k := oneLAM()
	k.Destinations[0] = Destination{Pipeline: trigger.Pipeline, IsPager: true}
	for want, entries := range map[string][]record.Entry{"Resolve only": {resolve}, "Delivered": {trigger, resolve}} {
		got := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, entries...))
		if got.Alerts[0].Word != want || strings.Contains(got.Summary, "was delivered") != (want == "Delivered") {
			t.Errorf("got %q, %q; want %q", got.Alerts[0].Word, got.Summary, want)
		}
	}
}

func TestAResolveOfAnAlertFromBeforeThePagerIsNotBlamedOnAnOutage(t *testing.T) {
	resolve := receipt(time.Now())
	resolve.State = alert.StateClosed
	resolve.RaisedAt = resolve.At.Add(-time.Hour)
	for _, raisedFirst := range []bool{true, false} {
		addedAt := resolve.RaisedAt.Add(-time.Minute)
		if raisedFirst {
			addedAt = resolve.RaisedAt.Add(time.Minute)
		}
		k := oneLAM()
		k.Destinations[0] = Destination{Pipeline: resolve.Pipeline, IsPager: true, AddedAt: addedAt}

		got := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, resolve)).Alerts[0]
		namesAddition := strings.Contains(got.Why, "before this destination was added")
		suggestsOutage := strings.Contains(got.Do, "outage")
		if namesAddition != raisedFirst || suggestsOutage == raisedFirst {
			t.Errorf("raised before the pager was added: %t; got %q, %q", raisedFirst, got.Why, got.Do)
		}
	}
}

func TestASearchAsksAFailingSCOMOnceAndSaysSo(t *testing.T) {
	now := time.Now()
	filtered := receipt(now.Add(-time.Hour))
	filtered.Outcome, filtered.At = alert.OutcomeFiltered, alert.MillisOf(now.Add(-10*time.Minute))
	k, queries := oneLAM(), 0
	k.Destinations[0].AddedAt, k.Gaps = filtered.At, []Gap{{Node: "a", Until: now}}
	k.Lookup = func(alert.ID) LookupResult {
		queries++
		return LookupResult{FailureReason: "it hangs"}
	}
	if a := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, filtered)).Alerts[0]; queries != 1 || !strings.Contains(a.Why, "it hangs") {
		t.Errorf("got %d queries and %q; want one, and its failure", queries, a.Why)
	}
}

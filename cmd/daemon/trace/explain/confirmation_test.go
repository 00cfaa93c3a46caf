package explain

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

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

func TestAnUnansweredPostOrAGapMakesADeliveryUnconfirmed(t *testing.T) {
	now := time.Now()
	filtered := receipt(now.Add(time.Minute))
	filtered.Outcome = alert.OutcomeFiltered
	unanswered := filtered
	unanswered.Outcome = alert.OutcomeUnanswered
	older := filtered
	older.RaisedAt = alert.MillisOf(now.Add(-3 * time.Hour))
	gapAt := func(at time.Time) record.Entry {
		return record.Entry{Change: alert.Change{Outcome: alert.OutcomeGap, At: alert.MillisOf(at)}}
	}
	added := Destination{Pipeline: filtered.Pipeline, AddedAt: filtered.At}
	restored := added
	restored.Restored = true

	for name, c := range map[string]struct {
		entries     []record.Entry
		destination Destination
		missing     []record.MissingNode
		want        string
	}{
		"no doubt":                 {entries: []record.Entry{filtered}, want: v1.DeliveryNone},
		"an earlier gap":           {entries: []record.Entry{gapAt(now), filtered}, want: v1.DeliveryNone},
		"a gap in its life":        {entries: []record.Entry{filtered, gapAt(now.Add(time.Hour))}, want: v1.DeliveryUnconfirmed},
		"an unanswered post":       {entries: []record.Entry{unanswered, filtered}, want: v1.DeliveryUnconfirmed},
		"older than the record":    {entries: []record.Entry{older}, want: v1.DeliveryUnconfirmed},
		"a younger destination":    {entries: []record.Entry{older}, destination: added, want: v1.DeliveryNone},
		"a restored destination":   {entries: []record.Entry{older}, destination: restored, want: v1.DeliveryUnconfirmed},
		"a node that is not there": {entries: []record.Entry{filtered}, missing: []record.MissingNode{{Node: "b"}}, want: v1.DeliveryUnconfirmed},
	} {
		k := oneLAM()
		k.Missing = c.missing
		if c.destination.Pipeline != "" {
			k.Destinations[0] = c.destination
		}
		got := answerFor(t, k, v1.TraceQuery{Text: "sql07"}, recordOf(t, c.entries...)).Alerts[0]
		if got.Delivery != c.want || !strings.Contains(got.Answer, "excluded by") {
			t.Errorf("%s: got %s, %q; want %s, and the cause first", name, got.Delivery, got.Answer, c.want)
		}
	}
}

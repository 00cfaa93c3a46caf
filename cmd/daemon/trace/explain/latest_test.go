package explain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

// wideSite has 32 destinations and 60 alerts, one a second. The first destination filters out all of them.
func wideSite(t *testing.T) (Inputs, *record.Record) {
	k := oneLAM()
	for i := range 31 {
		k.Destinations = append(k.Destinations, Destination{Pipeline: fmt.Sprint("alerts/hook", i)})
	}
	var all []record.Entry
	for i := range byte(60) {
		e := receipt(time.Now().Add(time.Duration(i)*time.Second - time.Hour))
		e.ID, e.Outcome = alert.ID{1 + i}, alert.OutcomeFiltered
		for _, d := range k.Destinations {
			e.Pipeline = d.Pipeline
			all, e.Outcome = append(all, e), alert.OutcomeDelivered
		}
	}
	return k, recordOf(t, all...)
}

func latestOf(t *testing.T, k Inputs, r *record.Record) v1.Trace {
	t.Helper()
	q, err := ParseQuery(v1.TraceQuery{}, time.Now(), time.UTC)
	if err != nil {
		t.Fatal(err)
	}
	return Latest(q, k, ReadRecent(t.Context(), r))
}

func TestTheLimitCountsAlertsNotLines(t *testing.T) {
	k, r := wideSite(t)
	for asked, each := range map[v1.TraceQuery]int{{Text: "sql07"}: 32, {What: v1.TracedHeld}: 1, {What: v1.TracedHeld, AllDestinations: true}: 32} {
		if got := answerFor(t, k, asked, r); len(got.Alerts) != maxListedAlerts*each || got.More != 60-maxListedAlerts {
			t.Errorf("%+v: got %d lines and %d more alerts", asked, len(got.Alerts), got.More)
		}
	}
}

func TestLatestHasEachDestinationOfRecordedAndQueuedAlerts(t *testing.T) {
	k, r := wideSite(t)
	queued := alert.Version{ID: alert.ID{99}, LastModified: alert.MillisOf(time.Now())}
	k.Waiting = []QueuedChange{{Pipeline: "alerts/hook3", Version: queued, Facts: alert.Facts{Host: "web01", Severity: alert.Warning}}}
	rows := slices.Collect(slices.Chunk(latestOf(t, k, r).Alerts, 32))
	if len(rows) != maxLatestAlerts {
		t.Fatalf("got %d alerts, want %d", len(rows), maxLatestAlerts)
	}
	for i, row := range rows {
		for j, line := range row {
			id, fate := alert.ID{byte(61 - i)}, v1.TracedDelivered
			if i == 0 {
				id, fate = queued.ID, v1.TracedWaiting
			} else if j == 0 {
				fate = v1.TracedHeld
			}
			if line.Alert != id.String() || line.Fate != fate || line.Pipeline != k.Destinations[j].Pipeline || line.Severity == "" {
				t.Fatalf("alert %d: got %+v, want %s as %s", i, line, id, fate)
			}
		}
	}
}

func TestLatestDoesNotCountTheReceiptOfAnEarlierChange(t *testing.T) {
	k, e := oneLAM(), receipt(time.Now().Add(-time.Hour))
	changed := alert.Version{ID: e.ID, LastModified: alert.MillisOf(time.Now().Add(-time.Minute))}
	k.Destinations[0].Cursor = alert.MillisOf(time.Now())
	k.Destinations = append(k.Destinations, Destination{Pipeline: "alerts/hook"})
	k.Waiting = []QueuedChange{{Pipeline: "alerts/hook", Version: changed}}
	if got := latestOf(t, k, recordOf(t, e)).Alerts; len(got) != 2 || got[0].LatestDelivery != v1.DeliveryUnconfirmed {
		t.Errorf("got %+v, want the last change unconfirmed at the first destination", got)
	}
}

func TestARepeatedAlertIsDeliveredOnlyWithAReceipt(t *testing.T) {
	for before, want := range map[alert.Outcome]string{alert.OutcomeDelivered: "Delivered", alert.OutcomeParked: "Nothing new"} {
		k, first, repeat := oneLAM(), receipt(time.Now().Add(-time.Hour)), receipt(time.Now().Add(-time.Minute))
		first.Outcome, repeat.Outcome = before, alert.OutcomeUnchanged
		r := recordOf(t, first, repeat)
		for _, got := range []v1.Trace{latestOf(t, k, r), answerFor(t, k, v1.TraceQuery{Text: "sql07"}, r)} {
			if len(got.Alerts) != 1 || got.Alerts[0].Word != want || got.Alerts[0].Fate != v1.TracedQuiet {
				t.Errorf("got %+v, want %s with the fate quiet", got.Alerts, want)
			}
		}
		if got := answerFor(t, k, v1.TraceQuery{What: v1.TracedDelivered}, r); want == "Delivered" && got.Alerts[0].Word != want {
			t.Errorf("got %+v, want it among the delivered alerts", got.Alerts)
		}
	}
}

func TestLatestDoesNotCallAPagersResolveADeliveredAlert(t *testing.T) {
	for _, c := range []struct {
		pager, closed, late, nextWaits bool
		want                           string
	}{
		{pager: true, want: "Delivered"},
		{closed: true, want: "Delivered"},
		{pager: true, closed: true, want: "Resolve sent"},
		{pager: true, closed: true, late: true, want: "Resolve sent late"},
		{pager: true, closed: true, nextWaits: true, want: "Waiting"},
	} {
		e, k := receipt(time.Now().Add(-time.Hour)), oneLAM()
		if c.closed {
			e.State = alert.StateClosed
		}
		if c.late {
			e.Delay, e.At = 2*lateThreshold, e.LastModified.Add(2*lateThreshold)
		}
		if c.nextWaits {
			k.Waiting = []QueuedChange{{Pipeline: e.Pipeline, Version: alert.Version{ID: e.ID, State: e.State, LastModified: alert.MillisOf(time.Now())}}}
		}
		k.Destinations[0] = Destination{Pipeline: e.Pipeline, IsPager: c.pager}
		if got := latestOf(t, k, recordOf(t, e)).Alerts[0].Word; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

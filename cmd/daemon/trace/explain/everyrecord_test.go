package explain

import (
	"math/rand/v2"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Whatever a record has, there is an answer: a witness asks for it, and a panic would end the node that gives it.
func TestEveryRecordHasAnAnswer(t *testing.T) {
	rnd, now := rand.New(rand.NewPCG(1, 1)), time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	some := func() alert.Millis {
		if rnd.IntN(6) == 0 {
			return 0
		}
		return alert.MillisOf(now.Add(-time.Duration(rnd.Int64N(int64(48 * time.Hour)))))
	}
	entry := func(id alert.ID) record.Entry {
		fate := alert.Outcome(rnd.IntN(int(alert.OutcomeAwaitsFailure) + 2))
		c := alert.Change{Outcome: fate, At: some(), Endpoint: pick("", "lam1"), Detail: pick("", "no"), Status: rnd.IntN(600)}
		c.ID, c.LastModified, c.State, c.Delay = id, some(), uint8(255*rnd.IntN(2)), time.Duration(rnd.Int64N(int64(time.Hour)))
		c.Host, c.Name, c.ChangedBy, c.Vanished, c.EventSeverity, c.RaisedAt, c.ReadAt = pick("", "sql07"),
			pick("", "disk"), pick("", "ann"), rnd.IntN(5) == 0, rnd.IntN(9), some(), some()
		c.RepeatCount, c.IsMonitorAlert, c.RepeatCause = rnd.Int64N(3), rnd.IntN(2) == 0, alert.RepeatCause(rnd.IntN(int(alert.RepeatOverQuota)+2))
		return record.Entry{
			Change: c, Pipeline: pick("", "alerts/default", "alerts/hook", "events/default", "odd"), Number: rnd.Uint64N(9), Node: pick("a", "b"),
			FilterReason: pick("", "x", `"priority != \"Low\"" priority="Low"`, `"not inMaintenance" inMaintenance="true"`),
		}
	}
	for range 20_000 {
		var f record.SearchResult
		for i := range rnd.IntN(3) {
			a := record.Alert{ID: alert.ID{byte(1 + i)}}
			for range 1 + rnd.IntN(4) {
				a.Entries = append(a.Entries, entry(a.ID))
			}
			a.Match = a.Entries[0]
			f.Alerts = append(f.Alerts, a)
		}
		for range rnd.IntN(3) {
			f.Outages = append(f.Outages, entry(alert.ID{}))
		}
		q, err := ParseQuery(v1.TraceQuery{
			Text: pick("", "sql07", "02:10 sql07", alert.ID{1}.String()),
			What: pick(append(v1.Traces, "")...),
			Zone: "UTC",
		}, now, time.UTC)
		if err != nil {
			t.Fatal(err)
		}
		k := oneLAM()
		k.ParkedKey = func(string, alert.ID) (string, bool) { return "key", rnd.IntN(2) == 0 }
		k.Entry = func(string, alert.ID) ledger.Entry { return sentIf(alert.Version{}, rnd.IntN(2) == 0) }
		k.Destinations = append(k.Destinations, Destination{Pipeline: "alerts/hook", Cursor: some(), IsPager: rnd.IntN(2) == 0})[:rnd.IntN(3)]
		k.Waiting = []QueuedChange{{Pipeline: pick("alerts/hook", "odd"), Version: entry(alert.ID{1}).Version}}
		if got := Explain(q, k, func(record.Query) record.SearchResult { return f }); got.Summary == "" {
			t.Fatalf("no answer to %+v", f)
		}
	}
}

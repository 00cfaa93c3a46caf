package record

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
)

// A change that one leader could not deliver, and the next one has, is delivered, whichever of them is asked.
func TestTheLatestWordIsThatOfTheLastLeader(t *testing.T) {
	now := alert.MillisOf(time.Now())
	v := alert.Version{ID: alert.ID{1}, LastModified: now - 5000}
	first, second := Open(config(t.TempDir())), Open(Config{
		Dir: t.TempDir(), Node: "scomc2", Retention: time.Hour, MaxBytes: 1 << 20, Cache: NewCache(), Log: hclog.NewNullLogger(),
	})
	first.Append(Entry{Pipeline: "alerts/default", Change: alert.Change{Version: v, Outcome: alert.OutcomeRejected, At: now - 4000}})
	second.Append(Entry{Pipeline: "alerts/default", Change: alert.Change{Version: v, Outcome: alert.OutcomeDelivered, At: now - 1000}})
	for from, to := range map[*Record]*Record{first: second, second: first} {
		from.save()
		b, _ := from.ExportFrom(0)
		must(t, to.Import(from.cfg.Node, b))
	}
	for _, r := range []*Record{first, second} {
		var got []alert.Outcome
		if !r.ForEachLatest(t.Context(), now-10_000, func(e *Entry) { got = append(got, e.Outcome) }) || len(got) != 1 || got[0] != alert.OutcomeDelivered {
			t.Errorf("%s says %v, want delivered", r.cfg.Node, got)
		}
	}
}

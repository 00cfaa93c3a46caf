package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

func TestAReconcileRenewsABaselineThatExpiresSoon(t *testing.T) {
	bubble(t, func(t *testing.T) {
		now := time.Now()
		expiring := ledger.Baseline{Kind: ledger.BaselineAcknowledged, Severity: alert.Warning, ExpiresAt: alert.MillisOf(now.Add(time.Hour))}
		r := newPager(t, func(r *rig) {
			r.cfg.ReconcileInterval = time.Minute
			if err := r.state.ledger().Commit(t.Context(), Commit{Baselines: []ledger.BaselineUpdate{{ID: id(0), Baseline: expiring}}}); err != nil {
				t.Fatal(err)
			}
		})
		longAgo := now.Add(-baselineLifetime)
		r.scom.put(alert.Alert{ID: id(0), ResolutionState: alert.StateAcknowledged, Severity: alert.Warning, TimeAdded: longAgo, LastModified: longAgo}, 0)
		r.pass(3 * time.Minute)
		r.end()
		got := r.state.ledgerOf().Entry(id(0)).Baseline
		if got.Kind != expiring.Kind || got.Severity != expiring.Severity || got.ExpiresAt.Time().Sub(now) < baselineLifetime {
			t.Errorf("got %+v, want %+v for another %v", got, expiring, baselineLifetime)
		}
	})
}

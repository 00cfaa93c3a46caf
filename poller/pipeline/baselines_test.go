package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

func TestAReconcileRenewsABaselineThatExpiresSoon(t *testing.T) {
	bubble(t, func(t *testing.T) {
		want := decide.Baseline{Kind: decide.BaselineAcknowledged, Severity: alert.Warning}
		now := time.Now()
		expires := ledger.EncodeBaseline(want, alert.MillisOf(now.Add(time.Hour)))
		expiring := alert.Version{ID: ledger.BaselineKey(id(0)), LastModified: expires, State: alert.StateClosed}
		r := newPager(t, func(r *rig) {
			r.cfg.ReconcileInterval = time.Minute
			if err := r.state.ledger().Commit(t.Context(), Commit{Handled: []alert.Version{expiring}}); err != nil {
				t.Fatal(err)
			}
		})
		longAgo := now.Add(-parkedRowTTL)
		r.scom.put(alert.Alert{ID: id(0), ResolutionState: alert.StateAcknowledged, Severity: alert.Warning, TimeAdded: longAgo, LastModified: longAgo}, 0)
		r.pass(3 * time.Minute)
		r.end()
		if got, _ := r.state.ledgerOf().Sent(expiring.ID); ledger.DecodeBaseline(got.LastModified) != want || got.LastModified.Time().Sub(now) < parkedRowTTL {
			t.Errorf("got %+v until %s, want %+v for another %v", ledger.DecodeBaseline(got.LastModified), got.LastModified, want, parkedRowTTL)
		}
	})
}

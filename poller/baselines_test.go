package poller

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

func TestABaselineSurvivesItsEncodingAndRewinds(t *testing.T) {
	after := alert.MillisOf(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	for kind := decide.BaselineOlder; kind <= decide.BaselineVoid; kind++ {
		for severity := alert.SeverityUnknown; severity <= alert.Error; severity++ {
			for _, repeats := range []uint8{0, 1, 255} {
				want := decide.Baseline{Kind: kind, Severity: severity, Repeats: repeats}
				entry := alert.Version{LastModified: encodeBaseline(want, after), State: alert.StateClosed}
				if entry.LastModified <= after {
					t.Errorf("the entry of %+v does not supersede the one before", want)
				}
				after = entry.LastModified
				for range baselineSpare {
					entry = entry.Due()
				}
				if got := decodeBaseline(entry.LastModified); got != want {
					t.Errorf("got %+v, want %+v", got, want)
				}
			}
		}
	}
}

// Later releases must find the baselines that this one has stored.
func TestTheStoredFormOfABaselineStays(t *testing.T) {
	stored := encodeBaseline(decide.Baseline{Kind: decide.BaselineOlder, Severity: alert.Warning, Repeats: 3}, 1<<40)
	if key := baselineKey(alert.ID{}).String(); key != "62617365-6c69-6e65-206f-662074686973" || stored != 1<<40|0b1_01_10_00000011_111111 {
		t.Errorf("got the key %s and the time %b", key, stored)
	}
}

func TestAReconcileRenewsABaselineThatExpiresSoon(t *testing.T) {
	bubble(t, func(t *testing.T) {
		want := decide.Baseline{Kind: decide.BaselineAcknowledged, Severity: alert.Warning}
		now := time.Now()
		expiring := alert.Version{ID: baselineKey(id(0)), LastModified: encodeBaseline(want, alert.MillisOf(now.Add(time.Hour))), State: alert.StateClosed}
		r := newPager(t, func(r *rig) {
			r.cfg.Reconcile = time.Minute
			if err := r.state.ledger().Commit(t.Context(), Commit{Handled: []alert.Version{expiring}}); err != nil {
				t.Fatal(err)
			}
		})
		longAgo := now.Add(-rememberRow)
		r.scom.put(alert.Alert{ID: id(0), ResolutionState: alert.StateAcknowledged, Severity: alert.Warning, TimeAdded: longAgo, LastModified: longAgo}, 0)
		r.pass(3 * time.Minute)
		r.end()
		if got, _ := r.state.ledgerOf().Sent(expiring.ID); decodeBaseline(got.LastModified) != want || got.LastModified.Time().Sub(now) < rememberRow {
			t.Errorf("got %+v until %s, want %+v for another %v", decodeBaseline(got.LastModified), got.LastModified, want, rememberRow)
		}
	})
}

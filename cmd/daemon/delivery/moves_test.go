package delivery

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/ledger"
	"scomconnector/poller/scom/scomtest"
)

// Each case happens between two terms, after the webhook has got 3 alerts.
func TestOpenAlertsAreSentAgainOnlyIfTheyWentToAnotherReceiver(t *testing.T) {
	const pipeline = "alerts/hook"
	move := func(s *site) { s.edit("hook:80/", "hook:80/v2") }
	restart := func(s *site) {
		s.pass(time.Second)
		s.createdAt = time.Now()
	}
	upgrade := func(s *site) {
		if err := s.setFlags(s.t.Context(), s.cluster.Propose, pipeline, func(f *ledger.Flags) { f.Receivers = nil }); err != nil {
			s.t.Fatal(err)
		}
		restart(s)
	}
	newToken := func(s *site) { s.edit(`"Name": "hook"`, `"Name": "hook", "Headers": {"X-Key": "plain:key"}`) }
	merge := func(s *site) {
		time.AfterFunc(time.Minute, func() {
			s.cluster.must(s.t, state.Commit{Pipeline: pipeline, Flags: &ledger.FlagEdit{To: ledger.Flags{Receivers: []string{"01234567"}}}})
		})
	}
	for name, c := range map[string]struct {
		steps []func(*site)
		again int
	}{
		"a move that no leader has seen":            {[]func(*site){move, restart, newToken}, 3},
		"a move that is undone":                     {[]func(*site){move, func(s *site) { s.edit("hook:80/v2", "hook:80/") }}, 0},
		"a new token":                               {[]func(*site){newToken}, 0},
		"an upgrade after a move":                   {[]func(*site){move, upgrade}, 0},
		"an upgrade whose start applies a move":     {[]func(*site){upgrade, move}, 3},
		"a merge with a node that had another hook": {[]func(*site){merge}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, withHook)
				handOver := s.lead()
				s.pass(10 * time.Second)
				s.group.RaiseAll(make([]scomtest.Alert, 3))
				s.pass(10 * time.Second)
				handOver()

				for _, step := range c.steps {
					step(s)
				}
				defer s.lead()()
				s.pass(90 * time.Second)

				if got := len(alertsAmong(s.hook.Received())); got != 3+c.again {
					t.Errorf("the webhook got %d events, want %d", got, 3+c.again)
				}
				if got := len(alertsAmong(s.lam.Received())); got != 3 {
					t.Errorf("the LAM got %d events, want 3", got)
				}
			})
		})
	}
}

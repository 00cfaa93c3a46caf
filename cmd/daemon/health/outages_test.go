package health

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
)

// A node without pipelines shows the stored outage, whether it has just become the leader or awaits the new leader's report.
func TestAStoredOutageIsShownUntilAPipelineOrTheLeaderReports(t *testing.T) {
	began := time.Now().Add(-time.Hour).Truncate(time.Second)
	flags := ledger.Flags{}.Edit(func(f *ledger.Flags) {
		f.Faults.Poll = ledger.Fault{Since: began, Lasted: time.Minute, Cause: alert.CauseLogonRejected}
	})
	in := leaderOf(t, "lam")
	in.View.State = stateOf(t, state.Commit{Pipeline: "alerts/d0", Flags: flags})
	if got := in.deliveryFindings(); len(got) != 0 {
		t.Errorf("with a pipeline that has read SCOM: got %+v", got)
	}

	in.main = nil
	got := in.deliveryFindings()
	if len(got) != 1 || got[0].level != v1.Stopped || got[0].reason != alert.CauseLogonRejected || !got[0].since.Equal(began) {
		t.Errorf("on the leader: got %+v", got)
	}
	in.View.Leading = false
	got = in.deliveryFindings()
	if len(got) != 1 || got[0].level != v1.Degraded || got[0].Cause != alert.CauseEarlierOutage || !got[0].since.Equal(began) {
		t.Errorf("on a follower: got %+v", got)
	}
	in.leaderReport = Report{from: "a", Level: v1.OK}
	if got := in.deliveryFindings(); len(got) != 0 {
		t.Errorf("with the leader's report: got %+v", got)
	}
}

func TestASlowFirstPollBecomesAnOutage(t *testing.T) {
	for waited, want := range map[time.Duration][]v1.Level{0: {}, gracePeriod: {v1.Degraded}, maxFirstPollTime: {v1.Stopped}} {
		p := pipeline.Status{Name: "alerts/default", Filter: pipeline.FilterCounts{Since: time.Now().Add(-waited)}}
		if got := lists.Map(firstPollFindings(p, time.Time{}), func(f finding) v1.Level { return f.level }); !slices.Equal(got, want) {
			t.Errorf("after %v: got %v, want %v", waited, got, want)
		}
		p.LastPoll = time.Now()
		if got := firstPollFindings(p, time.Time{}); len(got) != 0 {
			t.Errorf("with a response: got %+v", got)
		}
	}
}

// What a LAM has not answered for is not there yet, though nothing is known to be wrong.
func TestAlertsOnTheirWayHaveNotArrived(t *testing.T) {
	p := pipeline.Status{LastPoll: time.Now(), LastSent: time.Now(), Undelivered: 24, Lag: 25 * time.Second}
	if got, with := leaderState(verdictInput{main: []pipeline.Status{p}}); got != catchingUpKey || !wordingtest.HasExplanation(with.Detail, wording.InFlight) {
		t.Errorf("got %v: %s", got, with.Detail)
	}
	p.Lag = time.Second
	if got, _ := leaderState(verdictInput{main: []pipeline.Status{p}}); got != deliveringKey {
		t.Errorf("of a second ago: got %s", got)
	}
}

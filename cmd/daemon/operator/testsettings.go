package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
)

// testTime bounds a test of new addresses and secrets: an operator waits.
const testTime = 30 * time.Second

const testCall rpc.Call[trialQuestion, testAnswer] = "test settings"

type testAnswer struct {
	Pending bool            `json:"pending,omitempty"`
	Fault   string          `json:"fault,omitempty"`
	Servers []v1.ServerTest `json:"servers,omitempty"`
}

// TestSettings implements api.Actions. It stays with one leader, since the next would log on again.
func (a *Actions) TestSettings(ctx context.Context, text []byte) ([]v1.ServerTest, error) {
	// Settings that Apply would refuse must cost no logon. Apply logs the members that cannot be asked.
	checker := Settings{Cluster: a.Cluster, Log: hclog.NewNullLogger()}
	if _, err := checker.check(ctx, settings.Unmasked(text, a.State.Config().Text)); err != nil {
		return nil, err
	}
	awaitHere(ctx, func() bool { return a.View().Leader != "" })
	leader, q := a.View().Leader, trialQuestion{errand: errand{ID: newID()}, Settings: text}
	if leader == "" {
		return nil, fmt.Errorf("%w: no leader is known", api.ErrNotTested)
	}
	for {
		switch answer, err := testCall.Ask(ctx, a.Peers, leader, q); {
		case err != nil:
			return nil, fmt.Errorf("%w: %w", api.ErrNotTested, err)
		case answer.Fault != "":
			return nil, fmt.Errorf("%w: %s", api.ErrNotTested, answer.Fault)
		case !answer.Pending:
			return answer.Servers, nil
		case !retry.Sleep(ctx, errandLook):
			return nil, fmt.Errorf("%w: %s did not finish in time", api.ErrNotTested, leader)
		}
	}
}

func (a *Actions) serveTest(ctx context.Context, q trialQuestion) (testAnswer, error) {
	if !cluster.MayChangeSettings(a.Node.Members, rpc.Caller(ctx)) { // a test sends secrets, as a change does
		return testAnswer{Fault: cluster.ErrWitnessSettings.Error()}, nil
	}
	run := func() testAnswer {
		ctx, cancel := context.WithTimeout(context.Background(), testTime)
		defer cancel()
		servers, err := a.delivery.TestSettings(ctx, q.Settings)
		if err != nil {
			return testAnswer{Fault: err.Error()}
		}
		return testAnswer{Servers: servers}
	}
	answer, pending := a.tests.ask(q.ID, func() (func() testAnswer, testAnswer) { return run, testAnswer{} })
	answer.Pending = pending
	return answer, nil
}

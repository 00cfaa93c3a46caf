package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
)

// testTimeout bounds a test of new addresses and secrets.
const testTimeout = 30 * time.Second

const testCall rpc.Call[dryRunRequest, testResponse] = "test settings"

type testResponse struct {
	Pending bool            `json:"pending,omitempty"`
	Fault   string          `json:"fault,omitempty"`
	Servers []v1.ServerTest `json:"servers,omitempty"`
}

// TestSettings implements api.Actions. It does not retry with another leader, which would log on
// again.
func (a *Actions) TestSettings(ctx context.Context, text []byte, force bool) ([]v1.ServerTest, error) {
	// Settings that Apply would reject must not cost a logon. This check logs nothing, because
	// Apply logs the unreachable members.
	checker := Settings{Cluster: a.Cluster, Log: hclog.NewNullLogger()}
	unmasked := settings.Unmasked(text, a.State.Config().Text)
	if _, err := checker.checkOnAllMembers(ctx, unmasked); err != nil {
		return nil, err
	}
	if err := a.checkReceivers(a.parse(unmasked), 0); err != nil && !force {
		return nil, err
	}

	awaitBriefly(ctx, func() bool { return a.View().Leader != "" })
	leader := a.View().Leader
	req := dryRunRequest{jobRequest: jobRequest{ID: newID()}, Settings: unmasked}
	if leader == "" {
		return nil, fmt.Errorf("%w: no leader is known", api.ErrTestNotRun)
	}
	for {
		switch resp, err := testCall.Request(ctx, a.Peers, leader, req); {
		case err != nil:
			return nil, fmt.Errorf("%w: %w", api.ErrTestNotRun, err)
		case resp.Fault != "":
			return nil, fmt.Errorf("%w: %s", api.ErrTestNotRun, resp.Fault)
		case !resp.Pending:
			return resp.Servers, nil
		case !retry.Sleep(ctx, jobPollInterval):
			return nil, fmt.Errorf("%w: %s did not finish in time", api.ErrTestNotRun, leader)
		}
	}
}

func (a *Actions) serveTest(ctx context.Context, req dryRunRequest) (testResponse, error) {
	if !cluster.MayChangeSettings(a.Node.Members, rpc.Caller(ctx)) { // a test sends secrets, as a change does
		return testResponse{Fault: cluster.ErrWitnessSettings.Error()}, nil
	}

	run := func(ctx context.Context) testResponse {
		servers, err := a.delivery.TestSettings(ctx, req.Settings)
		if err != nil {
			return testResponse{Fault: err.Error()}
		}
		return testResponse{Servers: servers}
	}
	resp, pending := a.settingsTests.startOrPoll(req.ID, testTimeout, func() (func(context.Context) testResponse, testResponse) {
		return run, testResponse{}
	})
	resp.Pending = pending
	return resp, nil
}

package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// testTimeout bounds a test of new addresses and secrets.
const testTimeout = 30 * time.Second

// TestSettings implements api.Actions.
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
	if a.View().Leader != a.Node.NodeID {
		return nil, api.AskAgain(fmt.Errorf("%w: no leader is known", api.ErrTestNotRun))
	}

	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	servers, err := a.delivery.TestSettings(ctx, unmasked)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", api.ErrTestNotRun, err)
	}
	return servers, nil
}

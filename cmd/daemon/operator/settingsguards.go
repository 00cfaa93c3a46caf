package operator

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
)

// This file has the checks that only force overrides. Every command, a reload and a restart change
// the settings through Apply, so none of them can miss a check.

// checkReceivers rejects settings that would send a stored secret to a new host or proxy. A
// rollback may return a secret to the receivers that it had in restoredVersion, which is otherwise 0.
func (c Cluster) checkReceivers(next *settings.Cluster, restoredVersion uint64) error {
	history := c.CurrentSettings.History()
	if i := slices.IndexFunc(history, func(v settings.Version) bool { return v.Number == restoredVersion }); i > 0 {
		history = slices.Insert(history, 0, history[i])
	}
	if receivers := next.NewReceivers(history.Settings()...); len(receivers) > 0 {
		return fmt.Errorf("%w: %s", api.ErrNeedsForce, receivers)
	}
	return nil
}

// pagerCheckTimeout leaves the request time to commit the change.
const pagerCheckTimeout = 25 * time.Second

// checkPagers rejects settings that would take the last pager from the site, or from a Critical
// alert. It also rejects settings that cannot be simulated, unless they may repair the reading of SCOM.
func (s Settings) checkPagers(ctx context.Context, inUse, next *settings.Cluster) error {
	if next.LosesLastPager(inUse) {
		return fmt.Errorf("%w: %s", api.ErrNeedsForce, settings.LastPagerRemoved)
	}
	if next.KeepsPagerSelections(inUse) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pagerCheckTimeout)
	defer cancel()
	result, err := s.Actions.Simulate(ctx, next.Text, v1.SimulateQuery{})
	if err != nil && reflect.DeepEqual(inUse.ScomServers, next.ScomServers) {
		return fmt.Errorf("%w: it is unknown whether every Critical alert would keep a pager: %s", api.ErrNeedsForce, err.Error())
	}
	if result.Orphans.Count > 0 {
		return fmt.Errorf("%w: with these settings %s would reach no pager",
			api.ErrNeedsForce, human.Count(result.Orphans.Count, "Critical alert", "Critical alerts"))
	}
	return nil
}

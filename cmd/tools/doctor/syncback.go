package doctor

import (
	"context"
	"slices"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/syncback"
	"scomconnector/publisher"
)

// stepSyncBack begins the name of each step about SyncBack, the feature that applies people's
// actions at a destination to the alerts in SCOM.
const stepSyncBack = "syncback"

// checkSyncBack tests the read access that SyncBack needs. It also looks up sent alerts, because
// another account's key, or an access rule, gives empty responses instead of an error.
func (p *reportPart) checkSyncBack(ctx context.Context, dest settings.Destination) {
	p.reportProgress("SyncBack")
	start := time.Now()
	var api *publisher.Querier
	cfg, err := p.run.cluster.SyncBackConfig(dest)
	if err == nil {
		cfg.API.Lockout = p.run.lockout
		api, err = publisher.NewQuerier(cfg.API)
	}
	if err == nil {
		defer api.Close()
		err = cfg.Source.Test(ctx, api)
	}
	if err != nil {
		p.addTimed(stepSyncBack, evaluateOutage(err), start)
		return
	}

	p.addTimed(stepSyncBack, passed("its API can be read"), start)
	p.add(stepSyncBack+" alerts", p.run.localNode.checkSentAlertsVisible(ctx, cfg, api))
	if source, ok := cfg.Source.(fieldHider); ok {
		p.add(stepSyncBack+" incidents", checkHiddenFields(ctx, source, api, cfg.Product))
	}
}

// checkSentAlertsVisible looks up the leader's sample of open alerts at the destination, until it
// finds one.
func (r *runningNode) checkSentAlertsVisible(ctx context.Context, cfg settings.SyncBackConfig, api syncback.API) finding {
	if r == nil {
		return notTried("only a running node knows which alerts are open there")
	}
	status := r.status.SyncBackOf(cfg.Destination)
	if status == nil {
		return notTried("no leader reports SyncBack for this destination, so its open alerts are unknown")
	}
	if len(status.SampleKeys) == 0 {
		return notTried("this needs an alert that has been open there for a minute")
	}

	reader, batchSize := cfg.Source.NewReader(api)
	foundUnmarked := false
	for keys := range slices.Chunk(status.SampleKeys, batchSize) {
		states, err := reader.LookUp(ctx, keys)
		if err != nil {
			return evaluateOutage(err)
		}
		for _, state := range states {
			if state.Phase == syncback.PhaseUnmarked {
				foundUnmarked = true
			} else if state.Phase != syncback.PhaseAbsent {
				return passed("its API shows alerts that the connector has sent")
			}
		}
	}

	if foundUnmarked {
		return warned(
			"its API shows open alerts, but none with this destination's detail scomconnectorSyncBack, so SCOM cannot follow them",
			"if SyncBack or RoutingKey is new, run doctor again after the next alert; otherwise check that event rules keep the custom details")
	}
	return failed("its API shows none of the open alerts ("+human.Number(len(status.SampleKeys))+" tried), such as "+
		status.SampleKeys[0],
		alert.CauseSyncBackFindsNothing.Wording().Action.Fill(wording.Facts{Subject: cfg.Destination}))
}

// fieldHider is a syncback.Source whose API may hide fields of incidents without an error.
type fieldHider interface {
	HiddenFields(ctx context.Context, api syncback.API) (hidden []string, tried bool, err error)
}

func checkHiddenFields(ctx context.Context, source fieldHider, api syncback.API, product string) finding {
	switch fields, tried, err := source.HiddenFields(ctx, api); {
	case err != nil:
		return evaluateOutage(err)
	case !tried:
		return notTried("no alert has an incident there")
	case len(fields) > 0:
		return warned("it hides "+human.List(fields,
			"and")+" from this user, so SCOM may miss ticket numbers and resolved incidents",
			"in "+product+", let this user read these fields of the table incident")
	}
	return passed("the fields of incidents can be read")
}

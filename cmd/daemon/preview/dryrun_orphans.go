package preview

import (
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/publisher/normalise"
)

// maxListedOrphans limits the examples of orphans in a result.
const maxListedOrphans = 5

// orphanCounter finds the Critical alerts that a pager selects with the settings in use, and that no
// pager would select with the tried settings. The figures of single destinations cannot tell such a
// gap from a handover between two teams.
type orphanCounter struct {
	inUse, tried []pagerSelection
	encoders     []*normalise.Normaliser // of all these pagers
	result       v1.SimulatedOrphans
	ended, asNew alert.Alert // buffers for isSelected
}

// pagerSelection is what a destination that pages selects.
type pagerSelection struct {
	policy decide.Policy
	groups []string
}

// newOrphanCounter returns a counter, which has nothing to evaluate if no pager's selection goes away.
func (r *DryRun) newOrphanCounter() (c *orphanCounter, err error) {
	c = new(orphanCounter)
	if r.tried.KeepsPagerSelections(r.inUse) {
		return c, nil
	}

	compile := func(cfg *settings.Cluster, managementGroup string) (all []pagerSelection, err error) {
		for _, d := range cfg.Pagers() {
			d.Mapping = nil // the Mapping only formats events, so skip the SCOM queries that its fields need
			n, err := normalise.Compile(delivery.EventConfig(r.node, cfg, managementGroup, d, normalise.MaxEventBytes))
			if err != nil {
				return nil, err
			}
			r.filterResults.Share(n)
			c.encoders = append(c.encoders, n)
			all = append(all, pagerSelection{policy: decide.Policy{Filter: n, LifeCycle: d.LifeCycle()}, groups: d.Groups})
		}
		return all, nil
	}
	c.inUse, err = compile(r.inUse, r.groupInUse)
	if err != nil {
		return nil, err
	}
	c.tried, err = compile(r.tried, r.triedGroup)
	return c, err
}

func (c *orphanCounter) add(a *alert.Alert) {
	if a.Severity != alert.Error || !c.isSelected(c.inUse, a) || c.isSelected(c.tried, a) {
		return
	}
	c.result.Count++
	if len(c.result.Examples) < maxListedOrphans {
		example := listedAlert(a)
		example.SentNow = true
		c.result.Examples = append(c.result.Examples, example)
	}
}

// isSelected reports whether a pager selects the alert as it is, or as it was when it was new and
// outside maintenance mode. A Filter that only spares people those two cases leaves no gap.
func (c *orphanCounter) isSelected(pagers []pagerSelection, a *alert.Alert) bool {
	for i := range pagers {
		pager := &pagers[i]
		if !a.Groups.IsSelectedBy(pager.groups) {
			continue
		}
		if !a.Closed() && pager.policy.Filter.Wants(a) {
			return true
		}
		c.ended = *a
		c.ended.ResolutionState = alert.StateClosed // so that AsEvaluatedIn restores the new alert
		if _, wanted := pager.policy.AsEvaluatedIn(&c.asNew, &c.ended); wanted {
			return true
		}
	}
	return false
}

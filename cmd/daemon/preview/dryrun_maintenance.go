package preview

import (
	"context"
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
)

// maxRefreshed limits the alerts that a dry run reads by ID. For more, a listing costs SCOM less.
const maxRefreshed = 1000

// refreshMaintenance renews the cached alerts that the tried settings would send only outside
// maintenance mode, or only in it, as a pipeline does before it sends them. No poll shows that mode
// begin or end. If too many alerts depend on it, the dry run does without the cache.
func (r *DryRun) refreshMaintenance(ctx context.Context, effects []*effectCounter) error {
	effects = slices.DeleteFunc(slices.Clone(effects), func(e *effectCounter) bool { return e == nil })
	if slices.ContainsFunc(effects, func(e *effectCounter) bool { return e.usesMaintenance != e.usedMaintenance }) {
		r.alerts.Mirror = nil // the mode of each alert decides whether the change affects it
	}
	effects = slices.DeleteFunc(effects, func(e *effectCounter) bool { return !e.usesMaintenance })
	if r.alerts.Mirror == nil || len(effects) == 0 {
		return nil
	}

	var ids []alert.ID
	open, coverage := r.alerts.Mirror.OpenAlerts()
	for a := range open {
		a.Groups = r.groups.byAlert[a.ID]
		if slices.ContainsFunc(effects, func(e *effectCounter) bool {
			return e.forecast.DependsOnMaintenance(a, a.Groups.IsSelectedBy(e.groups))
		}) {
			ids = append(ids, a.ID)
		}
	}
	if coverage != mirror.CoversAll || len(ids) > maxRefreshed {
		r.alerts.Mirror = nil
		return nil
	}
	for chunk := range slices.Chunk(ids, alert.MaxQueryIDs) {
		if _, err := r.alerts.Mirror.Refresh(ctx, chunk); err != nil {
			return err
		}
	}
	return nil
}

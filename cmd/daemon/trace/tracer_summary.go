package trace

import (
	"cmp"
	"context"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
)

// summarisedAlerts lists the alerts that a summary holds now, sorted by title. The replicated state says
// which they are, and the record has their titles.
func (t *Tracer) summarisedAlerts(ctx context.Context, summary alert.ID) (list []v1.SummarisedAlert) {
	ids := t.state.HeldBy(summary)
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	titles := t.Titles(ctx, ids)
	for id := range ids {
		facts := titles[id]
		title := alert.Title(cmp.Or(facts.Name, "alert "+id.String()), facts.Host, facts.Object)
		list = append(list, v1.SummarisedAlert{Alert: id.String(), Title: v1.OneLine(title)})
	}
	slices.SortFunc(list, func(a, b v1.SummarisedAlert) int {
		return cmp.Or(cmp.Compare(a.Title, b.Title), cmp.Compare(a.Alert, b.Alert))
	})
	return list
}

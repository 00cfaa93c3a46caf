package delivery

import (
	"context"

	"scomconnector/poller"
	"scomconnector/poller/alert"
)

// scomGroups reads the alerts of some of SCOM's groups, one after the other. An alert of an object in
// two groups comes twice, which the pipeline expects of any answer.
type scomGroups struct {
	poller.Source
	names []string
}

// ofGroups limits a source to these groups; without any it is the source itself.
func ofGroups(s poller.Source, names []string) poller.Source {
	if len(names) == 0 {
		return s
	}
	return scomGroups{s, names}
}

// Poll implements poller.Source. Most queries by id are about alerts that the destination has already:
// their last state belongs there, also after their object has left the group.
func (g scomGroups) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Answer, error) {
	if len(q.IDs) > 0 && !q.InGroups {
		return g.Source.Poll(ctx, q, row)
	}
	var all alert.Answer
	for i, name := range g.names {
		q.Group = name
		answer, err := g.Source.Poll(ctx, q, row)
		if err != nil {
			return alert.Answer{}, err
		}
		if i == 0 { // the earliest clock: nothing that came later may be taken for read
			all.ServerDate = answer.ServerDate
		}
		all.Console = answer.Console
		all.Rows += answer.Rows
		all.Bytes += answer.Bytes
		all.Duration += answer.Duration
	}
	return all, nil
}

package source

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/mirror"
)

// groupSource is a mirror.Source that reads the alerts of some of SCOM's groups of monitored
// objects, with one query for each group. An alert whose object is in two groups is returned twice,
// which is harmless because a pipeline tolerates duplicates in any response.
type groupSource struct {
	mirror.Source
	names []string
	// deadServers adds the alerts about monitored servers that have stopped responding. SCOM raises
	// them on objects outside the groups. It is nil for a source of SCOM's events.
	deadServers *DeadServers
}

// LimitToGroups limits a source to the named groups. Without names it returns the source itself.
func LimitToGroups(s mirror.Source, names []string, deadServers *DeadServers) mirror.Source {
	if len(names) == 0 {
		return s
	}
	return groupSource{Source: s, names: names, deadServers: deadServers}
}

// Poll runs the query once for each group, and combines the responses. A query by id ignores the
// groups unless it sets InGroups. Most queries by id concern alerts that the destination already
// has. The destination must get their last state even if their object has left the group.
func (s groupSource) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if len(q.IDs) > 0 && !q.InGroups {
		return s.Source.Poll(ctx, q, row)
	}

	var total alert.Response
	var found, missing []string
	for _, name := range s.names {
		q.Group = name
		response, err := s.Source.Poll(ctx, q, row)
		// Skip an unknown group. If all groups are unknown, that is an outage.
		if IsUnknownGroup(err) && len(missing) < len(s.names)-1 {
			missing = append(missing, strconv.Quote(name))
			continue
		}
		if err != nil {
			return alert.Response{}, err
		}
		// Keep SCOM's time from the first response. With a later time, changes that were made
		// between the queries would count as already read.
		total.ServerDate = cmp.Or(total.ServerDate, response.ServerDate)
		total.Console = response.Console
		total.Rows += response.Rows
		total.Bytes += response.Bytes
		total.Duration += response.Duration
		total.Preparation += response.Preparation
		total.Incomplete = total.Incomplete || response.Incomplete
		total.HostStatus = response.HostStatus
		found = append(found, name)
	}

	if s.deadServers != nil {
		if err := s.deadServers.addToResponse(ctx, s.Source, found, q, row, &total); err != nil {
			return alert.Response{}, err
		}
	}
	slices.Sort(missing) // pipelines that order their groups differently share a mirror
	total.MissingGroups = human.List(missing, "and")
	return total, nil
}

// IsUnknownGroup reports whether a query failed because SCOM does not know its group.
func IsUnknownGroup(err error) bool {
	f, ok := alert.FaultOf(err)
	return ok && f.Cause == alert.CauseUnknownGroup
}

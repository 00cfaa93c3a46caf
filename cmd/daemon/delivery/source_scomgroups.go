package delivery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/pipeline"
	"scomconnector/publisher/normalise"
)

// scomGroupSource is a pipeline.Source that reads the alerts of some of SCOM's groups of monitored
// objects, with one query for each group. An alert whose object is in two groups is returned twice,
// which is harmless because a pipeline tolerates duplicates in any response.
type scomGroupSource struct {
	pipeline.Source
	names []string
	// deadServers adds the alerts about monitored servers that have stopped responding. SCOM raises
	// them on objects outside the groups. It is nil for a source of SCOM's events.
	deadServers *deadServerReader
}

// limitToGroups limits a source to the named groups. Without names it returns the source itself.
func limitToGroups(s pipeline.Source, names []string, deadServers *deadServerReader) pipeline.Source {
	if len(names) == 0 {
		return s
	}
	return scomGroupSource{Source: s, names: names, deadServers: deadServers}
}

// Poll runs the query once for each group, and combines the responses. A query by id ignores the
// groups unless it sets InGroups. Most queries by id concern alerts that the destination already
// has. The destination must get their last state even if their object has left the group.
func (s scomGroupSource) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if len(q.IDs) > 0 && !q.InGroups {
		return s.Source.Poll(ctx, q, row)
	}

	var total alert.Response
	var found, missing []string
	for _, name := range s.names {
		q.Group = name
		response, err := s.Source.Poll(ctx, q, row)
		// Skip an unknown group. If all groups are unknown, that is an outage.
		if isUnknownGroup(err) && len(missing) < len(s.names)-1 {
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
	slices.Sort(missing) // the text must be the same for pipelines that share queries but order their groups differently
	total.MissingGroups = human.List(missing, "and")
	return total, nil
}

func isUnknownGroup(err error) bool {
	f, ok := alert.FaultOf(err)
	return ok && f.Cause == alert.CauseUnknownGroup
}

// testNewGroups checks that SCOM knows the groups that the next settings add. It uses the session of
// the running pipelines, so it needs no logon.
func (r *Runner) testNewGroups(ctx context.Context, inUse, next *settings.Cluster) (all []v1.ServerTest) {
	known := inUse.AllGroups()
	added := slices.DeleteFunc(next.AllGroups(), func(name string) bool { return slices.Contains(known, name) })
	if len(added) == 0 {
		return nil
	}
	client, err := r.SCOMClient()
	if err != nil {
		return []v1.ServerTest{untestable("Groups", err).ServerTest}
	}

	listed := client.GroupNames(ctx)
	for _, name := range added {
		t := v1.ServerTest{Server: "group " + strconv.Quote(name), Result: v1.TestPassed, Text: "SCOM has it"}
		switch _, err := client.Poll(ctx, alert.Query{IDs: []alert.ID{{}}, Group: name}, func(alert.Row) error { return nil }); {
		case isUnknownGroup(err):
			t.Result = v1.TestRejected
			t.Text = err.Error()
			t.NeedsForce = true
			if nearest, typos := normalise.NearestName(name, listed); nearest != "" && typos > 0 {
				t.Text += fmt.Sprintf(" (nearest: %q)", nearest)
			}
		case err != nil:
			t.Result = v1.TestFailed
			t.Text = err.Error()
		}
		all = append(all, t)
	}
	return all
}

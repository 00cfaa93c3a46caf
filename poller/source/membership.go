package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/source/computers"
	"scomconnector/publisher/normalise"
)

const (
	// membershipMaxAge is how long an alert's groups are reused. It is shorter than the time between
	// two reconciles, so that each reconcile notices the objects that have left a group.
	membershipMaxAge = 30 * time.Second
	// membershipRetention is how long an alert's groups are kept, in case a group cannot be read later.
	membershipRetention = time.Hour
	// groupFaultDelay is how long alerts wait while a group cannot be read. After that, the group
	// counts as having no new alerts, because an alert is better sent twice than never.
	groupFaultDelay = 30 * time.Second
	// groupQueryTimeout keeps a group whose queries hang from stopping the catch-all.
	groupQueryTimeout = 20 * time.Second
	// groupFaultMaxAge is how long a group's last failure is reported. While any alert needs the
	// group, reconciles query it more often than that.
	groupFaultMaxAge = 3 * time.Minute
)

// Membership is the mirror.Source of a catch-all whose teams select by SCOM groups. It sets
// Alert.Groups, and is safe for concurrent use.
//
// It queries each group by id, after the pipeline's query has ended. A second query by time would
// miss the alerts that are raised or changed between the two, and the catch-all would page for them.
type Membership struct {
	mirror.Source
	Groups []string
	Lists  *computers.Lists
	// Matters reports whether the catch-all may select the alert if it is in no group. Other alerts
	// cost no query.
	Matters func(*alert.Alert) bool
	// DecidedUpTo is the time before which changes are not new to the pipeline. Such alerts stay with
	// a group that cannot be read, or its fault would page the catch-all for all of them.
	DecidedUpTo alert.Millis

	mu       sync.Mutex // guards the fields below; never held during a query or a row callback
	known    map[alert.ID]membership
	failures map[string]groupFailure // by group
}

// membership holds the groups of one alert.
type membership struct {
	groups alert.GroupSet
	readAt time.Time
}

// groupFailure describes the consecutive failed queries for one group.
type groupFailure struct {
	err         error
	first, last time.Time
}

func (f groupFailure) isLasting() bool { return f.last.Sub(f.first) >= groupFaultDelay }

// candidate is an alert whose groups must be read.
type candidate struct {
	modified   alert.Millis
	deadServer string // the host, if the alert is about a watcher; see DeadServers
}

// Poll runs the query. It passes on the rows whose groups are known at once, and the others at the end.
func (s *Membership) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	if len(q.IDs) > 0 && !q.InGroups { // the pipeline opens no alert after such a query
		return s.Source.Poll(ctx, q, row)
	}

	candidates := map[alert.ID]candidate{}
	var postponed []alert.Alert
	response, err := s.Source.Poll(ctx, q, func(r alert.Row) error {
		if r.Alert == nil {
			return row(r)
		}
		if time.Since(s.membershipOf(r.Alert.ID).readAt) < membershipMaxAge || !s.Matters(r.Alert) {
			return s.passOn(r.Alert, row)
		}
		candidates[r.Alert.ID] = candidateOf(r.Alert)
		if len(postponed) < maxPostponedRows {
			postponed = append(postponed, *r.Alert)
		}
		return nil
	})
	if err != nil {
		// An outage of all SCOM must not use up a group's groupFaultDelay. A slow query may fail while
		// polls work, and must not keep restarting that delay.
		if !q.Slow {
			s.mu.Lock()
			clear(s.failures)
			s.mu.Unlock()
		}
		return alert.Response{}, err
	}

	ended := time.Now()
	switch fault := s.readGroups(ctx, candidates); {
	case fault == nil:
		err = s.passOnCandidates(ctx, q, candidates, postponed, row)
	case len(q.IDs) > 0 || ctx.Err() != nil: // an alert that a query by id omits would count as deleted
		err = fault
	default:
		response.Incomplete = true
	}
	if err != nil {
		return alert.Response{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.Open {
		maps.DeleteFunc(s.known, func(_ alert.ID, m membership) bool { return time.Since(m.readAt) > membershipRetention })
	}

	// The pipeline subtracts Duration from the current time to work out when SCOM's clock was read.
	// Counting the excess as Preparation means that the groups at most double the pause between polls.
	took := time.Since(ended)
	response.Preparation += max(took-response.Duration, 0)
	response.Duration += took
	response.HostStatus.TeamGroupFault = s.lastingFault()
	return response, nil
}

func candidateOf(a *alert.Alert) candidate {
	c := candidate{modified: alert.MillisOf(a.LastModified)}
	if a.IsAboutWatcher() {
		c.deadServer = normalise.HostOf(a)
	}
	return c
}

func (s *Membership) membershipOf(id alert.ID) membership {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known[id]
}

func (s *Membership) passOn(a *alert.Alert, row func(alert.Row) error) error {
	a.Groups = s.membershipOf(a.ID).groups
	return row(alert.Row{Alert: a, ID: a.ID})
}

// passOnCandidates passes on the postponed rows, and repeats the query for the candidates that did
// not fit among them.
func (s *Membership) passOnCandidates(
	ctx context.Context, q alert.Query, candidates map[alert.ID]candidate, postponed []alert.Alert, row func(alert.Row) error,
) error {
	for i := range postponed {
		delete(candidates, postponed[i].ID)
		if err := s.passOn(&postponed[i], row); err != nil {
			return err
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	_, err := s.Source.Poll(ctx, q, func(r alert.Row) error {
		if _, isLeft := candidates[r.ID]; !isLeft || r.Alert == nil {
			return nil
		}
		return s.passOn(r.Alert, row)
	})
	return err
}

// readGroups stores the groups of the candidates. It fails, and stores nothing, while a group has
// been unreadable for less than groupFaultDelay.
func (s *Membership) readGroups(ctx context.Context, candidates map[alert.ID]candidate) (fault error) {
	if len(candidates) == 0 {
		return nil
	}
	began := time.Now()
	found := map[alert.ID]alert.GroupSet{}
	for _, group := range s.Groups {
		members, queriedAt, err := s.readGroup(ctx, group, candidates)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if s.recordResult(group, queriedAt, err).isLasting() {
			members = s.earlierMembers(group, candidates)
		} else if err != nil {
			fault = err
		}
		for _, id := range members {
			found[id] = found[id].With(group)
		}
	}
	if fault != nil {
		return fault
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[alert.ID]membership{}
	}
	for id := range candidates {
		if !s.known[id].readAt.After(began) { // a concurrent poll may have newer groups
			s.known[id] = membership{groups: found[id], readAt: time.Now()}
		}
	}
	return nil
}

// readGroup returns the candidates that a destination with this group reads, and when its last query
// began.
func (s *Membership) readGroup(
	ctx context.Context, group string, candidates map[alert.ID]candidate,
) (members []alert.ID, queriedAt time.Time, err error) {
	for ids := range slices.Chunk(slices.Collect(maps.Keys(candidates)), alert.MaxQueryIDs) {
		queriedAt = time.Now()
		queryCtx, cancel := context.WithTimeout(ctx, groupQueryTimeout)
		_, err := s.Source.Poll(queryCtx, alert.Query{IDs: ids, Group: group}, func(r alert.Row) error {
			members = append(members, r.ID)
			return nil
		})
		cancel()
		if err != nil {
			return nil, queriedAt, err
		}
	}

	// The team reads the same list. While that list is missing, the team is not sent these alerts.
	for id, c := range candidates {
		if c.deadServer == "" {
			continue
		}
		s.Lists.Await(ctx, group, computers.FirstReadTimeout)
		if s.Lists.Has(group, c.deadServer) {
			members = append(members, id)
		}
	}
	return members, queriedAt, nil
}

// recordResult records the result of a query for the group, and returns the group's failure, if any.
func (s *Membership) recordResult(group string, began time.Time, err error) groupFailure {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.failures, group)
		return groupFailure{}
	}
	if s.failures == nil {
		s.failures = map[string]groupFailure{}
	}
	failure := s.failures[group]
	if time.Since(failure.last) > groupFaultMaxAge {
		failure.first = began
	}
	failure.last = time.Now()
	failure.err = err
	s.failures[group] = failure
	return failure
}

// earlierMembers returns the candidates that stay with a group that cannot be read.
func (s *Membership) earlierMembers(group string, candidates map[alert.ID]candidate) (members []alert.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, c := range candidates {
		earlier, isKnown := s.known[id]
		isOlder := !isKnown && c.modified < s.DecidedUpTo
		if isOlder || earlier.groups.Has(group) {
			members = append(members, id)
		}
	}
	return members
}

// lastingFault describes the first group whose new alerts go to the catch-all, or returns "". The
// caller holds s.mu.
func (s *Membership) lastingFault() string {
	for _, group := range s.Groups {
		if f := s.failures[group]; f.isLasting() && time.Since(f.last) < groupFaultMaxAge {
			return fmt.Sprintf("%q: %v", group, f.err)
		}
	}
	return ""
}

package scom

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// In this file, a group is one of SCOM's groups of computers or other objects, to which a query
// for alerts can be limited. It is not the management group.

const (
	// nonexistentGroupID is a group ID that no SCOM has.
	nonexistentGroupID = "6f1d5c5e-6a0e-4b5c-9f57-3d1f8c9a2b71"
	// groupIDMaxAge is how long a group's ID is cached. A group that is deleted and created again
	// gets a new ID.
	groupIDMaxAge = 10 * time.Minute
	// groupListMaxAge is how long the list of groups is cached, even if it lacks a name that is
	// looked up.
	groupListMaxAge = time.Minute
	// maxGroupListBytes limits the size of the list of groups. A group takes about 300 bytes.
	maxGroupListBytes = 16 << 20
)

// groupCache is a session's knowledge of SCOM's groups. Guarded by session.mu.
type groupCache struct {
	// Whether the console applies or ignores the group in a query. Both are false until it is tested.
	filterApplied, filterIgnored bool
	computersField               rest.GroupField // the field that is proven to filter computers by group; zero if none yet
	byName                       map[string]resolvedGroup
	list                         []rest.Group // nil if the console returned no list
	listedAt                     time.Time    // when the list was fetched
}

// resolvedGroup is the result of looking up a group from the Groups setting. Its id is sent as
// groupId in queries.
type resolvedGroup struct {
	id         string
	resolvedAt time.Time
	hadAlerts  bool // a query has returned alerts since the group was last found empty
}

// withGroups calls f with the session's cache of groups, while it holds the lock.
func (s *session) withGroups(f func(*groupCache)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.groups.byName == nil {
		s.groups.byName = map[string]resolvedGroup{}
	}
	f(&s.groups)
}

// recordGroupResult records the result of a query for a group. If the group has lost all its open
// alerts, or the query was rejected, the group may have been deleted. Its cached ID and the cached
// list of groups then expire.
func (s *session) recordGroupResult(q alert.Query, rows int, err error) {
	s.withGroups(func(g *groupCache) {
		found, known := g.byName[q.Group]
		noneOpen := err == nil && rows == 0 && q.Open && q.From == 0 && q.To == 0
		switch {
		case !known:
			return
		case rows > 0:
			found.hadAlerts = true
			// Rows prove that a group with this ID exists. Otherwise checkGroup would make a poll wait
			// for the group's open alerts. A name must still expire, since it may move to another group.
			if _, err := alert.ParseID(q.Group); err == nil {
				found.resolvedAt = time.Now()
			}
		case noneOpen && found.hadAlerts, rest.IsRejected(err):
			found.hadAlerts = false
			found.resolvedAt = time.Time{}
			g.listedAt = time.Time{}
		}
		g.byName[q.Group] = found
	})
}

// detectUnknownGroup checks whether query q was rejected, with err, because the console does not
// know q's group. If so, it returns an unknown-group failure, which does not count against the
// console. Otherwise it returns err.
func (qr *querier) detectUnknownGroup(ctx context.Context, q alert.Query, err error) error {
	if q.Group == "" || !rest.IsRejected(err) {
		return err
	}
	_, lookUpErr := qr.groupID(ctx, q.Group)
	if f, ok := errors.AsType[*rest.Failure](lookUpErr); ok && f.Cause == alert.CauseUnknownGroup {
		return f
	}
	return err
}

// GroupNames returns the display names and full names of all groups at the console in use, or
// nothing if it lists none. It bypasses the cache, so that it finds a group that was just created.
func (c *Client) GroupNames(ctx context.Context) (names []string) {
	con := c.inUse()
	s := con.sessions.peek()
	if s == nil || s.sdkVersion != "" {
		return nil
	}
	s.withGroups(func(g *groupCache) { g.listedAt = time.Time{} })
	list, _ := con.querier(s).groupList(ctx) // the next query for a group reports any error
	for _, g := range list {
		names = append(names, g.DisplayName, g.FullName)
	}
	return names
}

// pollGroupElsewhere tries q at the other consoles, after the console con could not limit the query
// to q's group; f is that failure. The console con can still serve all other queries, so it stays
// in use.
func (c *Client) pollGroupElsewhere(
	ctx context.Context, con *console, f *rest.Failure, q alert.Query, row func(alert.Row) error,
) (alert.Response, error) {
	fault := con.toFault(f)
	for _, other := range c.consoles {
		began := time.Now()
		pause := other.groupPausedUntil.Load()
		paused := fault.Cause == alert.CauseUnknownGroup && pause != nil && began.Before(*pause)
		if other == con || !other.usable() || paused {
			continue
		}
		result, err := other.pollIfAdmitted(ctx, q, row)
		switch failure, failed := errors.AsType[*rest.Failure](err); {
		case !failed:
			return result, err
		case !failure.Cause.IsAboutGroups():
			// Skip this console for ten times as long as its failure took. If it hangs, it would
			// otherwise delay the poll of every remaining group.
			other.groupPausedUntil.Store(new(time.Now().Add(10 * time.Since(began))))
		case fault.Cause == alert.CauseGroupsUnsupported && failure.Cause == alert.CauseUnknownGroup:
			fault = other.toFault(failure)
		}
	}
	fault.AllConsolesFailed = true
	return alert.Response{}, fault
}

// groupID returns the value to send as groupId for a group's ID, full name or display name. For
// SCOM's SDK a name is returned unchanged, because the SDK resolves names by itself.
func (qr *querier) groupID(ctx context.Context, name string) (string, error) {
	if err := qr.checkGroupFilter(ctx); err != nil {
		return "", err
	}
	var known resolvedGroup
	qr.session.withGroups(func(g *groupCache) { known = g.byName[name] })
	if time.Since(known.resolvedAt) < groupIDMaxAge {
		return known.id, nil
	}
	id, err := qr.findGroup(ctx, name, known.id)
	if err == nil {
		qr.session.withGroups(func(g *groupCache) {
			g.byName[name] = resolvedGroup{
				id:         id,
				resolvedAt: time.Now(),
				hadAlerts:  known.hadAlerts,
			}
		})
	}
	return id, err
}

// listedGroupID is like groupID, but looks the name up in the console's list first. That skips
// checkGroupFilter, which fails before SCOM 2022 and matters only for queries of alerts.
func (qr *querier) listedGroupID(ctx context.Context, name string) (string, error) {
	var list []rest.Group
	if qr.session.sdkVersion == "" {
		list, _ = qr.groupList(ctx) // groupID reports any error
	}
	if ids := rest.FindGroupIDs(list, name); len(ids) == 1 {
		return ids[0], nil
	}
	id, err := qr.groupID(ctx, name)
	if f, failed := errors.AsType[*rest.Failure](err); failed && f.Cause == alert.CauseGroupsUnsupported && list != nil {
		return "", unknownGroupFailure(name, "it is not the name of exactly one listed group")
	}
	return id, err
}

// findGroup looks up a group without the cache of IDs. previousID is the group's last known ID, if
// any. A web console may respond to an unknown group with no rows and no error. So a group counts
// as existing only if the console lists it, or it has an open alert. If the console lists no groups
// at all, an ID is taken on trust.
func (qr *querier) findGroup(ctx context.Context, name, previousID string) (string, error) {
	if id, err := alert.ParseID(name); err == nil {
		return id.String(), qr.checkGroup(ctx, name, id.String(), true)
	}
	if qr.session.sdkVersion != "" {
		return name, qr.checkGroup(ctx, name, name, false)
	}
	list, err := qr.groupList(ctx)
	if err != nil {
		return "", err
	}
	switch ids := rest.FindGroupIDs(list, name); {
	case len(ids) == 1:
		return ids[0], nil
	case len(ids) > 1:
		return "", unknownGroupFailure(name, "%d groups have this name: use the id of one (%s)",
			len(ids), rest.Clip(strings.Join(ids, ", ")))
	case list == nil && previousID != "":
		return previousID, nil
	}
	// Microsoft's API reference also allows a group's internal name.
	return name, qr.checkGroup(ctx, name, name, false)
}

// checkGroup returns an error unless the console seems to know the group by key, which is its ID or name.
func (qr *querier) checkGroup(ctx context.Context, name, key string, isID bool) error {
	_, err := qr.sendQuery(ctx, rest.NoAlertsCriteria, alert.Query{Group: key}, skipRow)
	switch {
	case qr.rejectsOnlyThisQuery(ctx, err):
		return unknownGroupFailure(name, "%v", err)
	case err != nil || qr.session.sdkVersion != "":
		return err
	}
	err = qr.queryTimesOnly(ctx, alert.Query{Open: true, Group: key}, func(alert.Row) error { return errEnoughRows })
	if errors.Is(err, errEnoughRows) {
		// The group has an open alert, so it exists. Any real error of this query is ignored, and
		// left to the polls, which can handle a group that is too large.
		return nil
	}
	list, err := qr.groupList(ctx)
	switch {
	case err != nil:
		return err
	case list == nil && !isID:
		return unknownGroupFailure(name, "the console does not list its groups, and shows no open alert for this name: use the group's id")
	case !isID && len(rest.FindGroupIDs(list, key)) > 0: // the name must not be cached as the group's ID
		return unknownGroupFailure(name, "the console did not list it at first")
	case list != nil && len(rest.FindGroupIDs(list, key)) == 0:
		return unknownGroupFailure(name, "it is not among the %d groups that this account may see", len(list))
	}
	return nil
}

// groupList returns the console's groups, possibly from the cache. It returns nil if the console
// lists none.
func (qr *querier) groupList(ctx context.Context) (list []rest.Group, err error) {
	fresh := false
	qr.session.withGroups(func(g *groupCache) {
		list = g.list
		fresh = time.Since(g.listedAt) < groupListMaxAge
	})
	if fresh {
		return list, nil
	}
	resp, err := qr.console.fetch(ctx, request{
		method:     http.MethodPost,
		path:       rest.PathGroups,
		body:       []byte(rest.AllGroupsRequest),
		session:    qr.session,
		repeatable: true,
		maxBytes:   maxGroupListBytes,
	})
	switch {
	case err != nil:
		return nil, err
	case resp.status == http.StatusUnauthorized, resp.status == rest.StatusLoginTimeout,
		resp.status >= http.StatusBadGateway:
		return nil, queryError(resp, "query for groups")
	case resp.status == http.StatusInternalServerError:
		// Not cached, since the error may be permanent or transient.
		return nil, nil
	}
	list = rest.ParseGroups(resp.body)
	qr.session.withGroups(func(g *groupCache) {
		g.list = list
		g.listedAt = time.Now()
	})
	return list, nil
}

// checkGroupFilter returns a failure if the console ignores the group in a query. Consoles before
// SCOM 2022 do so silently, and a destination would then get alerts that it must not have.
//
// The test queries an existing alert in a group that does not exist. If SCOM has no alerts, it
// returns nil and tests again at the next call; no wrong alert can be returned meanwhile.
func (qr *querier) checkGroupFilter(ctx context.Context) error {
	var applied, ignored bool
	qr.session.withGroups(func(g *groupCache) {
		applied = g.filterApplied
		ignored = g.filterIgnored
	})
	if !applied && !ignored && qr.session.sdkVersion == "" {
		handling, err := qr.testGroupsWithKnownAlerts(ctx)
		if err == nil && handling == groupHandlingUnknown {
			handling, err = qr.testGroupsWithSample(ctx)
		}
		if err != nil || handling == groupHandlingUnknown {
			return err
		}
		ignored = handling == groupIgnored
		qr.session.withGroups(func(g *groupCache) {
			g.filterApplied = !ignored
			g.filterIgnored = ignored
		})
	}
	if !ignored {
		return nil
	}
	f := rest.Failf(alert.CauseGroupsUnsupported, "it returns alerts of all groups when it is queried for one")
	f.Brief = "does not support SCOM's groups"
	return f
}

// groupHandling says whether a console applies the group in a query.
type groupHandling uint8

const (
	groupHandlingUnknown groupHandling = iota // there was no alert to test with
	groupApplied
	groupIgnored
)

// testGroupsWithKnownAlerts tests the group filter by querying already delivered alerts in a group
// that does not exist. An empty response proves nothing if SCOM has deleted those alerts, so a
// control query without a group runs too. The queries run concurrently, so the test takes only as
// long as one.
func (qr *querier) testGroupsWithKnownAlerts(ctx context.Context) (groupHandling, error) {
	client := qr.console.client
	if client.cfg.OpenAlerts == nil {
		return groupHandlingUnknown, nil
	}
	known := client.knownAlerts()
	if len(known) == 0 {
		return groupHandlingUnknown, nil
	}

	var control alert.Response
	var controlErr error
	var wg sync.WaitGroup
	wg.Go(func() {
		control, controlErr = qr.console.querier(qr.session).query(ctx, alert.Query{IDs: known}, skipRow)
	})
	rows, err := qr.countInNonexistentGroup(ctx, known)
	wg.Wait()

	switch {
	case rows > 0:
		return groupIgnored, nil
	case err != nil && !rest.IsRejected(err):
		return groupHandlingUnknown, err
	case controlErr != nil && !rest.IsRejected(controlErr):
		return groupHandlingUnknown, controlErr
	case control.Rows == 0: // also after a rejection, which testGroupsWithSample then explains
		return groupHandlingUnknown, nil
	}
	return groupApplied, nil
}

// testGroupsWithSample tests the group filter with any alert that the console returns.
func (qr *querier) testGroupsWithSample(ctx context.Context) (groupHandling, error) {
	found, err := qr.findSamples(ctx)
	if err != nil || len(found.alerts) == 0 {
		return groupHandlingUnknown, err
	}
	rows, err := qr.countInNonexistentGroup(ctx, []alert.ID{found.alerts[0].id})
	switch {
	case err != nil && !qr.rejectsOnlyThisQuery(ctx, err):
		return groupHandlingUnknown, err
	case rows > 0:
		return groupIgnored, nil
	}
	return groupApplied, nil
}

// countInNonexistentGroup queries these alerts in a group that does not exist, and returns the
// number of rows.
func (qr *querier) countInNonexistentGroup(ctx context.Context, ids []alert.ID) (rows int, err error) {
	result, err := qr.query(ctx, alert.Query{IDs: ids, Group: nonexistentGroupID}, skipRow)
	// The rejection has marked the session as suspect, that is, due for renewal. But a rejection is
	// expected here, so clear the mark. Otherwise other callers would log on again while the next
	// query is slow.
	if rest.IsRejected(err) {
		qr.session.suspect.Store(false)
	}
	return result.Rows, err
}

// filtersByGroup reports whether checkGroupFilter has proved, on a real alert, that the console
// applies groups.
func (s *session) filtersByGroup() (limited bool) {
	s.withGroups(func(g *groupCache) { limited = g.filterApplied })
	return limited
}

func unknownGroupFailure(name, format string, args ...any) *rest.Failure {
	f := rest.Failf(alert.CauseUnknownGroup, "it cannot identify the group %q: %s", name, fmt.Sprintf(format, args...))
	f.Brief = fmt.Sprintf("cannot identify the group %q", name)
	return f
}

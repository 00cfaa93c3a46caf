package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/scom"
)

// This file uses the site's own alerts to prove that a node's queries work at a console.

// alertStats summarises the rows of one response. An alert that is returned twice counts once,
// except in rows.
type alertStats struct {
	rows, open, closed, undecodable int
	noSeverity, noTimeAdded         int           // alerts that lack the field
	newest                          alert.Version // the alert with the latest change
	newestWorkflow                  alert.WorkflowRef
	lastModified                    map[alert.ID]alert.Millis // of each open alert
	duration                        time.Duration
	firstError                      string // of the undecodable rows
}

func (s *alertStats) alertCount() int { return s.open + s.closed }

// queryStats runs q at the console with this index, and summarises the response.
func queryStats(
	ctx context.Context, client *scom.Client, consoleIndex int, q alert.Query,
) (alertStats, alert.Response, error) {
	stats := alertStats{lastModified: map[alert.ID]alert.Millis{}}
	seen := map[alert.ID]bool{}
	response, err := client.PollAt(ctx, consoleIndex, q, func(r alert.Row) error {
		switch {
		case r.Err != nil:
			stats.undecodable++
			stats.firstError = cmp.Or(stats.firstError, r.Err.Error())
		case !seen[r.ID]:
			seen[r.ID] = true
			stats.add(r.Alert)
		}
		return nil
	})

	stats.rows = response.Rows
	stats.duration = response.Duration
	return stats, response, err
}

func (s *alertStats) add(a *alert.Alert) {
	if a.Closed() {
		s.closed++
	} else {
		s.open++
		s.lastModified[a.ID] = alert.MillisOf(a.LastModified)
	}
	if a.Severity == alert.SeverityUnknown {
		s.noSeverity++
	}
	if a.TimeAdded.IsZero() {
		s.noTimeAdded++
	}
	if v := a.Version(); v.LastModified > s.newest.LastModified {
		s.newest = v
		s.newestWorkflow = a.WorkflowRef()
	}
}

// checkOpenAlerts reads all open alerts, searches for the newest one again, and looks up its rule.
// recent summarises the alerts of the last hour.
func (p *reportPart) checkOpenAlerts(ctx context.Context, client *scom.Client, consoleIndex int, recent alertStats) {
	p.reportProgress("open alerts")
	start := time.Now()
	open, _, err := queryStats(ctx, client, consoleIndex, alert.Query{Open: true})
	f := evaluateOpenAlerts(open, recent, err)
	if err == nil && omitsOpenAlerts(ctx, client, consoleIndex, open, recent) {
		f = failed(
			fmt.Sprintf("its list of %d open alerts lacks some that other queries show, so a node would miss alerts", open.open),
			alert.CauseUnreadableRows.Remedy())
	}
	p.addTimed("open alerts", f, start)

	if open.alertCount() == 0 {
		open = recent
	}
	if open.alertCount() == 0 {
		f := notTried("there is no readable alert, so it is not proven that alerts can be read, or found by time and by id; run doctor again later")
		if _, _, err := queryStats(ctx, client, consoleIndex, alert.Query{IDs: []alert.ID{{}}}); err != nil {
			f = evaluateLaterQueryError(err)
		}
		p.add("search", f)
		return
	}

	start = time.Now()
	p.addTimed("search", checkSearch(ctx, client, consoleIndex, open.newest), start)
	p.checkRule(ctx, client, consoleIndex, open.newestWorkflow)
}

// omitsOpenAlerts reports whether the console's list of open alerts lacks an alert that other
// queries return. If the number of rows is round, a limit may have cut the list, so it also queries
// the list in two halves.
func omitsOpenAlerts(ctx context.Context, client *scom.Client, consoleIndex int, open, recent alertStats) bool {
	unlisted := maps.Clone(recent.lastModified)
	if times := slices.Sorted(maps.Values(open.lastModified)); len(times) > 0 && open.rows%50 == 0 {
		middle := times[len(times)/2]
		for _, q := range []alert.Query{{Open: true, To: middle}, {Open: true, From: middle}} {
			half, _, _ := queryStats(ctx, client, consoleIndex, q) // rows before an error count too
			maps.Copy(unlisted, half.lastModified)
		}
	}

	dropListedAndCheckRest := func(list alertStats) bool {
		maps.DeleteFunc(unlisted, func(id alert.ID, _ alert.Millis) bool { return list.lastModified[id] != 0 })
		return len(unlisted) > 0
	}
	if !dropListedAndCheckRest(open) {
		return false
	}

	// The missing alerts may have been raised or closed between the queries. That is ruled out for
	// an alert that a second list also lacks, and that is unchanged afterwards.
	secondList, _, err := queryStats(ctx, client, consoleIndex, alert.Query{Open: true})
	if err != nil || !dropListedAndCheckRest(secondList) {
		return false
	}
	ids := slices.Collect(maps.Keys(unlisted))
	current, _, _ := queryStats(ctx, client, consoleIndex, alert.Query{IDs: ids[:min(len(ids), alert.MaxQueryIDs)]})
	return slices.ContainsFunc(ids, func(id alert.ID) bool { return current.lastModified[id] == unlisted[id] })
}

func evaluateOpenAlerts(open, recent alertStats, err error) finding {
	observed := human.Count(open.open, "alert is open", "alerts are open")
	fault, isFault := alert.FaultOf(err)
	switch {
	case isFault && fault.Cause != alert.CauseQueryRejected:
		return warned("they could not be read in one query: "+fault.Err.Error(),
			"a node reads them in parts; check its status after the start")
	case err != nil:
		return evaluateLaterQueryError(err)
	case open.alertCount()+recent.alertCount() == 0 && open.undecodable+recent.undecodable > 0:
		return failed("SCOM returns rows, and none can be read: "+cmp.Or(open.firstError, recent.firstError),
			alert.CauseUnreadableRows.Remedy())
	case open.undecodable > 0:
		return warned(fmt.Sprintf("%s; %d rows cannot be parsed: %s", observed, open.undecodable, open.firstError),
			parkedRowsRemedy)
	case open.newest.LastModified.Time().After(time.Now().Add(time.Hour)):
		return warned(
			fmt.Sprintf("%s; alert %s is dated in the future: %v", observed, open.newest.ID, open.newest.LastModified),
			"check the clocks of SCOM's servers")
	case open.open > 0 && open.noSeverity == open.open:
		return warned(observed+"; none has a severity that can be read, so a Filter by severity selects nothing",
			alert.CauseUnreadableRows.Remedy())
	case open.open > 0 && open.noTimeAdded == open.open:
		return warned(observed+"; none shows when it was raised, so HoldSeconds holds nothing",
			alert.CauseUnreadableRows.Remedy())
	}
	return passed("%s", observed)
}

// evaluateLaterQueryError explains the error of a query that follows a successful poll. A slow SCOM
// can use up the time of the whole run, which is only a warning.
func evaluateLaterQueryError(err error) finding {
	if _, isFault := alert.FaultOf(err); !isFault && errors.Is(err, context.DeadlineExceeded) {
		return warned("SCOM responds so slowly that doctor has no time left for this check", alert.CauseSlow.Remedy())
	}
	return evaluatePollFault(err)
}

// errFound stops a query as soon as the wanted alert has arrived.
var errFound = errors.New("found")

// checkSearch queries an alert by its id, as a close does, and by its time, as a poll does. Both
// queries find the alert even if it has changed meanwhile.
func checkSearch(ctx context.Context, client *scom.Client, consoleIndex int, version alert.Version) finding {
	for _, search := range []struct {
		label string
		query alert.Query
	}{{"its id", alert.Query{IDs: []alert.ID{version.ID}}}, {"its time", alert.Query{From: version.LastModified}}} {
		_, err := client.PollAt(ctx, consoleIndex, search.query, func(r alert.Row) error {
			if r.ID == version.ID {
				return errFound
			}
			return nil
		})
		switch {
		case err == nil:
			return failed(fmt.Sprintf("SCOM shows alert %s, but does not find it by %s", version.ID, search.label),
				alert.CauseNoDateFormat.Remedy())
		case !errors.Is(err, errFound):
			return evaluateLaterQueryError(err)
		}
	}
	return passed("alert %s was found again by its time and by its id", version.ID)
}

// checkGroups counts the open alerts of each group that a destination names. It returns the groups
// that the console has found.
func (p *reportPart) checkGroups(ctx context.Context, client *scom.Client, consoleIndex int) (found []string) {
	for _, name := range p.run.cluster.AllGroups() {
		p.reportProgress("groups")
		start := time.Now()
		id, err := client.GroupIDAt(ctx, consoleIndex, name)
		if err != nil {
			p.addTimed("groups", evaluateLaterQueryError(err), start)
			continue
		}

		found = append(found, name)
		open, _, err := queryStats(ctx, client, consoleIndex, alert.Query{Open: true, Group: name})
		f := passed("%q has the id %s, and %s", name, id, human.Count(open.open, "open alert", "open alerts"))
		switch {
		case err != nil:
			f = evaluateOpenAlerts(open, alertStats{}, err)
			f.observed = fmt.Sprintf("the alerts of %q: %s", name, f.observed)
		case id == "":
			f = passed("%q has %s; this server does not tell its id", name, human.Count(open.open, "open alert", "open alerts"))
		}
		p.addTimed("groups", f, start)
	}
	return found
}

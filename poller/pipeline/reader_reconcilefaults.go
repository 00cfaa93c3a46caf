package pipeline

import (
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/window"
)

const (
	// maxSkippedQueries is how many consecutive queries a pass may skip. If the next one fails too,
	// the cause is not a single alert that SCOM cannot return.
	maxSkippedQueries = 3
	// overdueReconcileIntervals is how many intervals may go by without a complete pass before a
	// failed query raises a warning.
	overdueReconcileIntervals = 2
)

// onQueryFailed counts a failed query. After a timeout or repeated failures, it makes the query
// smaller or skips it. Polls succeed between two attempts, so SCOM itself is up.
func (c *reconciler) onQueryFailed(fault *alert.Fault, scomNow alert.Millis) {
	c.failedQueries++
	c.log.Debug("a reconcile query failed", "console", fault.Console, "class", fault.Class.String(), "error", fault.Err)
	if c.overdue || time.Since(c.lastCompleteAt) > overdueReconcileIntervals*max(c.interval(), watchInterval) {
		c.warnFailing(fault)
		if !c.overdueLogged {
			c.log.Warn("the reconcile keeps failing",
				"since", human.UTC(c.lastCompleteAt), "console", fault.Console, "error", fault.Err)
		}
		c.overdue = true
		c.overdueLogged = true
		c.pipeline.live.set(func(s *Status) { s.ReconcileFails = true })
	}

	if !retry.ShouldShrink(fault, c.failedQueries) {
		return
	}
	if c.pass.nextPart < len(c.parts) {
		c.splitOrSkipPart(fault, scomNow)
	} else {
		c.shrinkOrSkipIDQuery()
	}
}

// splitOrSkipPart halves the part whose query has failed. A part that cannot be split is skipped
// after repeated failures.
func (c *reconciler) splitOrSkipPart(fault *alert.Fault, scomNow alert.Millis) {
	p := c.pass
	halves := c.parts[p.nextPart].Split(scomNow)
	if len(halves) > 1 {
		c.parts = slices.Replace(c.parts, p.nextPart, p.nextPart+1,
			window.Part{Span: halves[0]}, window.Part{Span: halves[1]})
		return
	}
	if c.failedQueries < retry.MaxSameQueryTries {
		return
	}

	p.incomplete = true
	c.failedQueries = 0
	c.skippedQueries++
	// All such queries seem to fail. Abandon the pass, and begin the next one with a single part.
	if c.skippedQueries > maxSkippedQueries {
		c.pass = nil
		c.parts = []window.Part{{}}
		c.warnFailing(fault)
		return
	}
	c.skipPart(fault)
}

// shrinkOrSkipIDQuery reduces the number of IDs in a query. An alert whose query keeps failing even
// alone is skipped.
func (c *reconciler) shrinkOrSkipIDQuery() {
	p := c.pass
	if !c.idsPerQuery.Shrink(min(c.idsPerQuery.Current, len(p.missing)), time.Now()) &&
		c.failedQueries >= retry.MaxSameQueryTries {
		p.unqueryable = append(p.unqueryable, p.missing[0].ID) // it may or may not have vanished
		p.missing = p.missing[1:]
		c.failedQueries = 0
		c.skippedQueries++
		// If all queries by ID seem to fail, end the pass, so that they do not delay the next read
		// of the open alerts.
		if c.skippedQueries > maxSkippedQueries {
			p.unqueried = append(p.unqueried, p.missing...)
			p.missing = nil
			p.incomplete = true
		}
	}
}

// skipPart skips the current part. The warning about its alerts waits until the next part succeeds,
// because the cause may be that SCOM fails for all parts.
func (c *reconciler) skipPart(f *alert.Fault) {
	p := c.pass
	if p.gapFault == nil {
		p.gap.From = c.parts[p.nextPart].From
	}
	p.gap.To = c.parts[p.nextPart].To
	p.gapFault = f
	c.finishPart()
	if p.nextPart == len(c.parts) {
		c.reportGap()
	}
}

// reportGap warns about the parts that were skipped, if there are any.
func (c *reconciler) reportGap() {
	if p := c.pass; p.gapFault != nil {
		c.pipeline.warnUnreadSpan(p.gap, p.gapFault)
		p.gapFault = nil
	}
}

// warnFailing shows a warning in the status, which stays until a pass has compared everything.
func (c *reconciler) warnFailing(f *alert.Fault) {
	c.pipeline.live.setWarning(warnReconcile, fmt.Sprintf(
		"the open alerts could not be compared with what was sent: changes that SCOM showed late, "+
			"and closes of alerts that it has removed, may be missing at the destination. Check the web console's load. %s",
		faultText(f)))
}

// unqueryableAlertWarning returns a warning about the first of the missing alerts whose queries
// keep failing, or "" if there are none.
func unqueryableAlertWarning(ids []alert.ID) string {
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("SCOM no longer lists alert %s as open, but the query for it fails, so it stays open at the destination. "+
		"Check it in the Operations console.", ids[0])
}

package delivery

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/mirror"
	"scomconnector/poller/pipeline"
	"scomconnector/publisher/normalise"
)

const (
	// untoldDelay is how long an alert may be untold before it is reported. A pager may need that
	// long to notice that the alert's object has joined one of its SCOM groups.
	untoldDelay = 2 * time.Minute
	// suspectRereadInterval is how often a suspect is read again, to see its maintenance mode.
	suspectRereadInterval = 30 * time.Second
	// missingAlertDelay is the pause before an alert that two refreshes have not returned is tried again.
	missingAlertDelay = 10 * time.Minute
	// The pause between two checks is untoldPauseFactor times as long as a scan, within these limits.
	minUntoldPause, maxUntoldPause = 15 * time.Second, 5 * time.Minute
	untoldPauseFactor              = 200
	// maxUntoldTitles is how many alerts the finding and the alarm name.
	maxUntoldTitles = 3
)

// untoldWatcher finds the open Critical alerts that nobody was told of: their pager has rejected
// them, or they fall into a gap between the pagers' selections. It lasts one term.
type untoldWatcher struct {
	*Runner
	suspects map[alert.ID]suspect
	// grewAt is when an alert last joined those that are reported.
	grewAt time.Time
	// hasConcluded is set once a check has had all the facts.
	hasConcluded bool
	scanTime     time.Duration // how long the last scan of the cache took

	cfg          *settings.Cluster // from which the fields below derive
	pagers       []settings.Destination
	hasGaps      bool
	globalFilter *normalise.Normaliser
}

// suspect is an alert that no pager has, apart from its maintenance mode.
type suspect struct {
	title         string
	raisedAt      time.Time
	fate          pipeline.Fate // the last definite one: FateUnselected, FateSkipped or FateRejected
	rejectedBy    []string      // pipelines
	dueAt         time.Time     // when it is reported
	rereadAt      time.Time     // earliest time at which it is read again
	inMaintenance bool          // that excuses it, but ends without any change that a poll shows
	isPending     bool          // a pager has yet to decide, or to deliver
	isMissing     bool          // the last refresh has not returned it
	isConfirmed   bool          // a refreshed row has had such a fate too
}

// isDue reports whether the suspect has been untold for long enough, and nothing excuses it.
func (s suspect) isDue(now time.Time) bool {
	return !s.isPending && !s.inMaintenance && !s.isMissing && !now.Before(s.dueAt)
}

// pagerFates are the fates at one pager's pipeline.
type pagerFates struct {
	*pipeline.Fates
	name     string
	hasSwept bool
}

// watchUntold keeps Runner.untold up to date until ctx ends.
func (r *Runner) watchUntold(ctx context.Context) {
	w := &untoldWatcher{Runner: r, suspects: map[alert.ID]suspect{}}
	defer r.untold.Store(new(health.Untold))
	w.publish(false)
	for pause := minUntoldPause; retry.Sleep(ctx, pause); {
		w.check(ctx)
		pause = min(max(untoldPauseFactor*w.scanTime, minUntoldPause), maxUntoldPause)
	}
}

// check updates the suspects, and publishes the result.
func (w *untoldWatcher) check(ctx context.Context) {
	w.scanTime = 0
	all := w.allAlerts.Load()
	if all == nil || w.readSettings() != nil {
		return
	}
	pagers, allRun := w.pagerFates()
	if !allRun {
		return
	}

	isComplete := w.scan(ctx, all, pagers)
	w.confirm(ctx, all, pagers)
	w.publish(isComplete && !slices.ContainsFunc(pagers, func(p pagerFates) bool { return !p.hasSwept }))
}

// readSettings updates the fields that derive from the settings.
func (w *untoldWatcher) readSettings() error {
	cfg, err := w.Settings.Get()
	if err != nil || cfg == w.cfg {
		return err
	}
	pagers := cfg.Pagers()
	selections := lists.Unique(slices.Sorted(slices.Values(lists.Map(pagers, settings.Destination.SelectionText))))

	// Pagers that all select alike, such as the instances of one Alertmanager, count as one.
	w.hasGaps = len(selections) > 1 && !slices.ContainsFunc(cfg.AlertPipelines(), func(d settings.Destination) bool {
		return d.IsCatchAll() && (d.Pages() || slices.ContainsFunc(d.Unless, settings.Destination.Pages))
	})
	if w.hasGaps {
		global := normalise.Config{ManagementGroup: w.state.ManagementGroup(), GlobalFilter: pagers[0].GlobalFilter}
		if w.globalFilter, err = normalise.Compile(global); err != nil || global.ManagementGroup == "" {
			return cmp.Or(err, errNoGroup)
		}
	}
	w.cfg = cfg
	w.pagers = pagers
	return nil
}

// pagerFates returns the fates at each pager, if the pipelines of all pagers run.
func (w *untoldWatcher) pagerFates() (all []pagerFates, allRun bool) {
	w.mu.Lock()
	running := w.pipelines
	w.mu.Unlock()
	for _, d := range w.pagers {
		p, found := lists.Find(running, func(p *worker) bool { return p.name == d.Pipeline() })
		if !found {
			return nil, false
		}
		hasSwept := p.recorder.HasReconciled()
		all = append(all, pagerFates{Fates: p.pipeline.Fates(hasSwept), name: p.name, hasSwept: hasSwept})
	}
	return all, true
}

// scan judges the cached alerts, and the known candidates that the cache lacks. It reports whether no untold
// alert can have escaped it.
func (w *untoldWatcher) scan(ctx context.Context, all *mirror.Mirror, pagers []pagerFates) (isComplete bool) {
	open, coverage := all.OpenAlerts()
	isInherited := w.untold.Load().IsInherited
	unseen := w.knownCandidates(pagers)
	if len(unseen) == 0 && !w.hasGaps && !isInherited {
		return true
	}

	mayHideCause := false // the inherited alarm may be about an alert that a pager has yet to reject again
	judgeAll := func(alerts iter.Seq[*alert.Alert]) {
		for a := range alerts {
			delete(unseen, a.ID)
			if w.judge(a, pagers) == pipeline.FatePending && isInherited {
				mayHideCause = true
			}
		}
	}
	began := time.Now()
	judgeAll(open)
	w.scanTime = time.Since(began)
	if coverage != mirror.CoversAll {
		uncached, hasReadAll := readAlerts(ctx, all, slices.Collect(maps.Keys(unseen)))
		judgeAll(uncached)
		if !hasReadAll {
			return false
		}
	}
	for id := range unseen {
		delete(w.suspects, id)
	}

	// Without gaps, only rejected alerts matter, and their IDs are known.
	isCovered := coverage >= mirror.CoversCritical || !w.hasGaps
	return isCovered && !mayHideCause
}

// knownCandidates returns the suspects, and the alerts that a pager has rejected.
func (w *untoldWatcher) knownCandidates(pagers []pagerFates) map[alert.ID]bool {
	ids := map[alert.ID]bool{}
	for id := range w.suspects {
		ids[id] = true
	}
	for _, p := range pagers {
		for _, id := range p.Retrying() {
			ids[id] = true
		}
		for _, parked := range w.state.ParkedList(p.name) {
			ids[parked.Version.ID] = true
		}
	}
	return ids
}

// readAlerts reads the alerts from SCOM, and reports whether it could read all.
func readAlerts(ctx context.Context, all *mirror.Mirror, ids []alert.ID) (_ iter.Seq[*alert.Alert], isComplete bool) {
	var alerts []*alert.Alert
	for some := range slices.Chunk(ids, alert.MaxQueryIDs) {
		refreshed, err := all.Refresh(ctx, some)
		if err != nil {
			return slices.Values(alerts), false
		}
		for _, row := range refreshed.Rows {
			if a := row.Unpack(new(alert.Alert)).Alert; a != nil {
				alerts = append(alerts, a)
			}
		}
	}
	return slices.Values(alerts), true
}

// judge adds, updates or removes the alert's suspect, and returns the alert's fate at the site.
func (w *untoldWatcher) judge(a *alert.Alert, pagers []pagerFates) pipeline.Fate {
	s, isSuspect := w.suspects[a.ID]
	isInherited := w.untold.Load().IsInherited
	withoutMaintenance := *a
	withoutMaintenance.InMaintenance = false
	fate, rejectedBy := w.fateOf(&withoutMaintenance, pagers)
	// A pager that is added for an untold alert skips it as older, so it remains untold.
	remainsUntold := fate == pipeline.FateSkipped && (isSuspect || isInherited)

	switch {
	case fate == pipeline.FatePending && isSuspect && !a.InMaintenance:
		s.isPending = true
	case fate == pipeline.FateRejected, fate == pipeline.FateUnselected, remainsUntold:
		// The previous leader has waited already, and the status must not turn green in between.
		if !isSuspect && !isInherited || s.inMaintenance {
			s.dueAt = time.Now().Add(untoldDelay)
		}
		s.title = v1.AlertTitle(a.Name, normalise.HostOf(a), a.ID.String())
		s.raisedAt = a.TimeAdded
		s.fate = fate
		s.rejectedBy = rejectedBy
		s.inMaintenance = a.InMaintenance
		s.isPending = false
		s.isConfirmed = s.isConfirmed && !a.InMaintenance
	case a.InMaintenance:
		delete(w.suspects, a.ID)
		return pipeline.FateUnneeded
	default:
		delete(w.suspects, a.ID)
		return fate
	}
	w.suspects[a.ID] = s
	return fate
}

// fateOf returns the alert's fate at the site, and the pipelines that have rejected it. The fate is
// FateSkipped only if an earlier pager has seen the alert as new, and has not selected it.
func (w *untoldWatcher) fateOf(a *alert.Alert, pagers []pagerFates) (fate pipeline.Fate, rejectedBy []string) {
	if a.Severity != alert.Error || a.Closed() {
		return pipeline.FateUnneeded, nil
	}
	if slices.ContainsFunc(pagers, func(p pagerFates) bool { return p.IsTold(a.ID) }) {
		return pipeline.FateTold, nil
	}
	isUnselected := false
	for _, p := range pagers {
		own := p.Of(a)
		fate = max(fate, own)
		isUnselected = isUnselected || own == pipeline.FateUnselected
		if own == pipeline.FateRejected {
			rejectedBy = append(rejectedBy, p.name)
		}
	}
	if fate == pipeline.FateSkipped && !isUnselected {
		return pipeline.FateUnneeded, nil
	}
	if fate != pipeline.FateUnselected {
		return fate, rejectedBy
	}

	a.Workflow = w.currentClientSet().scom.Workflow(a.ID, false)
	if !w.hasGaps || !w.globalFilter.Wants(a) {
		return pipeline.FateUnneeded, nil
	}
	return fate, nil
}

// due returns the suspects that have been untold for long enough, newest first.
func (w *untoldWatcher) due() (ids []alert.ID) {
	now := time.Now()
	for id, s := range w.suspects {
		if s.isConfirmed || s.isDue(now) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b alert.ID) int {
		return cmp.Or(w.suspects[b].raisedAt.Compare(w.suspects[a].raisedAt), slices.Compare(a[:], b[:]))
	})
	return ids
}

// toReread returns the suspects for one query: first the newest that are yet to be reported, and then
// those that were read longest ago.
func (w *untoldWatcher) toReread() []alert.ID {
	now := time.Now()
	ids := w.due()
	ids = lists.Filter(ids[:min(len(ids), alert.MaxQueryIDs)], func(id alert.ID) bool { return !w.suspects[id].isConfirmed })

	var again []alert.ID
	for id, s := range w.suspects {
		if (s.isConfirmed || s.inMaintenance || s.isMissing) && !now.Before(s.rereadAt) {
			again = append(again, id)
		}
	}
	slices.SortFunc(again, func(a, b alert.ID) int { return w.suspects[a].rereadAt.Compare(w.suspects[b].rereadAt) })
	return append(ids, again[:min(len(again), alert.MaxQueryIDs-len(ids))]...)
}

// confirm reads some suspects from SCOM. The cache shows neither that maintenance mode has just begun or
// ended, nor that an alert was deleted.
func (w *untoldWatcher) confirm(ctx context.Context, all *mirror.Mirror, pagers []pagerFates) {
	ids := w.toReread()
	if len(ids) == 0 {
		return
	}
	alerts, isComplete := readAlerts(ctx, all, ids)
	if !isComplete { // the next check tries again
		return
	}

	returned := map[alert.ID]*alert.Alert{}
	var unknownRules []alert.WorkflowRef
	for a := range alerts {
		returned[a.ID] = a
		if w.hasGaps && w.globalFilter.Wants(a) != w.globalFilter.SurelyWants(a) {
			unknownRules = append(unknownRules, a.WorkflowRef())
		}
	}
	if len(unknownRules) > 0 { // no pipeline looks up the rule of an alert that it excludes anyway
		_ = w.currentClientSet().scom.LookUpWorkflows(ctx, unknownRules, false) // as in a pipeline, the alert then passes
	}

	for _, id := range ids {
		a := returned[id]
		if a != nil {
			w.judge(a, pagers)
		}
		s, isSuspect := w.suspects[id]
		if !isSuspect {
			continue
		}

		now := time.Now()
		wasConfirmed := s.isConfirmed
		isGone := s.isMissing && a == nil // a single incomplete response must not end the alarm
		s.isMissing = a == nil
		s.isConfirmed = !isGone && (wasConfirmed || s.isDue(now))
		s.rereadAt = now.Add(suspectRereadInterval)
		if isGone {
			s.rereadAt = now.Add(missingAlertDelay)
		}
		if s.isConfirmed && !wasConfirmed && w.hasConcluded {
			w.grewAt = now
		}
		w.suspects[id] = s
	}
}

// publish stores the result of a check. isConclusive is whether that has had all the facts.
func (w *untoldWatcher) publish(isConclusive bool) {
	untold := health.Untold{GrewAt: w.grewAt}
	for id, s := range w.suspects {
		if s.isConfirmed || s.isDue(s.dueAt) {
			untold.Suspects = append(untold.Suspects, id)
		}
	}
	due := w.due()
	for _, id := range due {
		s := w.suspects[id]
		if !s.isConfirmed {
			continue
		}
		untold.Count = len(due)
		untold.RejectedBy = lists.Unique(append(untold.RejectedBy, s.rejectedBy...))
		if len(untold.Titles) < maxUntoldTitles {
			untold.Titles = append(untold.Titles, s.title)
		}
		untold.HasUnselected = untold.HasUnselected || s.fate == pipeline.FateUnselected
	}

	isConclusive = isConclusive && (untold.Count > 0 || len(due) == 0)
	w.hasConcluded = w.hasConcluded || isConclusive
	untold.IsInherited = !w.hasConcluded && slices.ContainsFunc(w.state.ActivePipelines(), health.HasUntoldAlarm)
	untold.IsOver = isConclusive && untold.Count == 0
	w.untold.Store(&untold)
}

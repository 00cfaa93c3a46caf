package scom

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/rest"
)

// A workflow is the rule or monitor that raised an alert; in these files "rule" includes monitors.
// No column of a web console gives an alert's rule, and one request per alert is too slow for an
// alert storm. But query criteria can name a rule. So the client requests the rule of one alert,
// and then searches for other alerts of that rule with queries (workflow_search.go).

const (
	// ruleMaxAge is how long a cached rule counts as fresh. After that, the rule is read again when
	// it next raises an alert. If that fails, the next attempt is after ruleRetryDelay.
	ruleMaxAge, ruleRetryDelay = time.Hour, time.Minute
	// lookUpGracePeriod is how long a look-up waits for the requests about one alert or rule,
	// before it starts the next requests in parallel.
	lookUpGracePeriod = 500 * time.Millisecond
	// maxLookUpFailures is how many consecutive failures abort a look-up, so that a broken console
	// does not get a request for each alert.
	maxLookUpFailures = 4
	// maxParallelSteps limits how many steps of a look-up run at once. A step is the requests about
	// one alert or one rule.
	maxParallelSteps = 4
)

// noWorkflow is the result for an alert whose rule SCOM does not have.
var noWorkflow = &alert.Workflow{}

// Workflow returns an alert's rule from the cache, or nil. If withKnowledge is set, it also returns
// nil until the rule's knowledge article (SCOM's help text) is cached. It never waits for SCOM.
func (c *Client) Workflow(id alert.ID, withKnowledge bool) *alert.Workflow {
	return c.workflows.get(id, withKnowledge)
}

// IsPendingOrFailed reports whether the look-up of this alert, or of its rule, is running or
// has failed.
func (c *Client) IsPendingOrFailed(id alert.ID) bool { return c.workflows.attemptsFor(id) > 0 }

// SuccessfulLookupTime returns the total time that look-ups have spent on alerts whose rule they
// then found. The poller does not count this time against an alert that waits behind those alerts.
func (c *Client) SuccessfulLookupTime() time.Duration {
	return time.Duration(c.workflows.successfulTime.Load())
}

// ForgetMissingRules removes the rules that SCOM did not find from the cache, so that they are
// looked up again.
func (c *Client) ForgetMissingRules() {
	c.workflows.rules.deleteFunc(func(_ alert.ID, r cachedRule) bool { return r.withKnowledge == noWorkflow })
}

// LookUpWorkflows looks up the rules of the alerts, and caches each rule as it arrives, for the
// method Workflow to return. It keeps the given order, except that alerts whose look-up has failed
// before come last. Concurrent calls share their requests. It uses the session of the polls, and
// neither logs on nor switches consoles.
//
// The error is the first *alert.Fault, or the error of ctx. After a pause, the caller should retry
// the alerts that are still unknown.
func (c *Client) LookUpWorkflows(ctx context.Context, alerts []alert.WorkflowRef, withKnowledge bool) error {
	return c.inUse().lookUpWorkflows(ctx, c.workflows, alerts, withKnowledge)
}

func (c *console) lookUpWorkflows(ctx context.Context, cache *workflowCache, alerts []alert.WorkflowRef, withKnowledge bool) error {
	l := &workflowLookUp{
		ruleReader: ruleReader{console: c, session: c.sessions.peek()}, cache: cache, withKnowledge: withKnowledge,
		handledRules: map[alert.ID]bool{}, slots: make(chan struct{}, maxParallelSteps), lastResultAt: time.Now(),
	}
	err := l.run(ctx, alerts)
	if !slices.ContainsFunc(alerts, func(a alert.WorkflowRef) bool { return cache.get(a.ID, withKnowledge) == nil }) {
		return nil
	}
	return c.asFault(err)
}

// workflowLookUp is the state of one call of LookUpWorkflows.
type workflowLookUp struct {
	ruleReader
	cache         *workflowCache
	withKnowledge bool
	handledRules  map[alert.ID]bool // rules that this look-up has already fetched or found in the cache
	searchFailed  bool              // a search by rule has failed, so no more are tried
	slots         chan struct{}     // semaphore that limits the running steps
	steps         sync.WaitGroup    // all running steps; see runStep
	stepsInGrace  sync.WaitGroup    // the running steps that began less than lookUpGracePeriod ago

	mu           sync.Mutex // guards the fields below
	firstError   error
	failedInARow int
	lastResultAt time.Time // when a step last failed, or an alert got its workflow
}

// run looks up the rules of the alerts in batches, and returns the error of ctx or the first
// failure.
func (l *workflowLookUp) run(ctx context.Context, alerts []alert.WorkflowRef) error {
	if l.session == nil {
		return rest.Failf(alert.CauseSessionLost, "look up rules: not logged on")
	}
	if err := l.console.admit(ctx); err != nil {
		return err
	}
	alerts = slices.Clone(alerts)
	slices.SortStableFunc(alerts, func(a, b alert.WorkflowRef) int {
		return l.cache.attemptsFor(a.ID) - l.cache.attemptsFor(b.ID)
	})
	for batch := range slices.Chunk(alerts, maxAlertsPerSearch) {
		release, err := l.cache.claim(ctx, idsOf(l.alertsWithUnknownRule(batch))...)
		if err != nil {
			break
		}
		l.lookUpBatch(ctx, batch)
		release()
	}
	l.steps.Wait()
	l.fetchRules(ctx, alerts...) // for the alerts whose rule ID arrived late
	l.steps.Wait()
	return cmp.Or(ctx.Err(), l.firstError)
}

// lookUpBatch first searches for the alerts' rules among the rules seen before. It then requests
// the rule ID of each remaining alert, and searches for other alerts of that rule.
func (l *workflowLookUp) lookUpBatch(ctx context.Context, alerts []alert.WorkflowRef) {
	l.searchByName(ctx, alerts)
	l.searchAmongRules(ctx, alerts, l.cache.recentRuleIDs())
	var requested []alert.WorkflowRef // alerts whose rule ID was requested; their steps may still be running
	for _, a := range alerts {
		if !l.isRuleIDKnown(a) && !l.shouldAbort(ctx) {
			l.runStep(ctx, a.ID, a, func() error { return l.identifyRule(ctx, a) })
			requested = append(requested, a)
		}
		l.fetchRules(ctx, a)
		for i := slices.IndexFunc(requested, l.isRuleIDKnown); i >= 0; i = slices.IndexFunc(requested, l.isRuleIDKnown) {
			if rule, _ := l.cache.ruleByAlert.get(requested[i].ID); !rule.IsZero() {
				l.fetchRules(ctx, requested[i])
				l.searchAmongRules(ctx, alerts, []alert.ID{rule})
			}
			requested = slices.Delete(requested, i, i+1)
		}
	}
	l.stepsInGrace.Wait()
	l.fetchRules(ctx, requested...)
}

// identifyRule requests the ID of the alert's rule, and caches it.
func (l *workflowLookUp) identifyRule(ctx context.Context, a alert.WorkflowRef) error {
	rule, err := l.fetchRuleID(ctx, a)
	if err == nil {
		l.cache.recordRule(a, rule)
	}
	return err
}

// fetchRules reads the rules of these alerts that are missing from the cache, or have expired.
func (l *workflowLookUp) fetchRules(ctx context.Context, alerts ...alert.WorkflowRef) {
	for _, a := range alerts {
		rule, _ := l.cache.ruleByAlert.get(a.ID)
		if rule.IsZero() || l.handledRules[rule] {
			continue
		}
		l.handledRules[rule] = true
		switch known, _ := l.cache.rules.get(rule); {
		case known.workflow(l.withKnowledge) == nil:
			l.runStep(ctx, rule, a, func() error { return l.fetchRule(ctx, rule, a) })
		case time.Now().After(known.refreshAt):
			l.refreshRule(ctx, rule, a)
		}
	}
}

// fetchRule reads the missing or expired parts of a rule into the cache. The parameter a is one of
// the rule's alerts.
func (l *workflowLookUp) fetchRule(ctx context.Context, rule alert.ID, a alert.WorkflowRef) error {
	release, err := l.cache.claim(ctx, rule)
	if err != nil {
		return err
	}
	defer release()
	known, _ := l.cache.rules.get(rule)
	defer func() { l.cache.rules.put(rule, known) }()
	due := known.withoutKnowledge == nil || time.Now().After(known.refreshAt)
	if due {
		known.refreshAt = time.Now().Add(ruleRetryDelay)
		w, err := l.fetchWorkflow(ctx, rule, a.IsMonitorAlert)
		if errors.Is(err, errNoObject) {
			// The rule was deleted. Keep the cached copy, because filters may route alerts by their
			// rule, and its alerts must keep going to the same destinations.
			known.withoutKnowledge = cmp.Or(known.withoutKnowledge, noWorkflow)
			known.withKnowledge = cmp.Or(known.withKnowledge, known.withoutKnowledge)
			return nil
		}
		if err != nil {
			return err
		}
		known.withoutKnowledge = &w
		l.cache.rules.put(rule, known) // cache the rule at once: filtering alerts does not need the knowledge article
	}
	articleExpired := known.withKnowledge != nil && due
	articleMissing := known.withKnowledge == nil && l.withKnowledge
	if articleExpired || articleMissing {
		w := *known.withoutKnowledge
		w.Knowledge, err = l.fetchArticle(ctx, rule, a.ID)
		if errors.Is(err, errAlertGone) {
			l.cache.recordRule(a, alert.ID{}) // the next call then requests the article through another alert
		}
		if err != nil {
			return err
		}
		known.withKnowledge = &w
	}
	if due {
		known.refreshAt = time.Now().Add(ruleMaxAge)
	}
	return nil
}

// refreshRule reads an expired rule again. The read may outlast the look-up, since the cached rule
// is used meanwhile.
func (l *workflowLookUp) refreshRule(ctx context.Context, rule alert.ID, a alert.WorkflowRef) {
	if !l.cache.refreshing.CompareAndSwap(false, true) {
		// Only one rule is refreshed at a time. This rule stays expired in the cache, and is
		// refreshed when another of its alerts is looked up.
		return
	}
	grace, done := context.WithTimeout(ctx, lookUpGracePeriod)
	_ = l.console.client.lifetime.start(func(ctx context.Context) { // a closed client needs no refresh
		defer done()
		defer l.cache.refreshing.Store(false)
		if err := l.fetchRule(ctx, rule, a); err != nil {
			l.console.client.log.Debug("a rule could not be read again", "rule", rule, "error", err)
		}
	})
	<-grace.Done()
}

// runStep runs the function requests in a goroutine. The parameter id is the alert or rule that the
// requests are about. runStep waits for them, since their result may make other requests
// unnecessary, but no longer than lookUpGracePeriod. Once a search by rule has failed, it does not
// wait at all.
func (l *workflowLookUp) runStep(ctx context.Context, id alert.ID, a alert.WorkflowRef, requests func() error) {
	l.slots <- struct{}{} // cannot block for ever: the running steps stop when ctx is done
	if l.shouldAbort(ctx) {
		<-l.slots
		return
	}
	before, _ := l.cache.attempts.get(id)
	l.cache.attempts.put(id, before+1)
	grace, done := context.WithTimeout(ctx, lookUpGracePeriod)
	l.steps.Go(func() {
		defer done()
		l.recordResult(id, requests())
		l.recordProgress(a)
		<-l.slots
	})
	l.stepsInGrace.Go(func() { <-grace.Done() })
	if !l.searchFailed {
		l.stepsInGrace.Wait()
	}
}

// recordResult records the result of a step about the alert or rule id.
func (l *workflowLookUp) recordResult(id alert.ID, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.failedInARow = 0
		l.cache.attempts.put(id, 0)
		return
	}
	l.failedInARow++
	l.firstError = cmp.Or(l.firstError, err)
	l.lastResultAt = time.Now()
}

// recordProgress checks whether the alert's rule has reached the cache. If so, it adds the time
// since l.lastResultAt to the total that Client.SuccessfulLookupTime returns. A successful request
// alone does not prove progress: a console may return the rule ID of every alert, and yet fail to
// return any of those rules.
func (l *workflowLookUp) recordProgress(a alert.WorkflowRef) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cache.get(a.ID, l.withKnowledge) != nil {
		l.cache.successfulTime.Add(int64(time.Since(l.lastResultAt)))
		l.lastResultAt = time.Now()
	}
}

func (l *workflowLookUp) shouldAbort(ctx context.Context) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failedInARow >= maxLookUpFailures || ctx.Err() != nil
}

func (l *workflowLookUp) isRuleIDKnown(a alert.WorkflowRef) bool {
	_, known := l.cache.ruleByAlert.get(a.ID)
	return known
}

func (l *workflowLookUp) alertsWithUnknownRule(alerts []alert.WorkflowRef) []alert.WorkflowRef {
	return slices.DeleteFunc(slices.Clone(alerts), l.isRuleIDKnown)
}

func idsOf(alerts []alert.WorkflowRef) []alert.ID {
	return lists.Map(alerts, func(a alert.WorkflowRef) alert.ID { return a.ID })
}

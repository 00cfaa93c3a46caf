package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/computers"
	"scomconnector/publisher/normalise"
)

// A dead server's alerts are about its watcher, which is in no group of computers. So they are read without a group, and those of the
// groups' computers are kept. A failure of that query is only a warning.

const (
	// watchersSilence is how long that query may show nothing, beyond twice the time of the groups' own. Their rows wait meanwhile.
	watchersSilence = 10 * time.Second
	// watchersRest is how many times as long as a failed query the next one waits, and longestWatchersRest the limit of that.
	watchersRest        = 10
	longestWatchersRest = 10 * time.Minute
)

// watchers adds the alerts of dead servers to the answers for some groups. It is safe for concurrent use.
type watchers struct {
	lists    *computers.Lists
	blockFor time.Duration // as in withHosts

	mu      sync.Mutex // guards what follows
	err     error      // of the last query that has failed
	failing time.Time  // since then no poll's query has succeeded; zero: the last one has
	next    time.Time  // no query before
}

// add completes all, which is the answer for the groups.
func (w *watchers) add(ctx context.Context, s poller.Source, groups []string, q alert.Query, row func(alert.Row) error, all *alert.Answer) error {
	if !w.anyComputers(ctx, groups, &all.Hosts) {
		return nil
	}
	began := time.Now()
	isPoll := !q.Open && len(q.IDs) == 0
	answered := false
	if w.isDue() {
		answer, fault, err := w.poll(ctx, s, groups, q, row, watchersSilence+2*all.Duration)
		if err != nil {
			return err
		}
		w.note(fault, time.Since(began), isPoll)
		answered = fault == nil
		all.Rows += answer.Rows
		all.Bytes += answer.Bytes
		all.Duration += time.Since(began)
		if !answered { // the next polls go without it
			all.Preparation += time.Since(began)
		}
		all.Incomplete = all.Incomplete || answer.Incomplete
	}
	if answered {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.blockFor == 0 && time.Since(w.failing) < computers.FirstWait { // the cursor waits, so that a passing error loses no short-lived alert
		all.Incomplete = all.Incomplete || isPoll
	} else {
		all.Hosts.WatchersFault = "the query for them fails: " + w.err.Error()
	}
	return nil
}

// anyComputers reports whether the groups may have a computer, and notes a group whose list is missing.
func (w *watchers) anyComputers(ctx context.Context, groups []string, hosts *alert.Hosts) (found bool) {
	for _, group := range groups {
		w.lists.Want(group)
	}
	for _, group := range slices.Sorted(slices.Values(groups)) {
		if w.blockFor > 0 {
			w.lists.Await(ctx, group, w.blockFor)
		}
		list := w.lists.Renew(group)
		found = found || list.Pending || list.Computers > 0
		if fault := faultOf(list, w.blockFor); fault != "" {
			hosts.WatchersFault = cmp.Or(hosts.WatchersFault, fmt.Sprintf("the computers of the group %q cannot be read: %s", group, fault))
		}
	}
	return found
}

func (w *watchers) isDue() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !time.Now().Before(w.next)
}

func (w *watchers) note(fault error, took time.Duration, isPoll bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if fault != nil {
		w.err = fault
		w.failing = cmp.Or(w.failing, time.Now())
		w.next = time.Now().Add(min(watchersRest*took, longestWatchersRest))
	} else if isPoll {
		w.failing = time.Time{}
	}
}

var errWatchersSilent = errors.New("SCOM does not answer it in time")

// poll returns the query's own failure as fault, and that of row or ctx as err.
func (w *watchers) poll(
	ctx context.Context, s poller.Source, groups []string, q alert.Query, row func(alert.Row) error, silence time.Duration,
) (answer alert.Answer, fault, err error) {
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(silence, func() { cancel(errWatchersSilent) })
	defer timer.Stop()
	pass := func(r alert.Row) error {
		timer.Stop() // the destination may hold the row up
		defer timer.Reset(silence)
		err = row(r)
		return err
	}
	q.Group = ""
	q.Watchers = true
	answer, fault = pollSorted(limited, s, q, pass, func(a *alert.Alert) sorting { return w.sort(a, groups, len(q.IDs) == 0) })
	if fault != nil {
		fault = cmp.Or(context.Cause(limited), fault)
	}
	return answer, fault, cmp.Or(err, ctx.Err())
}

func (w *watchers) sort(a *alert.Alert, groups []string, mayWait bool) sorting {
	if !a.OfWatcher() { // the console has ignored the condition
		return omit
	}
	pending := slices.ContainsFunc(groups, w.lists.Want) // first: a list may arrive in between
	switch host := normalise.HostOf(a); {
	case slices.ContainsFunc(groups, func(group string) bool { return w.lists.Has(group, host) }):
		return show
	case pending && mayWait:
		return postpone
	}
	return omit
}

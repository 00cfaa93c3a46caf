// Package computers caches SCOM's lists of computers: the list of all computers, and one for each
// SCOM group of computers that is in use. Package cmd/daemon/delivery uses it.
//
// The query for these lists has never been tested against a real SCOM web console, so delivery must
// not depend on it. A list is read in the background, starting when it is first needed. Callers may
// wait only for that first read. After a failure, the previous list stays in use.
//
// There is no timer: each poll of SCOM calls Renew. So a standby node, which does not poll, sends
// no queries. Nor are reads retried while SCOM is down, which would lengthen their backoff.
package computers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/human"
)

const (
	// AllComputers is the group name that stands for all computers.
	AllComputers = ""
	// FirstReadTimeout is how long a caller may wait for the first read of a list. It is chosen so
	// that this wait and the following poll delay an alert by less than 30 s.
	FirstReadTimeout = 25 * time.Second

	renewInterval = 10 * time.Minute
	// The backoff after a failed read doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = time.Minute, 16 * time.Minute
	// readTimeout ends a read that hangs, so that it is retried. The Source allows each of its queries
	// five minutes, and the first read of a group can take four queries.
	readTimeout = 20 * time.Minute
	// maxListAge is the age at which a list that cannot be renewed is reported as a fault, because
	// servers that were added since are missing from it.
	maxListAge = time.Hour
	// unusedListTTL is how long a group's list is kept after the last call of Renew.
	unusedListTTL = 24 * time.Hour
	// maxQueriedNames limits how many of the names passed to Has are remembered. Beyond it,
	// State.Revision changes with every change of the list, not only with changes of those names.
	maxQueriedNames = 50_000
)

// Source queries SCOM for the computers of a group. Calls may overlap, and may block until ctx is
// canceled. An empty list for AllComputers is an error.
type Source interface {
	Computers(ctx context.Context, group string) ([]string, error)
}

// Lists caches the list of computers of each group. It is safe for concurrent use.
type Lists struct {
	source    Source
	log       hclog.Logger
	cancel    context.CancelFunc
	startRead func(read func(context.Context)) // runs read in a goroutine that Close cancels
	reads     sync.WaitGroup

	mu     sync.Mutex // guards the fields below, and the fields of each list
	lists  map[string]*list
	closed bool
}

// list is the cached list of one group.
type list struct {
	names         map[string]bool // in lower case; nil until a read has succeeded
	queried       map[string]bool // the names that were passed to Has
	revision      uint64          // see State.Revision
	createdAt     time.Time       // when the list was first needed
	usedAt        time.Time       // when Renew was last called
	readAt        time.Time       // when names was read
	nextReadAt    time.Time       // earliest time of the next read
	backoff       time.Duration   // 0 unless the last read has failed
	reading       bool            // a read is running
	err           error           // error of the last read
	firstReadDone chan struct{}   // closed when the first read has ended
}

// New returns an empty cache. The caller must call Close.
func New(source Source, log hclog.Logger) *Lists {
	ctx, cancel := context.WithCancel(context.Background())
	c := &Lists{source: source, log: log, cancel: cancel, lists: map[string]*list{}}
	c.startRead = func(read func(context.Context)) { c.reads.Go(func() { read(ctx) }) }
	return c
}

// Close cancels the running reads, and waits for them.
func (c *Lists) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.reads.Wait()
}

// StartFirstRead begins the first read of a group's list, unless it has begun already. It reports
// whether that read is running and has not exceeded FirstReadTimeout.
func (c *Lists) StartFirstRead(group string) (pending bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ensureList(group).isFirstReadPending()
}

// ensureList returns the group's list. For a new group, it creates the list and starts its first
// read. The caller holds c.mu.
func (c *Lists) ensureList(group string) *list {
	l := c.lists[group]
	if l == nil {
		l = &list{queried: map[string]bool{}, createdAt: time.Now(), usedAt: time.Now(), firstReadDone: make(chan struct{})}
		c.lists[group] = l
		c.readIfDue(group, l)
	}
	return l
}

// hasNoResult reports whether no read of the list has ended yet.
func (l *list) hasNoResult() bool { return l.names == nil && l.err == nil }

func (l *list) isFirstReadPending() bool {
	return l.hasNoResult() && time.Since(l.createdAt) < FirstReadTimeout
}

// Await begins the first read of a group's list if necessary, and waits until that read ends or ctx
// is canceled. The timeout counts from the start of that read, and not from this call.
func (c *Lists) Await(ctx context.Context, group string, timeout time.Duration) {
	c.mu.Lock()
	l := c.ensureList(group)
	c.mu.Unlock()
	select {
	case <-l.firstReadDone:
	case <-time.After(time.Until(l.createdAt.Add(timeout))):
	case <-ctx.Done():
	}
}

// IsLoaded reports whether the group's list has been read successfully.
func (c *Lists) IsLoaded(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.lists[group]
	return l != nil && l.names != nil
}

// Has reports whether the group's list has the computer, in any letter case.
func (c *Lists) Has(group, name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.lists[group]
	name = strings.ToLower(name)
	if l == nil {
		return false
	}
	if !l.queried[name] && len(l.queried) < maxQueriedNames {
		l.queried[strings.Clone(name)] = true // name may be a substring of a long path
	}
	return l.names[name]
}

// Names returns the names in the list of all computers, in lower case. There are none if the list
// cannot be read.
//
// If the list is not cached, Names reads it without caching it. A cached list would be renewed
// forever, and its faults would appear in the status although no alert needs it.
func (c *Lists) Names(ctx context.Context) []string {
	var names map[string]bool
	c.mu.Lock()
	if l := c.lists[AllComputers]; l != nil {
		names = l.names // a read replaces the map, and never changes it
	}
	c.mu.Unlock()

	if names == nil {
		names, _ = c.read(ctx, AllComputers) // after a failure there are no names
	}
	return slices.Collect(maps.Keys(names))
}

// State describes a group's list. It is the zero value for a list that was never needed.
type State struct {
	Computers int  // number of computers in the list
	Pending   bool // the first read is running, and has not exceeded FirstReadTimeout
	// Revision changes when a read changes the result of Has for a name that was passed to it. The
	// caller then checks all open alerts again. Other changes of the list need no such check, and
	// large sites have many of them.
	Revision uint64
	// Fault is why there is no list, or only an outdated one.
	Fault error
}

// Renew starts a new read of the group's list if one is due, and returns the list's state. It
// ignores a list that was never needed, and does not block.
func (c *Lists) Renew(group string) State {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.lists[group]
	if l == nil {
		return State{}
	}
	l.usedAt = time.Now()
	c.readIfDue(group, l)
	s := State{Computers: len(l.names), Pending: l.isFirstReadPending(), Revision: l.revision}
	switch {
	case l.hasNoResult():
		s.Fault = errors.New("SCOM has not answered yet")
	case l.names == nil:
		s.Fault = l.err
	case l.err != nil && time.Since(l.readAt) > maxListAge:
		s.Fault = fmt.Errorf("the list in use is from %s: %w", human.UTC(l.readAt), l.err)
	}
	return s
}

// readIfDue starts a read in the background if one is due. The caller holds c.mu.
func (c *Lists) readIfDue(group string, l *list) {
	if c.closed || l.reading || time.Now().Before(l.nextReadAt) {
		return
	}
	l.reading = true
	wasEmpty := l.names != nil && len(l.names) == 0
	c.startRead(func(ctx context.Context) {
		names, err := c.read(ctx, group)
		// An empty result may also mean that the query does not work. Trust it only if the list of
		// all computers can be read.
		if err == nil && len(names) == 0 && !wasEmpty {
			_, err = c.read(ctx, AllComputers)
		}
		if ctx.Err() != nil {
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.storeResult(group, l, names, err)
	})
}

// read queries SCOM for a group's computers, and returns their names in lower case.
func (c *Lists) read(ctx context.Context, group string) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	all, err := c.source.Computers(ctx, group)
	if err != nil {
		return nil, err
	}
	names := make(map[string]bool, len(all))
	for _, name := range all {
		names[strings.ToLower(strings.TrimSpace(name))] = true
	}
	return names, nil
}

// storeResult stores the result of a read, schedules the next read, and drops unused lists. The
// caller holds c.mu.
func (c *Lists) storeResult(group string, l *list, names map[string]bool, err error) {
	if l.hasNoResult() {
		close(l.firstReadDone)
	}
	if err != nil && l.err == nil {
		c.log.Warn("the list of computers cannot be read", "group", group, "error", err)
	}
	l.reading = false
	l.err = err
	if err != nil {
		l.backoff = min(max(2*l.backoff, minBackoff), maxBackoff)
		l.nextReadAt = time.Now().Add(l.backoff)
		return
	}

	c.log.Debug("read the list of computers", "group", group, "computers", len(names))
	if l.changesQueriedNames(names) {
		l.revision++
	}
	l.names = names
	l.readAt = time.Now()
	l.nextReadAt = l.readAt.Add(renewInterval)
	l.backoff = 0

	maps.DeleteFunc(c.lists, func(group string, other *list) bool {
		return group != AllComputers && time.Since(other.usedAt) > unusedListTTL
	})
}

// changesQueriedNames reports whether the new list adds or removes a name that was passed to Has.
func (l *list) changesQueriedNames(names map[string]bool) bool {
	if len(l.queried) >= maxQueriedNames {
		return !maps.Equal(l.names, names)
	}
	for name := range l.queried {
		if l.names[name] != names[name] {
			return true
		}
	}
	return false
}

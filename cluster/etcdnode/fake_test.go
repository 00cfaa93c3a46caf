package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"scomconnector/cluster"
	"scomconnector/poller/kit/retry"
)

// fake is an etcd in memory, with what goes wrong with one. Its clients are cut off one by one.
type fake struct {
	mu       sync.Mutex
	keys     map[string]keyValue
	log      []watchEvent // all changes, oldest first
	revision int64
	compact  int64                         // changes up to it are not kept
	past     map[int64]map[string]keyValue // all keys, as they were at revisions that somebody reads in pages
	leases   map[int64]*fakeLease
	next     int64
	changed  chan struct{} // closed and replaced at each change of anything
	down     bool          // no majority: calls hang
	cut      map[string]bool
	lose     int  // so many next writes are carried out, and their answer is lost
	deafen   bool // who waits for such an answer is cut off
	late     int  // so many next writes are carried out after lateBy, also where nobody waits for them any more
	lateBy   time.Duration
	blind    map[string]bool // whose watches tell nothing for now, as those of a member that is behind
	txns     int
	slow     time.Duration // each call takes so long
	refuse   error         // what each call is answered
	refused  int           // how many were
	locked   error         // what each write is answered
}

type fakeLease struct {
	ttl   time.Duration
	until time.Time
	timer *time.Timer
}

func newFake() *fake {
	return &fake{keys: map[string]keyValue{}, revision: 1, leases: map[int64]*fakeLease{}, next: 100, changed: make(chan struct{}), cut: map[string]bool{}, blind: map[string]bool{}, past: map[int64]map[string]keyValue{}}
}

func (f *fake) client(node string) *fakeClient { return &fakeClient{f, node} }

// change changes something under the lock, and wakes those who wait.
func (f *fake) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
	close(f.changed)
	f.changed = make(chan struct{})
}

func (f *fake) setCut(node string, on bool) { f.change(func() { f.cut[node] = on }) }

// setDown takes the majority away, or gives it back: then all leases have their whole time again.
func (f *fake) setDown(on bool) {
	f.change(func() {
		f.down = on
		for _, l := range f.leases {
			l.until = time.Now().Add(l.ttl)
			l.timer.Reset(l.ttl)
		}
	})
}

// wipe is a new data folder: it is empty, and revisions start again.
func (f *fake) wipe() {
	f.change(func() {
		f.keys, f.log, f.revision, f.compact, f.past = map[string]keyValue{}, nil, 1, 0, map[int64]map[string]keyValue{}
		for _, l := range f.leases {
			l.timer.Stop()
		}
		f.leases = map[int64]*fakeLease{}
	})
}

// backup is what a later restore puts back: leases are part of it, and each has its whole time again.
func (f *fake) backup() func() {
	f.mu.Lock()
	defer f.mu.Unlock()
	keys, log, rev, compacted := maps.Clone(f.keys), slices.Clone(f.log), f.revision, f.compact
	leases := map[int64]time.Duration{}
	for id, l := range f.leases {
		leases[id] = l.ttl
	}
	return func() {
		f.wipe()
		f.change(func() {
			f.keys, f.log, f.revision, f.compact = maps.Clone(keys), slices.Clone(log), rev, compacted
			for id, ttl := range leases {
				f.leases[id] = &fakeLease{ttl: ttl, until: time.Now().Add(ttl), timer: time.AfterFunc(ttl, func() { f.expire(id, false) })}
			}
		})
	}
}

// count is how many transactions there were.
func (f *fake) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.txns
}

// drop drops the history.
func (f *fake) drop() {
	f.change(func() { f.compact, f.log, f.past = f.revision, nil, map[int64]map[string]keyValue{} })
}

// bump is what a restore with --bump-revision and --mark-compacted adds. Both come at once: a watch that ran in between would not end.
func (f *fake) bump() {
	f.change(func() {
		f.revision += 1_000_000_000
		f.compact, f.log, f.past = f.revision, nil, map[int64]map[string]keyValue{}
	})
}

// hand changes keys as etcdctl does.
func (f *fake) hand(ops ...txnOp) {
	f.change(func() { f.apply(ops) })
}

func (f *fake) revokeLeaders() {
	f.mu.Lock()
	lease := f.keys[keyLeader].Lease
	f.mu.Unlock()
	f.expire(lease, true)
}

func (f *fake) expire(id int64, force bool) {
	f.change(func() {
		l := f.leases[id]
		if l == nil {
			return
		}
		if left := time.Until(l.until); (left > 0 || f.down) && !force {
			l.timer.Reset(max(left, pollInterval))
			return
		}
		l.timer.Stop()
		delete(f.leases, id)
		for _, k := range slices.Sorted(maps.Keys(f.keys)) {
			if f.keys[k].Lease == id {
				f.apply([]txnOp{remove(k)})
			}
		}
	})
}

// apply carries ops out as one revision, if they change anything. f.mu is held.
func (f *fake) apply(ops []txnOp) {
	rev, before := f.revision+1, len(f.log)
	del := func(key string) {
		if _, ok := f.keys[key]; ok {
			delete(f.keys, key)
			f.log = append(f.log, watchEvent{keyValue: keyValue{Key: key, Mod: rev}, Deleted: true})
		}
	}
	for _, o := range ops {
		switch o.kind {
		case opPut:
			kv := keyValue{Key: o.key, Value: slices.Clone(o.value), Create: rev, Mod: rev, Lease: o.lease}
			if old, ok := f.keys[o.key]; ok {
				kv.Create = old.Create
			}
			f.keys[o.key] = kv
			f.log = append(f.log, watchEvent{keyValue: kv})
		case opDelete:
			del(o.key)
		case opDeletePrefix, opDeleteRange:
			for _, k := range slices.Sorted(maps.Keys(f.keys)) {
				if o.takes(k) {
					del(k)
				}
			}
		}
	}
	if len(f.log) > before {
		f.revision = rev
	}
}

type fakeClient struct {
	*fake
	node string
}

var errNoAnswer = errors.New("no answer")

// await returns with the lock held once the client can be answered.
func (c *fakeClient) await(ctx context.Context) error {
	c.mu.Lock()
	slow := c.slow
	c.mu.Unlock()
	if slow > 0 && !retry.Sleep(ctx, slow) {
		return ctx.Err()
	}
	for {
		c.mu.Lock()
		if !c.down && !c.cut[c.node] {
			if c.refuse == nil {
				return nil
			}
			defer c.mu.Unlock()
			c.refused++
			return c.refuse
		}
		changed := c.changed
		c.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (c *fakeClient) Txn(ctx context.Context, when []txnCondition, then, orElse []txnOp) (txnResult, error) {
	if err := c.await(ctx); err != nil {
		return txnResult{}, err
	}
	if c.late == 0 || len(then) == 0 || then[0].kind == opGet {
		defer c.mu.Unlock()
		return c.txn(when, then, orElse)
	}
	c.late--
	by := c.lateBy
	c.mu.Unlock()
	type answer struct {
		out txnResult
		err error
	}
	done := make(chan answer, 1)
	time.AfterFunc(by, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		out, err := c.txn(when, then, orElse)
		done <- answer{out, err}
	})
	select {
	case a := <-done:
		return a.out, a.err
	case <-ctx.Done():
		return txnResult{}, ctx.Err()
	}
}

// txn carries a transaction out. f.mu is held.
func (c *fakeClient) txn(when []txnCondition, then, orElse []txnOp) (txnResult, error) {
	ok := true
	for _, w := range when {
		kv := c.keys[w.key]
		ok = ok && w.want == map[condKind]int64{condCreated: kv.Create, condModified: kv.Mod, condLease: kv.Lease}[w.kind]
	}
	ops := then
	if !ok {
		ops = orElse
	}
	if err := c.refuses(then); err != nil { // both branches are looked at before either is taken
		return txnResult{}, err
	}
	if err := c.refuses(orElse); err != nil {
		return txnResult{}, err
	}
	for _, o := range ops {
		if o.kind == opPut && o.lease != 0 && c.leases[o.lease] == nil {
			return txnResult{}, errNoLease
		}
	}
	c.txns++
	before := c.revision
	c.apply(ops)
	out := txnResult{OK: ok, Revision: c.revision}
	for _, o := range ops {
		if o.kind == opGet {
			if kv, known := c.keys[o.key]; known {
				out.Found = append(out.Found, &kv)
			} else {
				out.Found = append(out.Found, nil)
			}
		}
	}
	if c.revision > before {
		close(c.changed)
		c.changed = make(chan struct{})
		if c.lose > 0 {
			c.lose--
			c.cut[c.node] = c.cut[c.node] || c.deafen
			return txnResult{}, errNoAnswer
		}
	}
	return out, nil
}

// refuses says why a transaction with this branch is not carried out. f.mu is held.
func (c *fake) refuses(ops []txnOp) error {
	if len(ops) > 128 {
		return rpctypes.ErrTooManyOps
	}
	size := 0
	var gone []txnOp
	for _, o := range ops {
		if size += len(o.key) + len(o.value); o.kind != opPut && o.kind != opGet {
			gone = append(gone, o)
		}
	}
	if size > 1536<<10 {
		return rpctypes.ErrRequestTooLarge
	}
	written := map[string]bool{}
	for _, o := range ops {
		if o.kind != opPut {
			continue
		}
		if c.locked != nil {
			return c.locked
		}
		if written[o.key] || slices.ContainsFunc(gone, func(g txnOp) bool { return g.takes(o.key) }) {
			return fmt.Errorf("%w: %s", rpctypes.ErrDuplicateKey, o.key)
		}
		written[o.key] = true
	}
	return nil
}

// takes reports whether the operation deletes the key.
func (o txnOp) takes(key string) bool {
	switch o.kind {
	case opDelete:
		return key == o.key
	case opDeletePrefix:
		return strings.HasPrefix(key, o.key)
	case opDeleteRange:
		return key >= o.key && key < o.rangeEnd
	}
	return false
}

func (c *fakeClient) Page(ctx context.Context, prefix, after string, limit int, revision int64) (page, error) {
	if err := c.await(ctx); err != nil {
		return page{}, err
	}
	defer c.mu.Unlock()
	at, all := c.revision, c.keys
	if revision != 0 && revision < c.revision {
		if at, all = revision, c.past[revision]; all == nil {
			return page{}, errCompacted
		}
	}
	p := page{Revision: at}
	for _, k := range slices.Sorted(maps.Keys(all)) {
		if !strings.HasPrefix(k, prefix) || after != "" && k <= after {
			continue
		}
		if len(p.Items) == limit {
			p.More = true
			if c.past[at] == nil {
				c.past[at] = maps.Clone(all)
			}
			break
		}
		p.Items = append(p.Items, all[k])
	}
	return p, nil
}

func (c *fakeClient) Watch(ctx context.Context, prefix string, from int64) <-chan watchResponse {
	out := make(chan watchResponse)
	go func() {
		defer close(out)
		for {
			if c.await(ctx) != nil {
				return
			}
			var n watchResponse
			if from <= c.compact {
				n.Err = errCompacted
			}
			if !c.blind[c.node] {
				for _, e := range c.log {
					if e.Mod >= from && strings.HasPrefix(e.Key, prefix) {
						n.Events = append(n.Events, e)
					}
				}
				from = max(from, c.revision+1)
			}
			changed := c.changed
			c.mu.Unlock()
			if len(n.Events) > 0 || n.Err != nil {
				select {
				case out <- n:
				case <-ctx.Done():
					return
				}
			}
			if n.Err != nil {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}

func (c *fakeClient) Endpoints() []cluster.EtcdEndpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := cluster.EtcdEndpoint{URL: "http://fake"}
	if errors.Is(c.locked, rpctypes.ErrNoSpace) {
		e.Alarm = "memberID:1 alarm:NOSPACE"
	}
	if c.down || c.cut[c.node] {
		e.Fault = "it does not answer"
	}
	return []cluster.EtcdEndpoint{e}
}

func (c *fakeClient) Close() error { return nil }

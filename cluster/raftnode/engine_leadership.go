package raftnode

import (
	"context"
	"sync"

	"scomconnector/poller/kit/retry"
)

// leadership mirrors Raft's leadership notifications as a context. Raft blocks until a notification
// is read, so the reader must never call Raft. It only updates this value.
type leadership struct {
	mu      sync.Mutex      // guards all but changed
	ctx     context.Context // nil unless this node is Raft's leader
	cancel  context.CancelFunc
	inst    *instance
	changed chan struct{} // signals each notification; has one slot
}

// watch is the only reader of an instance's notifications. It returns when the instance has
// stopped.
func (l *leadership) watch(inst *instance) {
	defer close(inst.watcherDone)
	for {
		select {
		case leads := <-inst.notify:
			l.set(inst, leads)
		case <-inst.done:
			l.stop()
			return
		}
	}
}

// set ends the previous leadership, also if leadership was lost and regained in between. If leads
// is true, it begins a new one.
func (l *leadership) set(inst *instance, leads bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopLocked()
	if leads {
		l.ctx, l.cancel = context.WithCancel(context.Background())
		l.inst = inst
	}
	retry.Wake(l.changed)
}

func (l *leadership) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopLocked()
}

func (l *leadership) stopLocked() {
	if l.ctx == nil {
		return
	}
	l.cancel()
	l.ctx = nil
	l.cancel = nil
	l.inst = nil
}

// current returns the context of the current leadership and its instance, or nil for both.
func (l *leadership) current() (context.Context, *instance) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ctx, l.inst
}

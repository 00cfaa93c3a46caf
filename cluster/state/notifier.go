package state

import "sync"

// notifier signals a change to any number of waiters. It is safe for concurrent use, and the zero
// value is ready.
type notifier struct {
	mu   sync.Mutex
	next chan struct{} // closed at the next change; nil while there is no waiter
}

func (n *notifier) notify() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next != nil {
		close(n.next)
		n.next = nil
	}
}

// changed returns a channel that the next call of notify closes.
func (n *notifier) changed() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next == nil {
		n.next = make(chan struct{})
	}
	return n.next
}

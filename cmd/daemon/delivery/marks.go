package delivery

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/scom"
)

// storeMarkTime bounds the wait for the cluster. A mark that is not stored in time stays in memory.
const storeMarkTime = 2 * time.Second

// markBook is the node's auth.MarkBook. A mark is in memory first, and goes into the replicated state once all members can read it.
type markBook struct {
	logons    *logonBook
	oldFormat func() bool // see Runner.KeepOldFormat

	mu  sync.Mutex                    // guards own
	own map[string]state.PasswordMark // this node's last change, by account in lower case
}

func newMarkBook(logons *logonBook, oldFormat func() bool) *markBook {
	return &markBook{logons: logons, oldFormat: oldFormat, own: map[string]state.PasswordMark{}}
}

// newest is this node's mark of the account, or the stored one if that is newer. b.mu is held.
func (b *markBook) newest(account string) (m state.PasswordMark, ok bool) {
	stored, ok := b.logons.state.PasswordMark(account)
	if own, has := b.own[strings.ToLower(account)]; has && own.At.After(stored.At) {
		return own, true
	}
	return stored, ok
}

// Mark implements auth.MarkBook.
func (b *markBook) Mark(account string, password scom.Secret) (scom.Mark, bool) {
	b.mu.Lock()
	m, ok := b.newest(human.Truncate(account, state.MaxName))
	b.mu.Unlock()
	if !ok || m.Secret != b.logons.print(password) {
		return scom.Mark{}, false
	}
	return scom.Mark{WorkedAt: m.WorkedAt, FailingSince: m.FailingSince}, true
}

// SetMark implements auth.MarkBook.
func (b *markBook) SetMark(ctx context.Context, account string, password scom.Secret, mark scom.Mark) {
	m := state.PasswordMark{
		Account: human.Truncate(account, state.MaxName), Secret: b.logons.print(password),
		At: time.Now().UTC(), WorkedAt: mark.WorkedAt.UTC(), FailingSince: mark.FailingSince.UTC(),
	}
	b.mu.Lock()
	if before, _ := b.newest(m.Account); !m.At.After(before.At) { // another node's clock is ahead
		m.At = before.At.Add(time.Millisecond)
	}
	b.own[strings.ToLower(m.Account)] = m
	b.mu.Unlock()
	b.store(ctx)
}

// store proposes the marks that the state lacks. The leader calls it again every few seconds, so an error needs no handling.
func (b *markBook) store(ctx context.Context) {
	if b.oldFormat() {
		return
	}
	b.mu.Lock()
	own := slices.Collect(maps.Values(b.own))
	b.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, storeMarkTime)
	defer cancel()
	for _, m := range own {
		if stored, _ := b.logons.state.PasswordMark(m.Account); m.At.After(stored.At) {
			_, _ = b.logons.cluster.Propose(ctx, m)
		}
	}
}

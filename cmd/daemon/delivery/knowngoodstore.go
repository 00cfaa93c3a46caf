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

// passwordMarkCommitTimeout limits the wait for the cluster to commit password marks (see
// knownGoodStore). A mark that is not committed in time stays in memory.
const passwordMarkCommitTimeout = 2 * time.Second

// knownGoodStore remembers which password of each account worked last, and when. Such an entry is
// called a password mark. A mark is kept in memory first, because a commit can fail. The store
// implements auth.KnownGoodStore, and is safe for concurrent use.
type knownGoodStore struct {
	logons *logonStore

	mu    sync.Mutex                    // guards local
	local map[string]state.PasswordMark // this node's latest password marks, by account in lower case
}

func newKnownGoodStore(logons *logonStore) *knownGoodStore {
	return &knownGoodStore{logons: logons, local: map[string]state.PasswordMark{}}
}

// newest returns this node's password mark for the account, or the replicated mark if that is newer.
// The caller must hold s.mu.
func (s *knownGoodStore) newest(account string) (m state.PasswordMark, ok bool) {
	stored, ok := s.logons.state.PasswordMark(account)
	if local, has := s.local[strings.ToLower(account)]; has && local.At.After(stored.At) {
		return local, true
	}
	return stored, ok
}

// KnownGood returns when the password worked, if it is the account's last working password.
func (s *knownGoodStore) KnownGood(account string, password scom.Secret) (scom.KnownGood, bool) {
	s.mu.Lock()
	m, ok := s.newest(human.Truncate(account, state.MaxNameBytes))
	s.mu.Unlock()
	if !ok || m.SecretHash != s.logons.fingerprint(password) {
		return scom.KnownGood{}, false
	}
	return scom.KnownGood{WorkedAt: m.WorkedAt, FailingSince: m.FailingSince}, true
}

// SetKnownGood stores the password's hash as the account's last working password.
func (s *knownGoodStore) SetKnownGood(ctx context.Context, account string, password scom.Secret, mark scom.KnownGood) {
	m := state.PasswordMark{
		Account:      human.Truncate(account, state.MaxNameBytes),
		SecretHash:   s.logons.fingerprint(password),
		At:           time.Now().UTC(),
		WorkedAt:     mark.WorkedAt.UTC(),
		FailingSince: mark.FailingSince.UTC(),
	}
	s.mu.Lock()
	if before, _ := s.newest(m.Account); !m.At.After(before.At) { // another node's clock is ahead
		m.At = before.At.Add(time.Millisecond)
	}
	s.local[strings.ToLower(m.Account)] = m
	s.mu.Unlock()
	s.commitPending(ctx)
}

// commitPending proposes the password marks that the replicated state does not have yet. It ignores
// errors, because the leader calls it again every few seconds.
func (s *knownGoodStore) commitPending(ctx context.Context) {
	s.mu.Lock()
	local := slices.Collect(maps.Values(s.local))
	s.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, passwordMarkCommitTimeout)
	defer cancel()
	for _, m := range local {
		if stored, _ := s.logons.state.PasswordMark(m.Account); m.At.After(stored.At) {
			_, _ = s.logons.cluster.Propose(ctx, m)
		}
	}
}

package delivery

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/scom"
)

// logonStore implements lockout.Store with the replicated state. It is safe for concurrent use.
type logonStore struct {
	cluster cluster.Coordinator
	state   *state.State
	node    string
	log     hclog.Logger

	mu           sync.Mutex                // guards fingerprints
	fingerprints map[lockout.Secret]uint16 // cached results of the method fingerprint
}

// fingerprint returns the short hash that the replicated state stores in place of a secret. It is
// enough to detect that the secret has changed. It is slow to compute and has only 16 bits, so that
// a copy of the state does not help to guess a password.
func (s *logonStore) fingerprint(secret lockout.Secret) uint16 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p, ok := s.fingerprints[secret]; ok {
		return p
	}

	const rounds = 20_000
	key, err := pbkdf2.Key(sha256.New, string(secret[:]), []byte("scomconnector log-on "+s.state.ClusterID()), rounds, 2)
	if err != nil {
		panic(err) // only possible for key lengths that are not used here
	}
	if len(s.fingerprints) >= 1000 { // rare, because secrets seldom change
		clear(s.fingerprints)
	}
	s.fingerprints[secret] = binary.BigEndian.Uint16(key)
	return s.fingerprints[secret]
}

// Load returns the account's stored rejection, or the zero value.
func (s *logonStore) Load(a lockout.Account) lockout.Rejection {
	block, _ := s.state.LogonBlock(human.Truncate(a.User, state.MaxNameBytes), s.fingerprint(a.Secret))
	return lockout.Rejection{
		Count:       int(block.Rejections),
		At:          block.At,
		PausedUntil: block.Until,
		Server:      block.Console,
		Reason:      block.Reason,
	}
}

// Save commits one more rejection of the account.
func (s *logonStore) Save(ctx context.Context, a lockout.Account, r lockout.Rejection) {
	s.commit(ctx, a, state.NoteLogon{
		Event:   state.LogonRejected,
		At:      r.At,
		Until:   r.PausedUntil,
		Reason:  r.Reason,
		Console: human.Truncate(r.Server, state.MaxNameBytes),
	})
}

// Delete removes the account's stored rejection.
func (s *logonStore) Delete(ctx context.Context, a lockout.Account) {
	s.commit(ctx, a, state.NoteLogon{Event: state.LogonAccepted, At: time.Now().UTC()})
}

func (s *logonStore) commit(ctx context.Context, a lockout.Account, op state.NoteLogon) {
	op.Account = human.Truncate(a.User, state.MaxNameBytes)
	op.SecretHash = s.fingerprint(a.Secret)
	op.Node = s.node
	if res, err := s.cluster.Propose(ctx, op); err != nil || res.Err != nil {
		s.log.Debug("the result of a logon was not recorded", "error", cmp.Or(err, res.Err))
	}
}

// Fingerprint returns a hash that is long enough to see that two secrets differ, and too short to
// guess a secret.
func (r *Runner) Fingerprint(secret lockout.Secret) uint16 { return r.logons.fingerprint(secret) }

// rejectedAccounts returns the accounts of the settings in use whose logon SCOM rejects. Only the
// leader's result is current.
func (r *Runner) rejectedAccounts() []scom.RejectedAccount {
	if clients := r.currentClientSet(); clients != nil {
		return clients.scom.RejectedAccounts()
	}
	return nil
}

// PasswordWorks reports whether the leader's password counts as working: SCOM has accepted it, and
// has not rejected it since. A working password blocks a handover to a standby whose password
// differs. For the console (SCOM server) in use, a new password also counts as working until its
// first logon has failed, so that this block also holds in the seconds after a change.
func (r *Runner) PasswordWorks(s settings.LocalSecret) bool {
	clients := r.currentClientSet()
	if clients == nil {
		return false
	}
	password, _ := s.Value.Resolve() // the secret has been read before
	tried := slices.ContainsFunc(clients.scomConfig.Consoles, func(console scom.Console) bool {
		return console.Name == s.Server && console.Password == password
	})
	return slices.ContainsFunc(clients.scom.Status(), func(console scom.ConsoleStatus) bool {
		if console.Name != s.Server || !tried {
			return console.Name == s.Server && console.InUse
		}
		hasWorked := !console.LastOK.IsZero()
		isInUseAndNotFailing := console.InUse && console.State != scom.StateFailing
		return !console.Rejected && (hasWorked || isInUseAndNotFailing)
	})
}

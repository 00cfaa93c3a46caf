package delivery

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/scom"
)

// logonStore implements scom.LogonStore. It keeps rejected logons in the replicated state, so that
// neither a restart nor a new leader retries a password that was just rejected. It is safe for
// concurrent use.
type logonStore struct {
	cluster cluster.Coordinator
	state   *state.State
	node    string
	log     hclog.Logger

	mu           sync.Mutex             // guards the fields below
	fingerprints map[scom.Secret]uint16 // cached results of the method fingerprint
	// unconfirmed is the last announcement of a logon (see Begin) whose proposal returned an error.
	// That logon was never made, but the cluster may still have committed the announcement later.
	unconfirmed state.NoteLogon
}

// fingerprint returns the short hash that the replicated state stores in place of a secret. It is
// enough to detect that the secret has changed. It is slow to compute and has only 16 bits, so that
// a copy of the state does not help to guess a password.
func (s *logonStore) fingerprint(secret scom.Secret) uint16 {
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

// Rejection returns the stored rejection of the account with this secret, or the zero value. A pause
// that was caused only by logons without a result counts as one inconclusive rejection.
func (s *logonStore) Rejection(account string, secret scom.Secret) scom.Rejection {
	block, ok := s.state.LogonBlock(human.Truncate(account, state.MaxNameBytes), s.fingerprint(secret))
	if !ok {
		return scom.Rejection{}
	}
	r := scom.Rejection{
		At:      block.At,
		Until:   block.Until,
		Count:   int(block.Rejections),
		Reason:  block.Reason,
		Console: block.Console,
	}
	r.Inconclusive = strings.HasPrefix(block.Reason, scom.ReasonInconclusive)
	if block.Rejections == 0 && block.Until.After(time.Now()) {
		r.Count = 1
		r.Reason = scom.ReasonInconclusive
		r.Inconclusive = true
	}
	return r
}

// Begin announces to the cluster that a logon is about to be made, unless logons with this secret
// are paused. It returns the secret's earlier rejection, if any.
func (s *logonStore) Begin(
	ctx context.Context, account string, secret scom.Secret, now time.Time, pause time.Duration,
) (scom.Rejection, error) {
	if s.popUnconfirmed(account, secret) {
		if err := s.commit(ctx, state.NoteLogon{
			Account:    account,
			SecretHash: s.fingerprint(secret),
			Event:      state.LogonUnchecked,
			At:         now.UTC(),
		}); err != nil {
			return scom.Rejection{}, err
		}
	}

	before := s.Rejection(account, secret)
	if before.Until.After(now) {
		return before, nil
	}

	begun := state.NoteLogon{
		Account:    account,
		SecretHash: s.fingerprint(secret),
		Event:      state.LogonBegun,
		At:         now.UTC(),
		Until:      now.Add(pause).UTC(),
	}
	err := s.commit(ctx, begun)
	switch {
	case errors.Is(err, state.ErrStale):
		// The cluster has a newer entry for this secret. If that entry has not reached this node
		// yet, the returned error makes the caller retry.
		return s.Rejection(account, secret), err
	case err != nil:
		s.mu.Lock()
		s.unconfirmed = begun
		s.mu.Unlock()
	}
	return before, err
}

// popUnconfirmed reports whether the announcement in s.unconfirmed was committed after all, and if
// so clears the field. Begin then withdraws the announcement, because its logon was never made. Two
// announced logons without a result pause the account, so two short terms, as in a rolling restart,
// would otherwise cause a pause.
func (s *logonStore) popUnconfirmed(account string, secret scom.Secret) bool {
	block, known := s.state.LogonBlock(human.Truncate(account, state.MaxNameBytes), s.fingerprint(secret))
	s.mu.Lock()
	defer s.mu.Unlock()
	isSameLogon := block.At.Equal(s.unconfirmed.At) || block.Until.Equal(s.unconfirmed.Until)
	if !known || s.unconfirmed.Event != state.LogonBegun || !isSameLogon {
		return false
	}
	s.unconfirmed = state.NoteLogon{}
	return true
}

// Reject commits that SCOM has rejected the secret.
func (s *logonStore) Reject(ctx context.Context, account string, secret scom.Secret, r scom.Rejection) error {
	return s.commit(ctx, state.NoteLogon{
		Account:    account,
		SecretHash: s.fingerprint(secret),
		Event:      state.LogonRejected,
		At:         r.At.UTC(),
		Until:      r.Until.UTC(),
		Reason:     r.Reason,
		Console:    human.Truncate(r.Console, state.MaxNameBytes),
	})
}

// Accept removes the secret's stored rejection, and any announcement by Begin, after a successful
// logon.
func (s *logonStore) Accept(ctx context.Context, account string, secret scom.Secret) {
	if _, rejected := s.state.LogonBlock(human.Truncate(account, state.MaxNameBytes), s.fingerprint(secret)); !rejected {
		return
	}
	err := s.commit(ctx, state.NoteLogon{
		Account:    account,
		SecretHash: s.fingerprint(secret),
		Event:      state.LogonAccepted,
		At:         time.Now().UTC(),
	})
	if err != nil { // harmless: at worst the next leader makes one more check
		s.log.Debug("a successful logon was not recorded", "error", err)
	}
}

// Unchecked undoes Begin for a logon in which SCOM did not check the secret.
func (s *logonStore) Unchecked(ctx context.Context, account string, secret scom.Secret) {
	err := s.commit(ctx, state.NoteLogon{
		Account:    account,
		SecretHash: s.fingerprint(secret),
		Event:      state.LogonUnchecked,
		At:         time.Now().UTC(),
	})
	if err != nil { // at worst this causes a needless pause
		s.log.Debug("a logon without a result was not recorded", "error", err)
	}
}

func (s *logonStore) commit(ctx context.Context, op state.NoteLogon) error {
	op.Account = human.Truncate(op.Account, state.MaxNameBytes)
	op.Node = s.node
	res, err := s.cluster.Propose(ctx, op)
	if err != nil {
		return err
	}
	return res.Err
}

// Fingerprint returns a hash that is long enough to see that two secrets differ, and too short to
// guess a secret.
func (r *Runner) Fingerprint(secret scom.Secret) uint16 { return r.logons.fingerprint(secret) }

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
		rejected := console.NextLogOnNumber > 1
		hasWorked := !console.LastOK.IsZero()
		isInUseAndNotFailing := console.InUse && console.State != scom.StateFailing
		return !rejected && (hasWorked || isInUseAndNotFailing)
	})
}

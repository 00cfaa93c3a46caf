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

// logonBook is the node's scom.LogonBook. It keeps refused log-ons in the replicated state, so that neither a restart nor
// another leader tries again what was refused a minute ago.
type logonBook struct {
	cluster cluster.Coordinator
	state   *state.State
	node    string
	log     hclog.Logger

	mu     sync.Mutex // guards what follows
	prints map[scom.Secret]uint16
	alone  bool // a member of an older version cannot be told
	// unconfirmed is the last LogonBegun that failed. No log-on followed, but it may have been committed later.
	unconfirmed state.NoteLogon
}

// print is what the state keeps of a secret: enough to see that it has changed. It is slow to make and has 16 bits, so that a
// copy of the state does not help to guess a password.
func (b *logonBook) print(s scom.Secret) uint16 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p, ok := b.prints[s]; ok {
		return p
	}
	const rounds = 20_000
	key, err := pbkdf2.Key(sha256.New, string(s[:]), []byte("scomconnector log-on "+b.state.ClusterID()), rounds, 2)
	if err != nil {
		panic(err) // only for lengths that we do not ask for
	}
	if len(b.prints) >= 1000 { // secrets change seldom
		clear(b.prints)
	}
	b.prints[s] = binary.BigEndian.Uint16(key)
	return b.prints[s]
}

func (b *logonBook) Refusal(account string, s scom.Secret) scom.Refused {
	l, ok := b.state.Logon(human.Truncate(account, state.MaxName), b.print(s))
	if !ok {
		return scom.Refused{}
	}
	r := scom.Refused{At: l.At, Until: l.Until, Number: int(l.Refused), Reason: l.Reason, Console: l.Console}
	r.NoVerdict = strings.HasPrefix(l.Reason, scom.NoVerdict)
	if l.Refused == 0 && l.Until.After(time.Now()) {
		r.Number, r.Reason, r.NoVerdict = 1, scom.NoVerdict, true
	}
	return r
}

func (b *logonBook) Begin(ctx context.Context, account string, s scom.Secret, now time.Time, pause time.Duration) (scom.Refused, error) {
	if b.hasUnconfirmed(account, s) {
		if err := b.note(ctx, state.NoteLogon{Account: account, Secret: b.print(s), Event: state.LogonUnjudged, At: now.UTC()}); err != nil {
			return scom.Refused{}, err
		}
	}
	before := b.Refusal(account, s)
	if before.Until.After(now) {
		return before, nil
	}
	begun := state.NoteLogon{Account: account, Secret: b.print(s), Event: state.LogonBegun, At: now.UTC(), Until: now.Add(pause).UTC()}
	err := b.note(ctx, begun)
	switch {
	case errors.Is(err, state.ErrStale):
		return b.Refusal(account, s), err // if it is not seen here yet, the error says to try again
	case errors.Is(err, cluster.ErrOldMember):
		b.mu.Lock()
		told := b.alone
		b.alone = true
		b.mu.Unlock()
		if !told {
			b.log.Warn("failed SCOM logons are not shared with the other nodes until all have been upgraded", "reason", err)
		}
		return before, nil
	case err != nil:
		b.mu.Lock()
		b.unconfirmed = begun
		b.mu.Unlock()
	}
	return before, err
}

// hasUnconfirmed reports, once, that the state counts b.unconfirmed. Otherwise two short terms, as in a rolling restart, would start a pause.
func (b *logonBook) hasUnconfirmed(account string, s scom.Secret) bool {
	l, known := b.state.Logon(human.Truncate(account, state.MaxName), b.print(s))
	b.mu.Lock()
	defer b.mu.Unlock()
	if !known || b.unconfirmed.Event != state.LogonBegun || !l.At.Equal(b.unconfirmed.At) && !l.Until.Equal(b.unconfirmed.Until) {
		return false
	}
	b.unconfirmed = state.NoteLogon{}
	return true
}

func (b *logonBook) Refuse(ctx context.Context, account string, s scom.Secret, r scom.Refused) error {
	return b.note(ctx, state.NoteLogon{
		Account: account, Secret: b.print(s), Event: state.LogonRefused, At: r.At.UTC(), Until: r.Until.UTC(),
		Reason: r.Reason, Console: human.Truncate(r.Console, state.MaxName),
	})
}

func (b *logonBook) Accept(ctx context.Context, account string, s scom.Secret) {
	if _, refused := b.state.Logon(human.Truncate(account, state.MaxName), b.print(s)); !refused {
		return
	}
	err := b.note(ctx, state.NoteLogon{Account: account, Secret: b.print(s), Event: state.LogonAccepted, At: time.Now().UTC()})
	if err != nil { // it costs the next leader nothing but a look
		b.log.Debug("a successful logon was not recorded", "error", err)
	}
}

func (b *logonBook) Unjudged(ctx context.Context, account string, s scom.Secret) {
	err := b.note(ctx, state.NoteLogon{Account: account, Secret: b.print(s), Event: state.LogonUnjudged, At: time.Now().UTC()})
	if err != nil { // it costs a pause at worst
		b.log.Debug("a logon without a result was not recorded", "error", err)
	}
}

func (b *logonBook) note(ctx context.Context, op state.NoteLogon) error {
	op.Account, op.Node = human.Truncate(op.Account, state.MaxName), b.node
	res, err := b.cluster.Propose(ctx, op)
	if err != nil {
		return err
	}
	return res.Err
}

// Fingerprint is enough to see that two secrets differ, and too little to guess one.
func (r *Runner) Fingerprint(s scom.Secret) uint16 { return r.logons.print(s) }

// refusedAccounts are the accounts of the settings in use whose log-on SCOM refuses, as the leader knows.
func (r *Runner) refusedAccounts() []scom.RefusedAccount {
	if f := r.currentFeed(); f != nil {
		return f.scom.RefusedAccounts()
	}
	return nil
}

// PasswordWorks reports whether the leader's password counts as working: SCOM has accepted it and not refused it since. For the server in use
// it also counts until the first try has failed, so that no handover slips through in the seconds after a change.
func (r *Runner) PasswordWorks(s settings.LocalSecret) bool {
	f := r.currentFeed()
	if f == nil {
		return false
	}
	password, _ := s.Value.Resolve() // it was read already
	tried := slices.ContainsFunc(f.asked.Consoles, func(con scom.Console) bool { return con.Name == s.Server && con.Password == password })
	return slices.ContainsFunc(f.scom.Status(), func(con scom.ConsoleStatus) bool {
		if con.Name != s.Server || !tried {
			return con.Name == s.Server && con.InUse
		}
		refused := con.LogOn > 1
		return !refused && (!con.LastOK.IsZero() || con.InUse && con.State != scom.StateFailing)
	})
}

package delivery

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/poller/scom"
)

func bookOf(c *solo) *logonStore {
	return &logonStore{cluster: c, state: c.state, node: "primary", log: hclog.NewNullLogger(), fingerprints: map[scom.Secret]uint16{}}
}

// leaderless is a cluster that commits nothing.
type leaderless struct{ *solo }

func (leaderless) Propose(context.Context, state.Op) (state.Result, error) {
	return state.Result{}, cluster.ErrNoLeader
}

// An operator's request overrides the pause after a rejected logon. The attempt is committed with
// the time at which the pause ends, so that all other nodes still avoid the account.
func TestAnOrderedLogOnIsATryAtTheEndOfThePause(t *testing.T) {
	book := bookOf(newSolo(t))
	now := time.Now()
	pause := now.Add(35 * time.Minute)
	refused := scom.Rejection{At: now, Until: pause, Reason: "HTTP 401", Console: "scom1"}
	if err := book.Reject(t.Context(), `C\svc`, scom.Secret{1}, refused); err != nil {
		t.Fatal(err)
	}
	if refusal, err := book.Begin(t.Context(), `C\svc`, scom.Secret{1}, now.Add(time.Second), 5*time.Minute); err != nil || !refusal.Until.After(now) {
		t.Fatalf("a log-on within the pause: %+v, %v", refusal, err)
	}
	until := book.Rejection(`C\svc`, scom.Secret{1}).Until
	if _, err := book.Begin(t.Context(), `C\svc`, scom.Secret{1}, until, 5*time.Minute); err != nil {
		t.Fatal(err)
	}
	if got := book.Rejection(`C\svc`, scom.Secret{1}); !got.Until.Equal(until) || got.Count != 1 {
		t.Errorf("while it is tried the others see %+v, want the pause until %v as before", got, until)
	}
	refused.At, refused.Until = now.Add(time.Minute), now.Add(36*time.Minute)
	if err := book.Reject(t.Context(), `C\svc`, scom.Secret{1}, refused); err != nil {
		t.Fatal(err)
	}
	if got := book.Rejection(`C\svc`, scom.Secret{1}); got.Count != 2 || got.NextLogOnNumber() != 3 {
		t.Errorf("refused again: %+v, want the second refusal", got)
	}
}

// deposed is a leader whose commands are committed only after its term has ended.
type deposed struct{ *solo }

func (d deposed) Propose(ctx context.Context, op state.Op) (state.Result, error) {
	_, err := d.solo.Propose(ctx, op)
	return state.Result{}, cmp.Or(err, cluster.ErrUnknownOutcome)
}

func TestLogOnsThatTheEndOfATermPreventedStartNoPause(t *testing.T) {
	c := newSolo(t)
	first, second := bookOf(c), bookOf(c)
	for _, book := range []*logonStore{first, second} {
		book.cluster = deposed{c}
		if _, err := book.Begin(t.Context(), "u", scom.Secret{}, time.Now(), time.Hour); err == nil {
			t.Fatal("a logon is permitted without a record")
		}
	}
	second.cluster = c
	for _, paused := range []bool{false, true} { // the logon that was permitted counts
		if got, err := second.Begin(t.Context(), "u", scom.Secret{}, time.Now(), time.Hour); err != nil || got.Inconclusive != paused {
			t.Errorf("got %+v, %v, want a pause: %t", got, err, paused)
		}
	}
}

func TestAMarkStaysInMemoryUntilItIsCommitted(t *testing.T) {
	const account = `C\svc`
	c := newSolo(t)
	logons := bookOf(c)
	logons.cluster = leaderless{c}
	own, other := newKnownGoodStore(logons), newKnownGoodStore(bookOf(c))
	marked := func(b *knownGoodStore) bool {
		_, is := b.KnownGood(account, scom.Secret{1})
		return is
	}

	own.SetKnownGood(t.Context(), account, scom.Secret{1}, scom.KnownGood{WorkedAt: time.Now()})
	if !marked(own) || marked(other) {
		t.Errorf("known here: %t, elsewhere: %t; want it in memory alone", marked(own), marked(other))
	}

	logons.cluster = c
	own.commitPending(t.Context())
	if !marked(other) {
		t.Error("after the commit, another node does not know the mark")
	}

	other.SetKnownGood(t.Context(), account, scom.Secret{2}, scom.KnownGood{WorkedAt: time.Now()})
	own.commitPending(t.Context())
	if marked(own) || marked(other) {
		t.Error("the mark stays with a password that was not accepted last")
	}
}

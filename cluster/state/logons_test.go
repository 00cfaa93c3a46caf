package state

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

const pauseOfTests = 5 * time.Minute

func refusedAt(at time.Time) NoteLogon {
	return NoteLogon{
		Account:    `CONTOSO\svc`,
		SecretHash: 7,
		Event:      LogonRejected,
		At:         at,
		Until:      at.Add(pauseOfTests),
		Reason:     "HTTP 401",
		Console:    "scom1",
		Node:       "primary",
	}
}

func TestLogonsAreBoundedAndForgotten(t *testing.T) {
	s := started(t)
	for i := range maxLogons + 5 {
		op := refusedAt(t0.Add(time.Duration(i) * time.Second))
		op.Account = fmt.Sprint("a", i)
		mustApply(t, s, 1, op)
	}
	if n := len(s.LogonBlocks()); n != maxLogons {
		t.Errorf("%d are kept, want %d", n, maxLogons)
	}
	if _, ok := s.LogonBlock("a4", 7); ok {
		t.Error("the oldest is still there")
	}
	mustApply(t, s, 1, refusedAt(t0.Add(48*time.Hour)))
	if n := len(s.LogonBlocks()); n != 1 {
		t.Errorf("two days later %d are kept, want the new one alone", n)
	}
}

// What a yielding node knows to be refused is refused on the other side, too, and may be told twice.
func TestMergeCarriesRefusals(t *testing.T) {
	yielded, s := started(t), started(t)
	mustApply(t, yielded, 1, refusedAt(t0))
	for range 2 {
		for _, op := range Merge("primary", yielded, t0) {
			mustApply(t, s, 1, op)
		}
	}
	if l, _ := s.LogonBlock(`CONTOSO\svc`, 7); l.Rejections != 1 || !l.Until.Equal(t0.Add(pauseOfTests)) {
		t.Errorf("got %+v", l)
	}
}

func TestLogonsAreChecked(t *testing.T) {
	for _, op := range []NoteLogon{{}, {Account: "a"}, {Account: "a", Event: 5}, {Account: "a", Event: oldLogonBegun}, {Event: LogonRejected}} {
		if _, err := Encode(Command{Token: tok(1), Op: op}); err == nil {
			t.Errorf("%+v is taken", op)
		}
	}
	b, err := Encode(Command{Token: tok(1), Op: refusedAt(t0)})
	if _, err2 := Decode(b[:len(b)-1]); err != nil || err2 == nil || errors.Is(err2, ErrUnknownCommand) {
		t.Errorf("got %v, %v", err, err2)
	}
}

package state

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func send(i int) Send {
	return Send{Pipeline: "p", Request: SendRequest{Alert: testID(i), From: "ann", At: t0}}
}

// An order is there until the alert is sent or parked, also under another leader, and each copy of the state has it.
func TestAnOrderLastsUntilTheAlertIsSent(t *testing.T) {
	s, b := New(), byParts{t, New()}
	do := func(term uint64, op Op) Parts {
		t.Helper()
		parts := mustApply(t, s, term, op)
		b.follow(s, Command{Token: tok(term), Op: op}, parts)
		return parts
	}
	do(1, TermStart{Node: "a", ClusterID: "c", At: t0})
	mustRefuse(t, s, 1, send(1), ErrNotFound) // no pipeline
	do(1, Commit{Pipeline: "p", Start: true, Cursor: ms0})
	news := s.SendRequestsChanged()
	do(1, send(2))
	if !isClosed(news) {
		t.Error("nobody was told")
	}
	if parts := do(1, send(2)); len(parts) > 0 {
		t.Errorf("the same order again changed %v", parts)
	}
	do(1, send(1))
	do(1, send(3))
	do(2, TermStart{Node: "b", At: t0})
	for _, copied := range []*State{restored(t, s), b.s} {
		if got := copied.SendRequests("p"); len(got) != 3 || got[0].From != "ann" || !copied.HasSendRequest("p", testID(1)) {
			t.Errorf("a copy has the orders %v", got)
		}
	}
	other := alert.Version{ID: testID(9), LastModified: ms0}
	do(2, Commit{Pipeline: "p", Sent: asSent(other), Handled: asSent(versionOf(1, ms0, 0))})
	if len(s.SendRequests("p")) != 3 {
		t.Error("an order has ended, and the alert was not sent")
	}
	do(2, Commit{Pipeline: "p", Sent: asSent(versionOf(1, ms0, 0))})
	do(2, Commit{Pipeline: "p", Parked: []Parked{{Key: testID(7), Version: alert.Version{ID: testID(2), LastModified: ms0}, At: t0}}})
	do(2, CancelSend{Pipeline: "p", Alerts: []alert.ID{testID(3), testID(4)}})
	if got := s.SendRequests("p"); len(got) != 0 || !bytes.Equal(snapshotBytes(t, b.s), snapshotBytes(t, s)) {
		t.Errorf("left are %v, and the copy made of parts has %v", got, b.s.SendRequests("p"))
	}
}

func TestLoadingAWholeStateWakesTheWaiters(t *testing.T) {
	source := started(t)
	mustApply(t, source, 1, Commit{Pipeline: "p", Start: true, Cursor: ms0})
	mustApply(t, source, 1, send(1))

	s := New()
	changed, outboxChanged := s.SendRequestsChanged(), s.OutboxChanged()
	requireNoError(t, s.Restore(bytes.NewReader(snapshotBytes(t, source))))
	if !isClosed(changed) || !isClosed(outboxChanged) {
		t.Error("Restore did not wake every waiter")
	}

	s = New()
	changed = s.SendRequestsChanged()
	s.Replace(source)
	if !isClosed(changed) {
		t.Error("Replace woke no waiter")
	}
}

func restored(t *testing.T, s *State) *State {
	t.Helper()
	c := New()
	requireNoError(t, c.Restore(bytes.NewReader(snapshotBytes(t, s))))
	return c
}

func TestOrdersAreBounded(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, Commit{Pipeline: "p", Start: true, Cursor: ms0})
	for i := range maxSendRequests {
		mustApply(t, s, 1, send(i))
	}
	mustRefuse(t, s, 1, send(maxSendRequests), ErrFull)
}

// What was ordered on one side alone is left to people.
func TestMergeTellsOfOrders(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, Commit{Pipeline: "p", Start: true, Cursor: ms0})
	mustApply(t, s, 1, send(1))
	if !slices.ContainsFunc(Merge("a", s, t0), func(op Op) bool {
		n, is := op.(AdoptNote)
		return is && strings.Contains(n.Text, testID(1).String()+" was to be sent to p") && strings.Contains(n.Text, "ordered by ann")
	}) {
		t.Error("no note names the alert")
	}
}

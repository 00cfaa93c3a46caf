package rpc

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
)

// wire is one node's way to the others. A member without Peers never answers.
type wire struct {
	self, leader string
	members      map[string]*Peers
	sent         []string
}

func (w *wire) View() cluster.View { return cluster.View{NodeID: w.self, Leader: w.leader} }

func (w *wire) Request(ctx context.Context, id string, request []byte) ([]byte, error) {
	w.sent = append(w.sent, string(request))
	if p := w.members[id]; p != nil {
		return p.Handle(ctx, w.self, request)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

type greeting struct {
	Text  string `json:"text,omitempty"`
	Count uint64 `json:"count,omitempty"`
}

const greetCall Call[greeting, string] = "greet"

// pair returns the Peers of the node a, which like b answers greetCall.
func pair(leader string) (*Peers, *wire) {
	w := &wire{self: "a", leader: leader, members: map[string]*Peers{}}
	for _, id := range []string{"a", "b"} {
		w.members[id] = New(w, id, "v1")
		greetCall.Serve(w.members[id], func(ctx context.Context, q greeting) (string, error) {
			return fmt.Sprintf("%s got %s %d from %s", id, q.Text, q.Count, Caller(ctx)), nil
		})
	}
	return w.members["a"], w
}

func TestARequestIsOneFlatObject(t *testing.T) {
	p, w := pair("b")
	got, err := greetCall.RequestFromLeader(t.Context(), p, greeting{"hello", 1<<64 - 1})
	if want := "b got hello 18446744073709551615 from a"; got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if want := `{"ask":"greet","count":18446744073709551615,"text":"hello"}`; len(w.sent) != 1 || w.sent[0] != want {
		t.Errorf("sent %q, want %s", w.sent, want)
	}
}

func TestALeaderAnswersItselfWithoutTheNetwork(t *testing.T) {
	p, w := pair("a")
	got, err := greetCall.RequestFromLeader(t.Context(), p, greeting{Text: "hello"})
	if want := "a got hello 0 from a"; got != want || err != nil || len(w.sent) > 0 {
		t.Errorf("got %q, %v after %d requests, want %q after none", got, err, len(w.sent), want)
	}
}

func TestACallThatCannotBeAnsweredFails(t *testing.T) {
	p, w := pair("")
	if _, err := greetCall.RequestFromLeader(t.Context(), p, greeting{}); err == nil || len(w.sent) > 0 {
		t.Errorf("without a leader: got %v after %d requests", err, len(w.sent))
	}
	if _, err := Call[None, string]("newer").Request(t.Context(), p, "b", None{}); err == nil {
		t.Error("an unknown call was answered")
	}
	if _, err := Call[greeting, int]("greet").Request(t.Context(), p, "b", greeting{}); err == nil {
		t.Error("an answer of another type was accepted")
	}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if _, err := greetCall.Request(t.Context(), p, "silent", greeting{}); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != Timeout {
			t.Errorf("a silent member: got %v after %v, want a timeout after %v", err, time.Since(began), Timeout)
		}
	})
}

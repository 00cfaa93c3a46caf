package peer

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/test/pipenet"
)

// line is a member that repeats what it is asked, and the way to it.
type line struct {
	t       *testing.T
	net     *pipenet.Net
	contact *Contact
	process string
	dials   atomic.Int32
}

func onALine(t *testing.T, f func(l *line)) {
	synctest.Test(t, func(t *testing.T) {
		l := &line{t: t, net: pipenet.New(), contact: NewContact(cluster.Member{NodeID: "b"}, hclog.NewNullLogger())}
		l.start("first")
		defer l.net.Crash("b")
		f(l)
	})
}

// start replaces the member's process.
func (l *line) start(process string) {
	l.net.Crash("b")
	l.process = process
	ln, err := l.net.Listen("b:1")
	if err != nil {
		l.t.Fatal(err)
	}
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go ServeCalls(conn, func(r Request) (Response, bool) {
				return Response{Greeting: Greeting{Process: process}, Body: r.Body}, true
			})
		}
	}()
}

// pass lets time pass in which the member is in contact.
func (l *line) pass(d time.Duration) {
	<-time.After(d)
	l.contact.RecordGreeting(Greeting{Process: l.process})
}

func (l *line) call(op, text string) error {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Second)
	defer cancel()
	resp, err := l.contact.Call(ctx, op, func() (net.Conn, error) {
		l.dials.Add(1)
		return l.net.Dialer("a")(ctx, "tcp", "b:1")
	}, func(conn net.Conn) (Response, error) {
		return Exchange[Response](ctx, conn, Request{Op: op, Body: []byte(text)}, CallTimeout(ctx))
	})
	if err == nil && string(resp.Body) != text {
		l.t.Errorf("got %q, want %q", resp.Body, text)
	}
	return err
}

func (l *line) answers(op, text string) {
	if err := l.call(op, text); err != nil {
		l.t.Errorf("%s: %v", text, err)
	}
}

func TestWhenAConnectionIsUsedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		between func(l *line)
		op      string
		dials   int32
	}{
		"a question":                  {func(l *line) { l.pass(2 * time.Second) }, OpRequest, 1},
		"a proposal":                  {func(*line) {}, OpPropose, 2},
		"after a long pause":          {func(l *line) { l.pass(maxConnIdle) }, OpRequest, 2},
		"out of contact":              {func(l *line) { l.contact.RecordFailure(io.EOF) }, OpRequest, 2},
		"another process answers":     {func(l *line) { l.contact.RecordGreeting(Greeting{Process: "second"}) }, OpRequest, 2},
		"a restart that is not known": {func(l *line) { l.start("second") }, OpRequest, 2},
		"after a minute of use": {func(l *line) {
			for range 60 {
				l.answers(OpRequest, "between")
				l.pass(time.Second)
			}
		}, OpRequest, 2},
		"after an answer that came too late": {func(l *line) {
			l.net.CutOneWay("b", "a")
			if l.call(OpRequest, "late") == nil {
				l.t.Error("an answer has crossed a cut link")
			}
			l.net.Heal("a", "b")
		}, OpRequest, 2},
	} {
		t.Run(name, func(t *testing.T) {
			onALine(t, func(l *line) {
				l.pass(0)
				l.answers(OpRequest, "first")
				c.between(l)
				l.answers(c.op, "second")
				if got := l.dials.Load(); got != c.dials {
					l.t.Errorf("got %d connections, want %d", got, c.dials)
				}
			})
		})
	}
}

func TestQuestionsAtTheSameTimeGetTheirOwnAnswers(t *testing.T) {
	onALine(t, func(l *line) {
		l.pass(0)
		var all sync.WaitGroup
		for i := range 8 {
			all.Go(func() {
				for j := range 20 {
					l.answers(OpRequest, fmt.Sprint(i, j))
				}
			})
		}
		all.Wait()
	})
}

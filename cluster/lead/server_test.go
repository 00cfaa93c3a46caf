package lead

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// fake is a backend with one other member, which lacks the newest entries until it was asked how it is.
type fake struct {
	mu     sync.Mutex
	behind bool
	given  []string // leadership was handed to
	calls  int
	silent string // does not answer, which is not known yet
}

func (f *fake) MayLead() bool          { return true }
func (f *fake) Leader() (string, bool) { return "primary", true }
func (f *fake) Stall() error           { return nil }

func (f *fake) CheckSuccessor(string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.behind {
		return ErrBehind
	}
	return nil
}

func (f *fake) HandOver(_ context.Context, to string, _ cluster.Reason) error {
	f.given = append(f.given, to)
	return nil
}

func (f *fake) Call(ctx context.Context, nodeID string, _ peer.Request) (peer.Response, error) {
	if nodeID == f.silent {
		<-ctx.Done()
		return peer.Response{}, ctx.Err()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls++
	f.behind = false
	return peer.Response{}, nil
}

func server(f *fake) (*Server, chan error) {
	fault := make(chan error, 1)
	life := NewLifetime(func(err error) { fault <- err })
	return &Server{
		NodeID: "primary", Members: []cluster.Member{{NodeID: "primary", Role: cluster.Primary}, {NodeID: "secondary", Role: cluster.Secondary}},
		State: state.New(), Log: hclog.NewNullLogger(), Backend: f, Lifetime: life, Fail: life.Fail,
		WaitForTick: func(ctx context.Context) bool { return retry.Sleep(ctx, time.Second) },
	}, fault
}

// The end of the process is the surest end of work that does not end.
func TestWorkThatHangsEndsTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, fault := server(&fake{})
		ctx, over := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, over)
		hangs := make(chan struct{})
		defer close(hangs)
		began := time.Now()
		if s.Serve(t.Context(), Term{Ctx: ctx}, func(context.Context, cluster.Term) error { <-hangs; return nil }) {
			t.Error("the work has returned")
		}
		if err := <-fault; err == nil || time.Since(began) > 2*time.Minute {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// What is known of a member may be half a second old.
func TestAMemberThatIsOnlyBehindIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{behind: true}
		s, _ := server(f)
		if to, why := s.Successor(); to != "" || why != ErrBehind.Error() || f.calls != 0 {
			t.Errorf("by what is known: got %q, %q, after %d calls", to, why, f.calls)
		}
		if to, why := s.AwaitSuccessor(t.Context()); to != "secondary" {
			t.Errorf("got %q, %q", to, why)
		}
	})
}

// Work that ends by itself goes to a node that may be able to do it, and not at once: a fault that every node has would send it in circles.
func TestWorkThatEndsEarlyIsHandedOverAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{}
		s, _ := server(f)
		ctx, over := context.WithTimeout(t.Context(), restartDelay+time.Millisecond)
		defer over()
		began := time.Now()
		s.OnHandover = func(cause cluster.Cause, err error) {
			if cause != cluster.CauseDeliveryFailed || err != nil || time.Since(began) < restartDelay {
				t.Errorf("after %v: %s, %v", time.Since(began), cause, err)
			}
			over()
		}
		s.Serve(t.Context(), Term{Ctx: ctx}, func(context.Context, cluster.Term) error { return errors.New("no") })
		if len(f.given) != 1 || f.given[0] != "secondary" {
			t.Errorf("handed to %q", f.given)
		}
	})
}

// A witness that was elected because the leader was lost knows for a while that the leader was in contact a moment ago.
func TestAWitnessHandsOverToANodeThatAnswers(t *testing.T) {
	for silent, want := range map[string]string{"primary": "secondary", "secondary": "primary", "": "primary"} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := server(&fake{silent: silent})
			s.NodeID = "witness"
			s.Members = append(s.Members, cluster.Member{NodeID: "witness", Role: cluster.Witness})
			began := time.Now()
			if to, why := s.AwaitSuccessor(t.Context()); to != want || time.Since(began) > pollInterval {
				t.Errorf("%q is silent: got %q, %q after %v, want %q", silent, to, why, time.Since(began), want)
			}
		})
	}
}

// deserted is the backend of a witness whose heirs have just ended: they seem fit, and refuse each call at once.
type deserted struct {
	fake
	called func()
}

func (*deserted) MayLead() bool { return false }

func (d *deserted) Call(context.Context, string, peer.Request) (peer.Response, error) {
	d.called()
	return peer.Response{}, peer.ErrNotSent
}

func TestAWitnessPausesBetweenCallsToHeirsThatRefuse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most = 2 * int64(time.Second/pollInterval+1)
		ctx, over := context.WithTimeout(t.Context(), time.Second)
		defer over()
		var calls atomic.Int64
		s, _ := server(nil)
		s.NodeID = "witness"
		s.Members = append(s.Members, cluster.Member{NodeID: "witness", Role: cluster.Witness})
		s.Backend = &deserted{called: func() {
			if calls.Add(1) > most {
				over()
			}
		}}
		s.Serve(t.Context(), Term{Ctx: ctx}, nil)
		if n := calls.Load(); n < most/2 || n > most {
			t.Errorf("%d calls within a second, want %d to %d", n, most/2, most)
		}
	})
}

// lateTimer is a context whose own timer runs after the deadline, as on a busy machine.
type lateTimer struct {
	context.Context
	deadline time.Time
}

func (l lateTimer) Deadline() (time.Time, bool) { return l.deadline, true }

// rejected is the backend of a node whose leader rejects each connection. A dial after the deadline fails at once, as net's does.
type rejected struct{ fake }

func (*rejected) Call(ctx context.Context, _ string, _ peer.Request) (peer.Response, error) {
	if peer.CallTimeout(ctx) <= 0 {
		return peer.Response{}, errors.Join(peer.ErrNotSent, os.ErrDeadlineExceeded)
	}
	return peer.Response{}, errors.Join(peer.ErrNotSent, errors.New("the certificate has expired"))
}

func TestTheDeadlineOfTheLastTryDoesNotHideWhyTheOthersFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := server(nil)
		s.NodeID, s.Backend = "secondary", &rejected{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second+3*retryInterval/2)
		defer cancel()
		_, err := s.Propose(lateTimer{ctx, time.Now().Add(time.Second)}, state.Rewind{Pipeline: "alerts/default"})
		if why, _ := errors.AsType[cluster.Stall](err); !strings.Contains(why.Text, "the certificate has expired") {
			t.Errorf("got %v, want the cause of the earlier tries", err)
		}
	})
}

package daemon

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/operator"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/logbuf"
	"scomconnector/test/pipenet"
)

// A rewind meets a batch whose post is under way. That batch was read up to the old cursor: were its commit to move it there again,
// nothing would be delivered once more, although the operator was told that it will be.
func TestARewindIsNotOvertakenByTheBatchInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRewindSite(t)
		defer s.end()
		s.deliver(t, 20)
		to := time.Now()
		pass(2 * time.Minute)
		s.deliver(t, 30)
		s.await(t, "the cursor behind them", func() bool { p, _ := s.n.state.Pipeline("alerts/default"); return p.Cursor.Time().After(to) })
		s.lam.SetFaults(publishertest.Faults{Delay: 4 * time.Second})
		s.group.RaiseAll(make([]scomtest.Alert, 1))
		pass(3 * time.Second) // its post is under way

		if _, err := s.cursors().Rewind(t.Context(), v1.RewindOrder{Pipeline: "alerts/default", To: to}, "ann"); err != nil {
			t.Fatal(err)
		}
		pass(10 * time.Second)
		s.lam.SetFaults(publishertest.Faults{})
		pass(time.Minute)
		if c := s.lam.Counts(); c.Duplicates != 31 || s.lam.IDCount() != 51 {
			t.Errorf("%d events twice of %d alerts, want the 31 from the rewind on, of 51", c.Duplicates, s.lam.IDCount())
		}
		s.group.RaiseAll(make([]scomtest.Alert, 1))
		s.await(t, "one more", func() bool { return s.lam.IDCount() == 52 })
		if text := s.log.String(); !strings.Contains(text, "delivery continues from the rewound cursor") || strings.Contains(text, "not delivering") {
			t.Errorf("the log says\n%s", text)
		}
		if _, err := s.cursors().Rewind(t.Context(), v1.RewindOrder{Pipeline: "alerts/nobody", To: to}, "ann"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("of a pipeline that is not there: %v", err)
		}
	})
}

// A LAM that is away holds nothing up: when it is back, it gets everything from the rewind on.
func TestARewindWhileTheLAMIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRewindSite(t)
		defer s.end()
		s.deliver(t, 20)
		pass(5 * time.Minute)
		s.lam.SetFaults(publishertest.Faults{Down: true})
		s.group.RaiseAll(make([]scomtest.Alert, 5))
		pass(3 * time.Minute)
		if _, err := s.cursors().Rewind(t.Context(), v1.RewindOrder{Pipeline: "alerts/default", To: time.Now().Add(-time.Hour)}, "ann"); err != nil {
			t.Fatal(err)
		}
		pass(time.Minute)
		s.lam.SetFaults(publishertest.Faults{})
		pass(10 * time.Minute)
		if c := s.lam.Counts(); c.Duplicates != 20 || s.lam.IDCount() != 25 {
			t.Errorf("%d events twice of %d alerts, want 20 of 25", c.Duplicates, s.lam.IDCount())
		}
	})
}

// rewindSite is a leader that runs a term between a simulated console and LAM, in a bubble.
type rewindSite struct {
	n     *node
	wire  *pipenet.Net
	group *scomtest.Group
	lam   *publishertest.Receiver
	hook  *publishertest.Receiver
	log   *logbuf.Buffer
	end   func()
}

func newRewindSite(t *testing.T) *rewindSite { return newRewindSiteWith(t, "") }

// newRewindSiteWith has more settings, and a second receiver at http://hook:80/.
func newRewindSiteWith(t *testing.T, more string) *rewindSite {
	return newRewindSiteOf(t, scomtest.Options{}, more)
}

func newRewindSiteOf(t *testing.T, scom scomtest.Options, more string) *rewindSite {
	t.Helper()
	wire := pipenet.New()
	s := &rewindSite{
		wire: wire, group: scomtest.New(scom), log: &logbuf.Buffer{},
		lam: serveReceiver(t, wire, "lam:80"), hook: serveReceiver(t, wire, "hook:80"),
	}
	console := s.group.Console(scomtest.ConsoleOptions{})
	console.Serve(listenAt(t, wire, "scom:80"))
	c := newFakeCluster(t, 1, "primary", "primary")
	text := strings.NewReplacer(`"D"`, `"CONTOSO"`, `"u"`, `"svc-moogsoft"`, "plain:p", "plain:"+scomtest.DefaultAccount.Password).
		Replace(settingsText(`"ReconcileMinutes": 1440,` + more))
	for _, key := range []string{`"ScomServers"`, `"MoogServers"`} {
		if strings.Contains(more, key) { // in place of the usual ones, which come first
			before, usual, _ := strings.Cut(text, key)
			_, after, _ := strings.Cut(usual, "],")
			text = before + after
		}
	}
	c.withSettings(text)
	s.n = newNode(Options{Node: localOf(c.View()), Dial: wire.Dialer("primary"), Log: hclog.New(&hclog.LoggerOptions{Output: s.log})})
	s.n.assemble(c)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- s.n.delivery.Lead(ctx, cluster.Term{Token: c.View().State.Token(), Propose: c.Propose})
	}()
	s.end = func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		s.n.signOut()
		console.Close()
	}
	return s
}

func (s *rewindSite) cursors() operator.Cursors { return operator.Cursors{Cluster: s.n.cluster} }

// deliver raises this many alerts, and waits until the LAM has them.
func (s *rewindSite) deliver(t *testing.T, alerts int) {
	t.Helper()
	want := s.lam.Counts().Events + alerts
	s.group.RaiseAll(make([]scomtest.Alert, alerts))
	s.await(t, "the new alerts at the LAM", func() bool { return s.lam.Counts().Events == want })
}

func (s *rewindSite) await(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for range 6000 {
		if cond() {
			return
		}
		pass(100 * time.Millisecond)
	}
	t.Fatalf("not within ten minutes: %s\n%s", what, s.log)
}

package daemon

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/publisher/publishertest"
)

func runStopAlarms(n *node, dir string) (end func()) {
	n.opts.Node.DataDir = dir
	stop := runAlarms(n)
	pass(time.Minute)
	return stop
}

func TestTheStopAlarmIsClearedThoughTheDiskCouldNotRecordIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wire, lam := serveLAM(t)
		dir, unchanged := t.TempDir(), t.TempDir()
		f := newFakeCluster(t, 3, "primary", "primary").seeded("")
		want := func(when string, severities ...int) {
			t.Helper()
			if got, ids := alarmsAt(lam); !slices.Equal(got, severities) || len(ids) > 1 {
				t.Fatalf("%s: got %v of %q, want %v of one alarm", when, got, ids, severities)
			}
		}
		n := nodeOf(f, wire.dial)
		end := runStopAlarms(n, dir)
		if err := os.CopyFS(unchanged, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		n.alarms.OnFatalError(t.Context(), errors.New("input/output error"))
		end()
		want("at the end", 5)
		wantText(t, "the alarm", string(lam.Received()[0].Body), alert.CauseNodeStopped.Headline("", "primary"), "http://secondary:8085")

		f.lead("", "")
		runStopAlarms(nodeOf(f, wire.dial), unchanged)()
		want("without a leader", 5)

		f.lead("primary", cluster.CauseReelected)
		lam.SetFaults(publishertest.Faults{Status: 503})
		end = runStopAlarms(nodeOf(f, wire.dial), unchanged)
		lam.SetFaults(publishertest.Faults{})
		pass(time.Minute)
		end()
		want("with a leader and a LAM", 5, 0)

		runStopAlarms(nodeOf(f, wire.dial), unchanged)()
		want("after a planned stop", 5, 0)
	})
}

func TestTheNextLeaderClearsTheAlarmOfANodeThatNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wire, lam := serveLAM(t)
		n := nodeOf(newFakeCluster(t, 3, "secondary", "secondary").seeded(""), wire.dial)
		if _, err := n.serveRequest(t.Context(), "primary", []byte(`{"ask":"clear-stop","stopped":{"node":"primary"}}`)); err != nil {
			t.Fatal(err)
		}
		runStopAlarms(n, "")()
		if got, _ := alarmsAt(lam); !slices.Equal(got, []int{0}) {
			t.Errorf("got %v, want one clear", got)
		}
	})
}

type hungStore struct{ *fakeCluster }

func (hungStore) Health() cluster.Health { return cluster.Health{StoreFault: "a write hangs"} }

func TestANodeThatCannotEndRaisesTheStopAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wire, lam := serveLAM(t)
		f := newFakeCluster(t, 3, "primary", "primary").seeded("")
		runStopAlarms(nodeIn(hungStore{f}, f.View(), wire.dial), "")()
		if got, _ := alarmsAt(lam); !slices.Equal(got, []int{5}) {
			t.Errorf("got %v, want one alarm", got)
		}
	})
}

func TestANodeThatWaitsForDiskSpaceAndThenExitsDoesNotCountAsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wire, lam := serveLAM(t)
		f := newFakeCluster(t, 2, "primary", "primary").seeded("")
		life, cancel := context.WithTimeout(t.Context(), 10*time.Second+leaveTimeout)
		defer cancel()
		nodeIn(hungStore{f}, f.View(), wire.dial).alarms.Run(life)
		if got, _ := alarmsAt(lam); len(got) > 0 {
			t.Errorf("got %v, want no alarm", got)
		}
	})
}

func TestADestinationThatHangsDoesNotKeepANodeFromEnding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodeOf(newFakeCluster(t, 3, "primary", "primary").seeded(""), func(context.Context, string, string) (net.Conn, error) {
			<-t.Context().Done()
			return nil, net.ErrClosed
		})
		defer runStopAlarms(n, "")()
		began := time.Now()
		n.alarms.OnFatalError(t.Context(), errors.New("no space left on device"))
		if took := time.Since(began); took == 0 || took > leaveTimeout {
			t.Errorf("the alarm took %v of simulated time, want at most %v", took, leaveTimeout)
		}
	})
}

package daemon

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/publisher/publishertest"
)

func runStopAlarms(n *node, dir string) (end func()) {
	n.opts.Node.DataDir = dir
	stop := inBackground(n.alarms.Run)
	pass(time.Minute)
	return stop
}

func TestTheStopAlarmIsClearedThoughTheDiskCouldNotRecordIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, lam := serveLAM(t)
		dir, unchanged := t.TempDir(), t.TempDir()
		f := newFakeCluster(t, 3, "primary", "primary").seeded("")
		n := nodeOf(f, dial)
		end := runStopAlarms(n, dir)
		must(t, os.CopyFS(unchanged, os.DirFS(dir)))
		n.alarms.OnFatalError(t.Context(), errors.New("input/output error"))
		end()
		wantAlarms(t, lam, "at the end", 5)
		wantText(t, "the alarm", string(lam.Received()[0].Body), alert.CauseNodeStopped.Headline("", "primary"), "http://secondary:8085")

		f.lead("", "")
		runStopAlarms(nodeOf(f, dial), unchanged)()
		wantAlarms(t, lam, "without a leader", 5)

		f.lead("primary", cluster.CauseReelected)
		lam.SetFaults(publishertest.Faults{Status: 503})
		end = runStopAlarms(nodeOf(f, dial), unchanged)
		lam.SetFaults(publishertest.Faults{})
		pass(time.Minute)
		end()
		wantAlarms(t, lam, "with a leader and a LAM", 5, 0)

		runStopAlarms(nodeOf(f, dial), unchanged)()
		wantAlarms(t, lam, "after a planned stop", 5, 0)
	})
}

func TestTheNextLeaderClearsTheAlarmOfANodeThatNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, lam := serveLAM(t)
		n := nodeOf(newFakeCluster(t, 3, "secondary", "secondary").seeded(""), dial)
		if _, err := n.serveRequest(t.Context(), "primary", []byte(`{"ask":"clear-stop","stopped":{"node":"primary"}}`)); err != nil {
			t.Fatal(err)
		}
		runStopAlarms(n, "")()
		wantAlarms(t, lam, "on the next leader", 0)
	})
}

type hungStore struct{ *fakeCluster }

func (hungStore) Health() cluster.Health { return cluster.Health{StoreFault: "a write hangs"} }

func TestANodeThatCannotEndRaisesTheStopAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, lam := serveLAM(t)
		f := newFakeCluster(t, 3, "primary", "primary").seeded("")
		runStopAlarms(nodeIn(hungStore{f}, f.View(), dial), "")()
		wantAlarms(t, lam, "while a write hangs", 5)
	})
}

func TestANodeThatWaitsForDiskSpaceAndThenExitsDoesNotCountAsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, lam := serveLAM(t)
		f := newFakeCluster(t, 2, "primary", "primary").seeded("")
		life, cancel := context.WithTimeout(t.Context(), 10*time.Second+leaveTimeout)
		defer cancel()
		nodeIn(hungStore{f}, f.View(), dial).alarms.Run(life)
		wantAlarms(t, lam, "after the exit")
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

package peer

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
)

var (
	primaryMember   = cluster.Member{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "primary:8086"}
	secondaryMember = cluster.Member{NodeID: "secondary", Role: cluster.Secondary, ClusterAddress: "secondary:8086"}
	witnessMember   = cluster.Member{NodeID: "witness", Role: cluster.Witness, ClusterAddress: "witness:8086"}
	threeMembers    = []cluster.Member{primaryMember, secondaryMember, witnessMember}
)

// joined is the greeting of a machine that belongs to the cluster.
func joined(nodeID, machine string) Greeting {
	return Greeting{NodeID: nodeID, Machine: machine, Process: "on " + machine, ClusterID: "ours", Ready: true}
}

// portOf has no network. It counts its calls to the address "old:8086".
func portOf(nodeID string, ms *Machines) (p *Port, calls *atomic.Int64) {
	calls = new(atomic.Int64)
	p = &Port{
		LocalGreeting: func() Greeting { return joined(nodeID, ms.ID()) },
		Dial: func(_ context.Context, _, address string) (net.Conn, error) {
			if address == "old:8086" {
				calls.Add(1)
			}
			return nil, errors.New("connection refused")
		},
	}
	p.UseMachines(ms, nodeID, threeMembers)
	return p, calls
}

func oldMachine(retiredAt time.Time) Machine {
	member := cluster.Member{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "old:8086"}
	return Machine{ID: "old", Member: member, Partners: []string{"secondary:8086"}, Retired: cluster.Replaced, RetiredAt: retiredAt}
}

func mustLoad(t *testing.T, dir, nodeID string) *Machines {
	t.Helper()
	ms, err := LoadMachines(dir, nodeID)
	if err != nil {
		t.Fatal(err)
	}
	return ms
}

func TestWhoIsBelieved(t *testing.T) {
	const s = time.Second
	partner, stranger, foreign := joined("primary", "real"), joined("primary", "copy"), joined("primary", "real")
	foreign.ClusterID = "another"
	for name, c := range map[string]struct {
		together, alone time.Duration // with the partner since the start, and without it after that
		from            Greeting
		called          cluster.Member
		want            bool
	}{
		"the answer at a member's address":   {from: stranger, called: primaryMember, want: true},
		"the partner's call":                 {together: 60 * s, from: partner, want: true},
		"a stranger, while alone":            {alone: 2 * s, from: stranger, want: true},
		"a stranger, after a short contact":  {together: 29 * s, alone: 5 * s, from: stranger, want: true},
		"a stranger, right after the start":  {alone: s, from: stranger},
		"a stranger, beside the partner":     {together: 10 * s, from: stranger},
		"a stranger, long after the partner": {together: 30 * s, alone: time.Hour, from: stranger},
		"an answer at another address":       {together: 60 * s, from: stranger, called: oldMachine(time.Time{}).Member},
		"a witness":                          {alone: time.Hour, from: joined("witness", "w"), called: witnessMember},
		"a node of unknown role":             {alone: time.Hour, from: joined("other", "o")},
		"a retired machine":                  {alone: time.Hour, from: joined("primary", "old"), called: primaryMember},
		"another cluster":                    {alone: time.Hour, from: foreign, called: primaryMember},
	} {
		synctest.Test(t, func(t *testing.T) {
			ms := NewMachines("secondary")
			ms.AddRetired(oldMachine(time.Now()))
			p, _ := portOf("secondary", ms)
			if c.together > 0 {
				p.recordMachine(primaryMember, partner)
				synctest.Sleep(c.together)
				p.recordMachine(primaryMember, partner)
			}
			synctest.Sleep(c.alone)
			c.from.Retired = []Machine{{ID: ms.ID(), Member: secondaryMember, Retired: cluster.Removed}}
			p.checkRetired(c.from, c.called)
			if got := ms.IsRetired(ms.ID()); got != c.want {
				t.Errorf("%s: got believed %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestAReplacementThatWasRolledBackRetiresNothing(t *testing.T) {
	for _, replaced := range []cluster.Member{secondaryMember, primaryMember} { // this node, or its partner
		synctest.Test(t, func(t *testing.T) {
			dir, abandoned := t.TempDir(), joined("primary", "abandoned")
			ms := mustLoad(t, dir, "secondary")
			id := map[cluster.Member]string{secondaryMember: ms.ID(), primaryMember: "real"}[replaced]
			known := oldMachine(time.Now())
			ms.AddRetired(known)
			abandoned.Retired = []Machine{known, {ID: id, Member: replaced, Retired: cluster.Replaced, RetiredAt: time.Now()}}
			p, _ := portOf("secondary", ms)
			for range 2 {
				p.recordMachine(primaryMember, joined("primary", "real"))
				synctest.Sleep(minPartnerContact)
			}
			if err := ms.Save(); err != nil {
				t.Fatal(err)
			}
			ms = mustLoad(t, dir, "secondary")
			p, _ = portOf("secondary", ms)
			synctest.Sleep(time.Minute)
			if p.checkRetired(abandoned, cluster.Member{}); ms.IsRetired(id) {
				t.Errorf("%s: it believes a retirement from before its work with a partner", replaced.NodeID)
			}
			abandoned.Retired[1].RetiredAt = time.Now()
			if p.checkRetired(abandoned, cluster.Member{}); !ms.IsRetired(id) {
				t.Errorf("%s: it does not believe a later retirement", replaced.NodeID)
			}
		})
	}
}

func TestOnlyAMachineThatHasJoinedElsewhereReplacesAnother(t *testing.T) {
	for name, c := range map[string]struct {
		on     string
		change func(*cluster.Member, *Greeting)
		want   bool
	}{
		"joined":            {"secondary", func(*cluster.Member, *Greeting) {}, true},
		"seen by a witness": {"witness", func(*cluster.Member, *Greeting) {}, false},
		"same address":      {"secondary", func(m *cluster.Member, _ *Greeting) { m.ClusterAddress = "old:8086" }, false},
		"same machine":      {"secondary", func(_ *cluster.Member, g *Greeting) { g.Machine = "old" }, false},
		"no machine":        {"secondary", func(_ *cluster.Member, g *Greeting) { g.Machine = "" }, false},
		"empty":             {"secondary", func(_ *cluster.Member, g *Greeting) { g.Empty = true }, false},
		"not ready":         {"secondary", func(_ *cluster.Member, g *Greeting) { g.Ready = false }, false},
		"another cluster":   {"secondary", func(_ *cluster.Member, g *Greeting) { g.ClusterID = "another" }, false},
	} {
		ms := NewMachines(c.on)
		p, _ := portOf(c.on, ms)
		p.recordMachine(oldMachine(time.Time{}).Member, joined("primary", "old"))
		member, g := primaryMember, joined("primary", "new")
		c.change(&member, &g)
		p.recordMachine(member, g)
		if got := ms.IsRetired("old"); got != c.want {
			t.Errorf("%s: got retired %v, want %v", name, got, c.want)
		}
	}
}

func TestRetiredMachineIsCalledForNinetyDaysWhileItHasNobodyToAsk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := NewMachines("primary")
		ms.AddRetired(oldMachine(time.Now().Add(181*time.Second - 90*24*time.Hour)))
		p, calls := portOf("primary", ms)
		p.retirements.partnerRecorded.Do(func() {}) // that save would move the calls to the instants at which they are counted
		go p.AnnounceRetirements(t.Context(), hclog.NewNullLogger())
		synctest.Sleep(time.Millisecond)
		calls.Store(0)
		confirmation := joined("primary", "old")
		confirmation.Retired, _ = ms.Retired()
		p.checkRetired(confirmation, cluster.Member{}) // does not end the calls: a snapshot may be put back
		for minute, want := range []int64{12, 0, 12, 0} {
			for range 60 {
				if minute == 1 { // it could ask this member
					p.recordMachine(secondaryMember, Greeting{})
				}
				synctest.Sleep(time.Second)
			}
			if got := calls.Swap(0); got != want {
				t.Errorf("minute %d: got %d calls, want %d", minute, got, want)
			}
		}
		if p.checkRetired(joined("primary", "old"), cluster.Member{}) == "" {
			t.Error("it is no longer refused")
		}
	})
}

func TestSingleNodeOpensItsPortOnlyForRetiredMachines(t *testing.T) {
	ms, p := NewMachines("primary"), &Port{}
	defer p.Close()
	p.UseMachines(ms, "primary", []cluster.Member{{NodeID: "primary", ClusterAddress: "127.0.0.1:0"}})
	for _, want := range []bool{false, true} {
		if err := p.Listen(t.Context(), "127.0.0.1:0"); err != nil || (p.Listener != nil) != want {
			t.Fatalf("got %v, %v, want open %v", p.Listener, err, want)
		}
		ms.AddRetired(oldMachine(time.Now()))
	}
	for name, c := range map[string]struct{ member, listen string }{
		"the port is in use":             {"127.0.0.1:0", p.Listener.Addr().String()},
		"others could call, without TLS": {"primary:8086", "127.0.0.1:0"},
	} {
		other := &Port{}
		other.UseMachines(ms, "primary", []cluster.Member{{NodeID: "primary", ClusterAddress: c.member}})
		if err := other.Listen(t.Context(), c.listen); err != nil || other.Listener != nil {
			t.Errorf("%s: got %v, %v, want no port and no error", name, other.Listener, err)
		}
	}
}

func TestRunningMemberThatWouldNotStopIsNotRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := NewMachines("secondary")
		ms.setSeen(Machine{ID: "met", Member: primaryMember})
		for _, machine := range []string{"met", "not joined", ""} {
			k := MemberStatus{Greeting: joined("primary", machine), LastSeen: time.Now()}
			if err := ms.CheckRemoval(k); (err == nil) != (machine == "met") {
				t.Errorf("machine %q, running: got %v", machine, err)
			}
			synctest.Sleep(MaxContactAge)
			if err := ms.CheckRemoval(k); err != nil {
				t.Errorf("machine %q, stopped: got %v", machine, err)
			}
		}
	})
}

func TestMachineIsItsDataDir(t *testing.T) {
	dir := t.TempDir()
	first := mustLoad(t, dir, "primary")
	for range 2 {
		if err := first.Remove("witness", threeMembers); err != nil {
			t.Fatal(err)
		}
	}
	again := mustLoad(t, dir, "primary")
	if retired, _ := again.Retired(); again.ID() != first.ID() || len(retired) != 1 || again.RetirementOf(witnessMember) != cluster.Removed {
		t.Errorf("after a restart: got ID %s and %v, want %s and the witness", again.ID(), retired, first.ID())
	}
	if mustLoad(t, dir, "secondary").ID() == first.ID() || mustLoad(t, t.TempDir(), "primary").ID() == first.ID() {
		t.Error("another node, or an empty DataDir, has the same ID")
	}
}

func TestDamagedMachineFileIsRefusedAndKept(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, MachineFile)
	for _, text := range []string{"", "\x00\x00", "null", `{"ID":"a","NodeID":"primary","Seen":{`, `{"ID":"a","NodeID":"primary"}`, `{"ID":"a","Seen":{}}`} {
		os.WriteFile(path, []byte(text), 0o600)
		if _, err := LoadMachines(dir, "primary"); err == nil || !strings.Contains(err.Error(), path+" is damaged") {
			t.Errorf("%q: got %v", text, err)
		}
		if got, _ := os.ReadFile(path); string(got) != text {
			t.Errorf("%q was changed to %q", text, got)
		}
	}
}

func TestFailedSaveIsLoggedOnceAndRepeated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	synctest.Test(t, func(t *testing.T) {
		ms := mustLoad(t, dir, "primary")
		ms.AddRetired(oldMachine(time.Now()))
		p, calls := portOf("primary", ms)
		var log bytes.Buffer
		go p.AnnounceRetirements(t.Context(), hclog.New(&hclog.LoggerOptions{Output: &log}))
		synctest.Sleep(time.Minute)
		if got := strings.Count(log.String(), "cannot be saved"); got != 1 || calls.Load() == 0 {
			t.Errorf("got %d warnings and %d calls, want one and some", got, calls.Load())
		}
		os.Mkdir(dir, 0o700)
		synctest.Sleep(announceInterval)
		if !mustLoad(t, dir, "primary").IsRetired("old") {
			t.Error("the list was not saved")
		}
	})
}

func TestSaveDoesNotWaitForADiskThatHangs(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ms := mustLoad(t, dir, "primary")
		ms.writeLock <- struct{}{} // as during a write
		if err := ms.Save(); err == nil {
			t.Error("got no error")
		}
		<-ms.writeLock
		synctest.Wait()
	})
}

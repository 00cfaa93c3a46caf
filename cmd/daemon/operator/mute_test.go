package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/lists"
)

// muteLeader is a leader without a cluster.
type muteLeader struct {
	cluster.Coordinator
	t       *testing.T
	state   *state.State
	actions *Actions
}

var pairMembers = []cluster.Member{{NodeID: "primary", Role: cluster.Primary}, {NodeID: "secondary", Role: cluster.Secondary}}

// noPipelines is the Delivery of a leader that holds nothing back.
type noPipelines struct{ Delivery }

func (noPipelines) MutedCounts() map[string]int { return map[string]int{} }

func onMuteLeader(t *testing.T, test func(t *testing.T, p *muteLeader)) {
	synctest.Test(t, func(t *testing.T) {
		p := &muteLeader{t: t, state: state.New()}
		p.commit(state.TermStart{Node: "primary", ClusterID: "c", At: time.Now()})
		p.commit(state.SetConfig{Text: []byte(twoDestinations), Author: "ann", At: time.Now()})
		p.actions = p.node("primary")
		test(t, p)
	})
}

func (p *muteLeader) node(id string) *Actions {
	inUse := settings.NewCurrent(p.state, p.t.TempDir(), func(*settings.Cluster) {})
	node := &settings.Node{NodeID: id, Members: pairMembers}
	c := Cluster{Coordinator: p, Node: node, State: p.state, CurrentSettings: inUse, Mutes: mute.NewStore(p.state, inUse), Peers: rpc.New(nil, id, "test")}
	return NewActions(c, noPipelines{}, nil, nil)
}

func (p *muteLeader) commit(op state.Op) state.Result {
	p.t.Helper()
	data, err := state.Encode(state.Command{Token: state.Token{Epoch: state.Epoch{Number: 1, Node: "primary"}, Term: 1}, Op: op})
	if err != nil {
		p.t.Fatal(err)
	}
	res, _, err := p.state.Apply(0, 0, data)
	if err := errors.Join(err, res.Err); err != nil {
		p.t.Fatal(err)
	}
	return res
}

func (p *muteLeader) Propose(_ context.Context, op state.Op) (state.Result, error) {
	return p.commit(op), nil
}

func (p *muteLeader) View() cluster.View {
	return cluster.View{Leader: "primary", Leading: true, Members: []cluster.MemberView{{Member: pairMembers[0]}}}
}

func (p *muteLeader) mute(o v1.MuteOrder) (v1.Mute, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 10*time.Second)
	defer cancel()
	return p.actions.Mute(ctx, o, "ann")
}

func (p *muteLeader) mustMute(o v1.MuteOrder) v1.Mute {
	p.t.Helper()
	m, err := p.mute(o)
	if err != nil {
		p.t.Fatal(err)
	}
	return m
}

func muteOfHost(host string, length time.Duration) v1.MuteOrder {
	return v1.MuteOrder{MuteSelection: v1.MuteSelection{Host: host}, Seconds: int64(length / time.Second)}
}

func TestAnOrderThatIsNoRepeatAddsAMute(t *testing.T) {
	onMuteLeader(t, func(t *testing.T, p *muteLeader) {
		order := muteOfHost("web01", time.Minute)
		first := p.mustMute(order)
		<-time.After(30 * time.Second)
		extended := p.mustMute(order)
		if got := extended.Until.Sub(first.Until); got != 30*time.Second {
			t.Errorf("the second mute ends %v later, want 30 s", got)
		}
		if _, err := p.actions.EndMute(t.Context(), extended.ID, "ann"); err != nil {
			t.Fatal(err)
		}
		if again := p.mustMute(order); again.ID == extended.ID || !again.Active {
			t.Errorf("after a removal: got %+v, want a new mute", again)
		}
	})
}

func TestTheMutesThatHaveNotEndedAreLimited(t *testing.T) {
	onMuteLeader(t, func(t *testing.T, p *muteLeader) {
		for i := range mute.MaxActive {
			p.commit(state.SetMute{Mute: state.Mute{ID: fmt.Sprint("m", i), Host: "web01", From: time.Now(), Until: time.Now().Add(time.Hour)}})
		}
		order := muteOfHost("sql07", time.Hour)
		_, err := p.mute(order)
		checkRefusal(t, order, err, "500 is the limit")
		<-time.After(time.Hour)
		p.mustMute(order)
		if got := len(p.state.Mutes()); got != mute.MaxActive+1 {
			t.Errorf("got %d mutes, want the ended ones kept", got)
		}
		<-time.After(mute.Retention + time.Minute)
		p.mustMute(order)
		if got := len(p.state.Mutes()); got != 2 {
			t.Errorf("got %d mutes, want those forgotten that ended more than a week ago", got)
		}
	})
}

func TestTheOldestEndedMutesMakeRoomForNewHosts(t *testing.T) {
	onMuteLeader(t, func(t *testing.T, p *muteLeader) {
		long := v1.MuteOrder{Hosts: hostname.NewList(numberedHosts("sql%d", hostname.MaxListed)...), Seconds: 86400}
		want := []string{p.mustMute(long).ID}
		for range 20 {
			short := v1.MuteOrder{Hosts: hostname.NewList(numberedHosts("web%d", hostname.MaxListed)...), Seconds: 60}
			want = append(want, p.mustMute(short).ID)
			<-time.After(time.Minute)
		}

		want = slices.Delete(want, 1, 7)
		got := lists.Map(p.state.Mutes(), func(m state.Mute) string { return m.ID })
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Errorf("got %q, want the active mute and the newest 14: %q", got, want)
		}
	})
}

func extendedOrders() []v1.MuteOrder {
	object, monitors := muteOfHost("sql07", time.Hour), muteOfHost("sql07", time.Hour)
	object.Object = "Sales"
	monitors.AtEnd = v1.AtEndMonitors
	return []v1.MuteOrder{object, monitors}
}

func TestAnOrderWithAnotherObjectOrEndIsNoRepeat(t *testing.T) {
	onMuteLeader(t, func(t *testing.T, p *muteLeader) {
		p.mustMute(muteOfHost("sql07", time.Hour))
		for _, order := range extendedOrders() {
			m := p.mustMute(order)
			if m.Object != order.Object || m.AtEnd != order.AtEnd {
				t.Errorf("got %+v, want what %+v orders", m, order)
			}
			if again := p.mustMute(order); again.ID != m.ID {
				t.Errorf("the repeat of %+v has added a mute", order)
			}
		}
		if got := p.state.Mutes(); len(got) != 3 {
			t.Errorf("got %+v, want three mutes", got)
		}
	})
}

func muteOfList(hosts ...string) v1.MuteOrder {
	return v1.MuteOrder{MuteSelection: v1.MuteSelection{Hosts: hostname.NewList(hosts...), Alert: "Disk is full"}, Seconds: 3600}
}

func TestTheListsOfAllMutesHaveALimit(t *testing.T) {
	onMuteLeader(t, func(t *testing.T, p *muteLeader) {
		var last v1.Mute
		for i := range mute.MaxHosts / hostname.MaxListed {
			last = p.mustMute(muteOfList(numberedHosts(fmt.Sprint("wave", i, "-%d"), hostname.MaxListed)...))
		}
		if _, err := p.mute(muteOfList("web01", "web02")); !strings.Contains(fmt.Sprint(err), "15,002 hosts") {
			t.Errorf("got %v, want a refusal at the limit", err)
		}

		if _, err := p.actions.EndMute(t.Context(), last.ID, "ann"); err != nil {
			t.Fatal(err)
		}
		p.mustMute(muteOfList("web01", "web02"))
	})
}

func TestAMuteIsExtendedOnceAndOnlyWhileItLasts(t *testing.T) {
	onMuteLeader(t, func(t *testing.T, p *muteLeader) {
		m := p.mustMute(muteOfHost("web01", time.Hour))
		refused := func(until time.Time, want string) {
			t.Helper()
			_, err := p.actions.ExtendMute(t.Context(), m.ID, until, "alice")
			if !errors.Is(err, api.ErrNotExtended) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		refused(m.Until.Add(-time.Second), "before its present end")
		refused(m.From.Add(mute.MaxDuration+time.Minute), "more than 30 days")

		until := m.Until.Add(time.Hour)
		for range 2 {
			if got, err := p.actions.ExtendMute(t.Context(), m.ID, until, "alice"); err != nil || !got.Until.Equal(until) {
				t.Fatalf("got %+v and the error %v, want the end %s", got, err, until)
			}
		}
		if all := p.state.Mutes(); len(all) != 1 || all[0].Revision != 1 {
			t.Errorf("got %+v, want one mute that was extended once", all)
		}

		if _, err := p.actions.EndMute(t.Context(), m.ID, "ann"); err != nil {
			t.Fatal(err)
		}
		refused(until.Add(time.Hour), "it has ended")
	})
}

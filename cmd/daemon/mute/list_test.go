package mute

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
)

// bookWithWildcards returns a Book with the most active mutes that operators may set, each with a
// long wildcard. endEarlier changes the first mute.
func bookWithWildcards(t testing.TB) (book *Store, endEarlier func()) {
	t.Helper()
	st := state.New()
	apply := func(op state.Op) {
		data, err := state.Encode(state.Command{Token: state.Token{Epoch: state.Epoch{Number: 1, Node: "primary"}, Term: 1}, Op: op})
		if err != nil {
			t.Fatal(err)
		}
		res, _, err := st.Apply(0, 0, data)
		if err := errors.Join(err, res.Err); err != nil {
			t.Fatal(err)
		}
	}
	apply(state.TermStart{Node: "primary", ClusterID: "c", At: noon})
	for i := range MaxActive {
		host := fmt.Sprint(strings.Repeat("x", 250), i, "*")
		apply(state.SetMute{Mute: state.Mute{ID: fmt.Sprint(i), From: noon, Until: hour(20), Host: host}})
	}

	first := st.Mutes()[0]
	return NewStore(st, settings.NewCurrent(st, "", func(*settings.Cluster) {})), func() {
		first.Until = first.Until.Add(-time.Millisecond)
		apply(state.SetMute{Mute: first})
	}
}

func TestAChangeCompilesNoHostAgain(t *testing.T) {
	book, endEarlier := bookWithWildcards(t)
	before := book.List()
	endEarlier()
	after := book.List()

	if after == before || len(after.Rules) != MaxActive {
		t.Fatalf("got %d rules, want a new list of %d", len(after.Rules), MaxActive)
	}
	for i, r := range after.Rules {
		if &r.hosts[0] != &before.Rules[i].hosts[0] {
			t.Fatalf("the host of mute %s was compiled again", r.ID)
		}
	}
}

func TestAForgottenMuteLeavesTheCache(t *testing.T) {
	stored := []state.Mute{tonight(state.Mute{ID: "a", Host: "web*"}), tonight(state.Mute{ID: "b", Host: "sql*"})}
	if got := newList(stored[1:], nil, NewList(stored, nil)).compiled; len(got) != 1 {
		t.Errorf("got %+v, want one selection", got)
	}
}

func TestAStoredMuteKeepsItsObjectAndItsEnd(t *testing.T) {
	r := NewList([]state.Mute{tonight(state.Mute{ID: "a", Object: "Sales", AtEndMonitors: true})}, nil).Rules[0]
	if r.Object != "Sales" || r.AtEnd != settings.AtEndMonitors {
		t.Errorf("got %+v, want the object Sales and the end monitors", r)
	}
}

func TestAWindowWithAnotherEndIsNoDuplicate(t *testing.T) {
	const window = `"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Host": "web01"`
	plain := `"MuteWindows": [{` + window + `}],`
	both := `"MuteWindows": [{` + window + `}, {` + window + `, "AtEnd": "monitors"}],`
	if got := NewList(nil, history(t, both)).Rules; len(got) != 2 {
		t.Errorf("got %+v, want both windows", got)
	}
	if got := NewList(nil, history(t, both, plain)).Rules; len(got) != 1 || got[0].AtEnd == settings.AtEndMonitors {
		t.Errorf("after a change to all: got %+v, want only the present window", got)
	}
}

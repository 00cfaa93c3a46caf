package mute

import (
	"fmt"
	"testing"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

func TestANameWithALineBreakIsSelectedAsItIsShown(t *testing.T) {
	set := NewList([]state.Mute{tonight(state.Mute{Alert: "Job failed"})}, nil).ForDestination("a", 1)
	if !isMuted(set, alert.Alert{Name: "Job\nfailed\n"}, noon) {
		t.Error("the alert is not muted")
	}
}

func TestAnObjectIsBuiltOnceForAllMutes(t *testing.T) {
	var mutes []state.Mute
	for i := range MaxActive {
		mutes = append(mutes, tonight(state.Mute{Alert: "Interface Status", Object: fmt.Sprintf("IF-12 (%d)", i)}))
	}
	set := NewList(mutes, nil).ForDestination("a", 1)
	port := alert.Alert{Name: "Interface Status", ObjectPath: "499", ObjectDisplayName: "IF-12"}
	if !isMuted(set, port, noon) {
		t.Error("the port is not muted")
	}
	if got := testing.AllocsPerRun(10, func() { set.LastPeriod(&port, noon) }); got > 10 {
		t.Errorf("got %v allocations for one row, want a few", got)
	}
}

func TestAMuteMatchesAccentsHoweverTheyAreComposed(t *testing.T) {
	spellings := []string{"caf\u00e9", "cafe\u0301"}
	for _, inAlert := range spellings {
		a := &alert.Alert{Name: inAlert, Computer: inAlert + "01.contoso.com", ObjectDisplayName: inAlert}
		for _, typed := range spellings {
			for _, s := range []settings.MuteSelection{{Host: typed + "01"}, {Alert: typed}, {Object: typed}} {
				if !NewMatcher(s).Matches(a) {
					t.Errorf("%+q does not match %+q", s.Host+s.Alert+s.Object, inAlert)
				}
			}
		}
	}
}

package page

import (
	"fmt"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestFailingDestinationsComeFirstAndTheRestAreCounted(t *testing.T) {
	s := &v1.Status{}
	for i := range 32 {
		d := v1.Destination{Name: fmt.Sprint("hook", i), State: "Up to date", Condition: v1.ConditionOK}
		if i >= 28 {
			d.State, d.Condition = "Down", v1.ConditionFailing
		}
		s.Destinations = append(s.Destinations, d)
	}
	c := newCard(destinationRows(s), "")
	got := fmt.Sprint(c.Rows[0].Name, " ", c.Rows[2].Name, "; ", c.More)
	if want := "hook28 hook30; 29 more: 1 down, 28 up to date"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyMembersAddressesBecomeLinks(t *testing.T) {
	o := overviewView{Frame: Frame{Status: v1.Status{Members: []v1.Member{{URL: "http://b:8085"}}}}}
	got := o.LinkMembers(markUpCode(`open http://b:8085/maintenance, not http://b:8085.example.com/ or http://c/"x`))
	want := `open <a href="http://b:8085/maintenance">http://b:8085/maintenance</a>, not http://b:8085.example.com/ or http://c/&#34;x`
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAMemberOutOfContactIsNotReadyEvenWithoutAFault(t *testing.T) {
	for contact, want := range map[time.Time]string{before(time.Second): "Standby", before(maxContactAge): "Unreachable", {}: "Unreachable"} {
		if got := NodeState(&v1.Status{Node: "a", Leader: "a", Time: now}, v1.Member{Node: "b", Voter: true, LastContact: contact}); got != want {
			t.Errorf("last contact at %v: got %q, want %q", contact, got, want)
		}
	}
}

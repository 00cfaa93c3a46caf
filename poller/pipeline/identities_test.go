package pipeline

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
	"scomconnector/test/testmain"
)

// called is what Moogsoft finds an alert by.
type called struct {
	Signature  string `json:"signature"`
	ExternalID string `json:"external_id"`
	Severity   int    `json:"severity"`
}

func callings(t *testing.T, l *fakeLAM) (all []called) {
	t.Helper()
	for _, b := range l.bodies {
		var c called
		if err := json.Unmarshal([]byte(b), &c); err != nil {
			t.Fatalf("%v: %s", err, b)
		}
		all = append(all, c)
	}
	return all
}

// The close of an alert that SCOM has removed must reach it, whatever it is called in Moogsoft, and make no other one there.
func TestTheCloseOfARemovedAlertReachesIt(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const (
		sentNow  = iota // by the term in which it vanishes
		shownNow        // sent by an earlier one, shown by a pass of this one
		unknown         // gone before the first pass of this term
	)
	for _, c := range []struct {
		what    string
		mapping map[string]string
		when    int
		byHand  bool
	}{
		{"not mapped, sent now", nil, sentNow, false},
		{"not mapped, unknown", nil, unknown, false},
		{"made of the id, unknown", map[string]string{"signature": `"SCOM-" + id`}, unknown, false},
		{"signature, sent now", map[string]string{"signature": `host + "::" + name`}, sentNow, false},
		{"signature, shown now", map[string]string{"signature": `host + "::\\\"" + name`}, shownNow, false},
		{"signature, unknown", map[string]string{"signature": `host + "::" + name`}, unknown, true},
		{"begins with the host, unknown", map[string]string{"signature": `host + id`}, unknown, true},
		{"external_id, shown now", map[string]string{"external_id": `name`}, shownNow, false},
		{"external_id, unknown", map[string]string{"external_id": `name`}, unknown, true},
		{"of some alerts, shown now", map[string]string{"signature": `name == "disk 3" ? host + name : id`}, shownNow, false},
		{"of some alerts, unknown", map[string]string{"signature": `name == "disk 3" || name == "disk 5" ? host + name : id`}, unknown, true},
	} {
		runInBubble(t, c.what, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 11 * time.Minute })
			n, err := normalise.Compile(normalise.Config{ManagementGroup: "CONTOSO-MG", Cluster: "c", Mapping: c.mapping})
			if err != nil {
				t.Fatal(err)
			}
			r.real = n
			r.begin()
			for i := range 10 {
				name := "disk " + string(rune('0'+i))
				r.scom.put(alert.Alert{ID: id(i), LastModified: r.scom.now(), Name: name, PrincipalName: "db1.contoso.com", Severity: alert.Error}, 0)
			}
			r.pass(10 * time.Second)
			open := callings(t, r.lam)
			if c.when != sentNow {
				r.end()
				if c.when == unknown {
					r.scom.groom(3)
				}
				r.begin()
			}
			r.pass(3 * time.Minute) // the first pass
			r.scom.groom(3)
			r.pass(40 * time.Minute)
			all := callings(t, r.lam)[len(open):]
			switch {
			case c.byHand && len(all) == 0:
				r.checkByHand(id(3))
			case c.byHand || len(all) != 1:
				t.Fatalf("closed %+v, want one close, or none where nobody knows the name", all)
			default:
				var want called
				for i, x := range r.lam.taken()[:len(open)] {
					if x.v.ID == id(3) {
						want = open[i]
					}
				}
				if want.Severity = 0; all[0] != want {
					t.Errorf("closed %+v, want %+v", all[0], want)
				}
			}
			r.end()
		})
	}
}

// checkByHand checks that a person is told to close the alert, once.
func (r *rig) checkByHand(gone alert.ID) {
	r.t.Helper()
	if len(r.state.parked) != 1 {
		r.t.Fatalf("%d entries are parked, want one that says what to close by hand", len(r.state.parked))
	}
	for _, p := range r.state.parked {
		if !strings.Contains(p.Reason, "close by hand") || !strings.Contains(p.Reason, gone.String()) || !json.Valid(p.Payload) {
			r.t.Errorf("parked %+v", p)
		}
	}
	r.state.get(func(s *fakeState) { clear(s.parked) }) // dealt with
	r.pass(time.Hour)
	if len(r.state.parked) > 0 {
		r.t.Error("a person is told again")
	}
}

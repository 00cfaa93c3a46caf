package simulated

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// startingSCOM are the ways in which SCOM may answer while it starts. A request that began to hang stays silent after the start.
var startingSCOM = map[string]scomtest.Faults{
	"slow":             {Latency: 45 * time.Second},
	"hangs":            {Latency: time.Hour},
	"logons hang":      {Latency: time.Hour, Path: "authenticate"},
	"unknown errors":   {Throws: "UnknownServiceException"},
	"IIS fails logons": {Status: 500, Path: "authenticate"},
}

var patched = []string{"primary", "secondary", "SCOM", "Moogsoft"}

// patchSite is a pair with the default settings, in a domain that locks an account at the third counted failure.
func patchSite(windows bool) site {
	s := site{nodes: 2, node: fewHeartbeats(), scom: scomtest.Options{LockAfter: 3}, windows: windows}
	if windows {
		s.console.NTLM = &scomtest.NTLMOptions{}
	}
	return s
}

func permutations(of []string) (all [][]string) {
	if len(of) == 1 {
		return [][]string{of}
	}
	for i, first := range of {
		for _, rest := range permutations(slices.Concat(of[:i], of[i+1:])) {
			all = append(all, slices.Concat([]string{first}, rest))
		}
	}
	return all
}

func (w *world) shutDown(machine string) {
	switch machine {
	case "SCOM":
		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		w.consoles[0].DropSessions()
	case "Moogsoft":
		w.lams[0].SetFaults(publishertest.Faults{Down: true})
	default:
		w.stop(machine)
	}
}

func (w *world) boot(machine string) {
	switch machine {
	case "SCOM":
		w.consoles[0].Heal()
	case "Moogsoft":
		w.lams[0].SetFaults(publishertest.Faults{})
	default:
		w.start(machine)
	}
}

// incidents lists the severities of each alarm that Moogsoft has seen raised.
func (w *world) incidents() map[string][]int {
	all := map[string][]int{}
	for _, e := range w.lams[0].Received() {
		kind := e.ExternalID[strings.LastIndex(e.ExternalID, ":")+1:]
		if strings.HasPrefix(e.ExternalID, "scomconnector::") && (e.Severity > 0 || all[kind] != nil) {
			all[kind] = append(all[kind], e.Severity)
		}
	}
	return all
}

// checkMorning is for the moment when the last server has returned.
func (w *world) checkMorning(incidents map[string][]int) {
	w.t.Helper()
	id := w.raise(1)[0]
	w.awaitDelivered(75 * time.Second)
	if p := w.ask(w.leader(), id, ""); !p.accepted() {
		w.t.Errorf("a close request got %v", p)
	}
	w.await("the close reaches SCOM", 15*time.Second, func() bool { return w.closedIn([]string{id}) == 1 })
	w.raise(1)
	w.awaitDelivered(time.Minute) // after the pause that follows a slow answer
	w.pass(3 * time.Minute)
	if got := w.incidents(); !maps.EqualFunc(got, incidents, slices.Equal) {
		w.t.Errorf("got the alarms %v, want %v", got, incidents)
	}
	if v := w.status(w.leader()).Verdict; v.Level != v1.OK {
		w.t.Errorf("the status is %q", v.Text)
	}
	if w.group.Locked(scomtest.DefaultAccount.User) {
		w.t.Error("the account is locked")
	}
}

// Each way of starting meets each order of stopping, and each order of returning. The full size has more of their combinations.
func TestAPatchNightOfThreeMinutesRaisesNoAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	orders := permutations(patched)
	for n, starting := range slices.Sorted(maps.Keys(startingSCOM)) {
		for round := range testmain.Size(1, 4) {
			for i, stops := range orders {
				returns := orders[(i+5*n+6*round)%len(orders)]
				windows := (i+round)%2 == 1
				t.Run(fmt.Sprintf("%s/stop %v/return %v/windows %t", starting, stops, returns, windows), func(t *testing.T) {
					inWorld(t, patchSite(windows), func(w *world) { w.playPatchNight(stops, returns, startingSCOM[starting]) })
				})
			}
		}
	}
}

func (w *world) playPatchNight(stops, returns []string, starting scomtest.Faults) {
	w.formed()
	began := time.Now()
	for _, machine := range stops {
		w.shutDown(machine)
		w.raise(1)
		w.pass(12 * time.Second)
	}
	w.consoles[0].SetFaults(starting)
	for i, machine := range returns {
		w.pass(time.Until(began.Add(90*time.Second + time.Duration(i)*30*time.Second)))
		w.boot(machine)
	}
	w.checkMorning(nil)
}

func TestAFaultThatOutlastsThePatchNightIsOneIncident_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	type night struct {
		begin func(w *world)
		ends  []string
		alarm string
	}
	nights := map[string]night{
		"SCOM is down":     {begin: func(w *world) { w.shutDown("SCOM") }, ends: []string{"SCOM"}, alarm: "scom-outage"},
		"Moogsoft is down": {begin: func(w *world) { w.shutDown("Moogsoft") }, ends: []string{"Moogsoft"}, alarm: "lam-outage"},
		"no node can lead": {ends: []string{"SCOM", "primary"}, alarm: "noleader", begin: func(w *world) {
			w.shutDown("secondary")
			w.shutDown("primary")
			w.shutDown("SCOM")
			w.boot("secondary")
		}},
	}
	for starting, alarm := range map[string]string{
		"hangs": "scom-outage", "logons hang": "scom-outage", "unknown errors": "scom-outage", "IIS fails logons": "scom-outage",
	} {
		begin := func(w *world) {
			w.consoles[0].DropSessions()
			w.consoles[0].SetFaults(startingSCOM[starting])
		}
		nights[starting] = night{begin: begin, ends: []string{"SCOM"}, alarm: alarm}
		nights[starting+", and a failover after the alarm"] = night{ends: []string{"SCOM"}, alarm: alarm, begin: func(w *world) {
			begin(w)
			w.pass(7 * time.Minute)
			w.stop("primary")
			w.pass(30 * time.Second)
			w.start("primary")
		}}
	}
	for name, n := range nights {
		for _, windows := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/windows %t", name, windows), func(t *testing.T) {
				inWorld(t, patchSite(windows), func(w *world) {
					w.formed()
					n.begin(w)
					w.raise(1)
					w.pass(9*time.Minute + 7*time.Second)
					for _, machine := range n.ends {
						w.boot(machine)
					}
					w.checkMorning(map[string][]int{n.alarm: {5, 0}})
				})
			})
		}
	}
}

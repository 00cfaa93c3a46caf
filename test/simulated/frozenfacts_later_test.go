package simulated

import (
	"bytes"
	"net/http"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// These are the frozen facts that 0.6.0 and later releases have added.

// A pager that was down is tested at the start, although no alert waits.
var frozenPostsFail = frozenFact{
	name:    "posts-fail",
	hasFlag: func(f ledger.Flags) bool { return f.Faults.Post.IsActive() },
	past: func(v *vendorSite) {
		v.untilMinute(55)
		v.server.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
		v.raiseFrozen(scomtest.Alert{}, 1)
		v.untilMinute(57)
		v.group.SetState(frozenID(1), int(alert.StateAcknowledged), onCall)
	},
	effect: func(v *vendorSite) {
		v.start("primary")
		v.pass(2 * time.Minute)
		if verdict := v.status("primary").Verdict; verdict.Level == v1.OK {
			v.t.Errorf("got %+v, want the pager's outage", verdict)
		}
	},
}

// slowAlarms has a LAM, which gets the alarm about an outage after half an hour.
var slowAlarms = site{lams: 1, settings: `"OutageAlertAfter": 1800,`}

// startsAndRaisesEarly checks that the 20 minutes of an outage before the restart count for its alarm.
func (v *vendorSite) startsAndRaisesEarly(kind string) {
	v.t.Helper()
	v.start("primary")
	v.pass(5 * time.Minute)
	v.expectAlarms(v.lams[0], kind, "after 25 minutes of the outage")
	v.pass(10 * time.Minute)
	v.expectAlarms(v.lams[0], kind, "after 35 minutes of the outage", 5)
}

var frozenUnreadFor = frozenFact{
	name:    "unread-for",
	hasFlag: func(f ledger.Flags) bool { return f.Faults.Poll.IsActive() },
	site:    slowAlarms,
	past: func(v *vendorSite) {
		v.untilMinute(40)
		v.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
	},
	effect: func(v *vendorSite) { v.startsAndRaisesEarly("scom-outage") },
}

var frozenAwayFor = frozenFact{
	name:    "away-for",
	hasFlag: func(f ledger.Flags) bool { return f.Faults.Post.Lasted > time.Second },
	site:    slowAlarms,
	past: func(v *vendorSite) {
		v.untilMinute(40)
		v.server.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
		v.raiseFrozen(scomtest.Alert{}, 1)
	},
	effect: func(v *vendorSite) { v.startsAndRaisesEarly("destination-outage-d") },
}

// A mute holds back its alerts until its end at minute 91, and then they page.
var frozenMutes = frozenFact{
	name: "mutes",
	past: func(v *vendorSite) {
		selection := v1.MuteSelection{Host: "sql07", Alert: "disk full", Destination: "d"}
		v.orderMute(selection, 80*time.Minute, "disk swap")
		v.untilMinute(12)
		v.raiseFrozen(scomtest.Alert{}, 1)
	},
	effect: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{}, 2)
		v.startsAndHasPaged()
		v.untilMinute(95)
		v.sees("the mute's end", "triggered triggered")
	},
}

// A folder with the mark of a password that has worked opens, and a rejected logon is retried.
var frozenPasswordMark = frozenFact{
	name: "password-mark",
	effect: func(v *vendorSite) {
		refuseLogOn(v.world)
		v.raiseFrozen(scomtest.Alert{}, 1)
		v.start("primary")
		v.pass(30 * time.Second)
		v.consoles[0].Heal()
		v.pass(2 * time.Minute)
		if got := v.triggers()[frozenID(1)]; len(got) != 1 {
			v.t.Errorf("got triggers at %v, want one", got)
		}
	},
}

// The outage of a pager that rejects only alerts continues, although it accepts every test event.
var frozenPagesRejected = frozenFact{
	name:    "pages-rejected",
	hasFlag: func(f ledger.Flags) bool { return f.Faults.Page.IsActive() },
	site:    slowAlarms,
	past: func(v *vendorSite) {
		v.untilMinute(40)
		v.server.SetFaults(publishertest.Faults{RejectIf: func(e []byte) bool { return bytes.Contains(e, []byte("disk full")) }})
		v.raiseFrozen(scomtest.Alert{}, 1, 2)
	},
	effect: func(v *vendorSite) { v.startsAndRaisesEarly("destination-outage-d") },
}

// The stored checksum still fits the unchanged address and key. A misread one would send the open alert again.
var frozenReceiver = frozenFact{
	name:    "receiver",
	hasFlag: func(f ledger.Flags) bool { return len(f.Receivers) == 1 },
	past:    func(v *vendorSite) { v.raiseFrozen(scomtest.Alert{}, 1) },
	effect: func(v *vendorSite) {
		v.startsAndHasPaged(1)
		if got := (&rig.Pager{PagerDuty: v.pager}).Triggers()[frozenID(1)]; len(got) != 1 {
			v.t.Errorf("got triggers at %v, want one", got)
		}
	},
}

package simulated

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// A frozenFact is a baseline or flag in a data folder. Each has its own folder, since one flag's fault would hide the effect of another.
// Only effect may change: the other fields describe the hour that the folders record.
type frozenFact struct {
	name       string                  // of its folder in testdata/nodes
	hasFlag    func(ledger.Flags) bool // must hold for a folder to be frozen; may be nil
	site       site
	serviceNow bool                // the destination is ServiceNow instead of PagerDuty
	keys       string              // further keys of the destination, each with a comma behind it
	others     string              // further destinations, each with a comma behind it
	before     func(v *vendorSite) // at minute 0; may be nil
	past       func(v *vendorSite) // at minute 11, a minute after the node's start; may be nil
	effect     func(v *vendorSite) // at minute 61, with the node stopped on a release's folder
}

// A folder would still open if a migration dropped a baseline or a flag. Only their effect shows
// that they are read. The files in testdata/nodes are never written again.
func TestBaselinesAndFlagsOfEveryReleaseKeepTheirEffect_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, f := range []frozenFact{
		frozenBaselines, frozenReplay, frozenSelection, frozenNewFilter, frozenReconcileFails,
		frozenVanished, frozenSkipped, frozenConsole, frozenShown, frozenClosesSince,
		frozenPostsFail, frozenUnreadFor, frozenAwayFor, frozenMutes, frozenPasswordMark,
		frozenPagesRejected, frozenReceiver,
	} {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			kept := filepath.Join("testdata", "nodes", f.name)
			if *keepNode != "" {
				f.freeze(t, filepath.Join(kept, *keepNode+".zip"))
			}
			forFrozenFolders(t, kept, func(t *testing.T, dir string) {
				f.afterPast(t, "", func(v *vendorSite) {
					v.dataDir = dir
					f.effect(v)
				})
			})
		})
	}
}

// afterPast plays the hour with the present program, which brings SCOM and the destination to where the release has left them.
// Without a dataDir the node has its disk in memory, which is faster.
func (f frozenFact) afterPast(t *testing.T, dataDir string, then func(v *vendorSite)) {
	f.inSite(t, dataDir, func(v *vendorSite) {
		if f.before != nil {
			f.before(v)
		}
		v.untilMinute(10)
		v.start("primary")
		v.untilMinute(11)
		if f.past != nil {
			f.past(v)
		}
		v.untilMinute(60)
		v.stop("primary")
		v.untilMinute(61)
		then(v)
	})
}

// inSite runs play at minute 0, in a world with the fact's destination and a node that is not started.
func (f frozenFact) inSite(t *testing.T, dataDir string, play func(v *vendorSite)) {
	vendor := "pagerduty"
	access := `"RoutingKey": "plain:` + recipeSecrets["pagerduty-key"] + `"`
	if f.serviceNow {
		vendor = "servicenow"
		access = `"Username": "scom", "Password": "plain:` + recipeSecrets["servicenow-password"] + `"`
	}
	s := f.site
	s.lams = cmp.Or(s.lams, noLAM)
	s.home = t.TempDir()
	s.settings += fmt.Sprintf(`"Destinations": [%s{"Name": "d", "Type": %q, "Url": "http://127.0.0.9", %s %s}],`, f.others, vendor, f.keys, access)
	synctest.Test(t, func(t *testing.T) {
		v := &vendorSite{world: newWorld(t, s)}
		v.standIn(recipe{"Name": vendor})
		ln, err := v.net.Listen("127.0.0.9:80")
		if err != nil {
			t.Fatal(err)
		}
		v.server.Serve(ln)
		defer v.server.Close()
		defer v.close()
		v.dataDir = dataDir
		play(v)
	})
}

// freeze leaves an existing sample alone, so that make samples can be repeated after another fact has failed.
func (f frozenFact) freeze(t *testing.T, path string) {
	if _, err := os.Stat(path); err == nil {
		return
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	f.afterPast(t, t.TempDir(), func(v *vendorSite) {
		if flags := v.storedFlags(); f.hasFlag != nil && !f.hasFlag(flags) {
			v.t.Fatalf("the folder lacks its flag: %+v", flags)
		}
		zipFolder(v.t, v.dataDir, path)
	})
}

// storedFlags returns the flags of the destination in the stopped node's data folder.
func (w *world) storedFlags() ledger.Flags {
	w.t.Helper()
	st, err := folder.Peek(w.dataDir)
	if err != nil {
		w.t.Fatal(err)
	}
	p, found := st.Pipeline("alerts/d")
	if !found {
		w.t.Fatalf("the folder has only %+v", st.Pipelines())
	}
	return p.Flags
}

func (w *world) untilMinute(n int) { w.pass(time.Until(frozenMinute(n))) }

func frozenID(n int) string { return fmt.Sprintf("f0000000-0000-4000-8000-0000000003%02d", n) }

// raiseFrozen raises a warning like a for each number.
func (w *world) raiseFrozen(a scomtest.Alert, numbers ...int) {
	a.Name = "disk full"
	a.Severity = scomtest.Warning
	a.PrincipalName = "sql07.contoso.com"
	for _, n := range numbers {
		a.ID = frozenID(n)
		w.group.Raise(a)
	}
}

// startsAndHasPaged starts the node, and checks for which alerts the pager has got a trigger since minute 0.
func (v *vendorSite) startsAndHasPaged(numbers ...int) {
	v.t.Helper()
	v.start("primary")
	v.pass(10 * time.Minute)
	var want []string
	for _, n := range numbers {
		want = append(want, frozenID(n))
	}
	pager := rig.Pager{PagerDuty: v.pager}
	if got := slices.Sorted(maps.Keys(pager.Triggers())); !slices.Equal(got, want) {
		v.t.Errorf("triggers: got %v, want %v", got, want)
	}
}

// The alerts of frozenBaselines, by their baseline and by what happens while the node is stopped.
const (
	olderEdited = iota
	olderRisen
	olderRepeated
	acknowledgedEdited
	acknowledgedRisen
	voidSelected
)

var frozenBaselines = frozenFact{
	name: "baselines",
	keys: `"Filter": "owner != 'lab'",`,
	before: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{RepeatCount: 165}, olderEdited)
		v.raiseFrozen(scomtest.Alert{Owner: "ann"}, olderRisen, olderRepeated) // without a baseline, an owner keeps these from paging
		v.raiseFrozen(scomtest.Alert{Owner: "lab"}, voidSelected)
	},
	past: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{ResolutionState: int(alert.StateAcknowledged)}, acknowledgedEdited, acknowledgedRisen)
	},
	effect: func(v *vendorSite) {
		v.editFrozen(olderEdited)
		v.editFrozen(acknowledgedEdited)
		v.escalate(frozenID(olderRisen))
		v.escalate(frozenID(acknowledgedRisen))
		v.group.Update(frozenID(olderRepeated), "System", func(a *scomtest.Alert) { a.RepeatCount++ })
		v.group.Update(frozenID(voidSelected), onCall, func(a *scomtest.Alert) { a.Owner = "ann" })
		// The stored pager has no Changes, so an acknowledgement no longer silences it.
		v.startsAndHasPaged(olderRisen, olderRepeated, acknowledgedEdited, acknowledgedRisen, voidSelected)
	},
}

// editFrozen makes a change that is no news to a pager.
func (w *world) editFrozen(n int) {
	w.group.Update(frozenID(n), onCall, func(a *scomtest.Alert) { a.Description = "edited" })
}

// A rewind that had to wait for SCOM still sends the older alert that has changed in its period.
var frozenReplay = frozenFact{
	name:    "replay",
	hasFlag: func(f ledger.Flags) bool { return f.Replay },
	before:  func(v *vendorSite) { v.raiseFrozen(scomtest.Alert{}, 1, 2) },
	past: func(v *vendorSite) {
		v.untilMinute(30)
		v.editFrozen(1)
		v.untilMinute(59)
		v.consoles[0].SetFaults(scomtest.Faults{Status: 503})
		if _, err := v.operator("primary").Rewind(v.t.Context(), v1.RewindOrder{To: frozenMinute(20)}); err != nil {
			v.t.Fatal(err)
		}
	},
	effect: func(v *vendorSite) {
		v.consoles[0].Heal()
		v.startsAndHasPaged(1)
	},
}

// An unchanged Filter is not taken for a new one. A destination with Computers reads the open
// alerts at each start anyway, so only the stored flag shows the difference.
var frozenSelection = frozenFact{
	name:       "selection",
	hasFlag:    func(f ledger.Flags) bool { return f.SelectionChecksum != 0 },
	site:       site{settings: `"ReconcileMinutes": 1440,`},
	serviceNow: true,
	keys:       `"Filter": "owner != 'lab'", "Computers": ["sql07.contoso.com", "sql08.contoso.com"],`,
	past: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{}, 1, 2)
		v.untilMinute(50)
		v.raiseFrozen(scomtest.Alert{}, 3)
	},
	effect: func(v *vendorSite) {
		v.consoles[0].SetFaults(scomtest.Faults{Status: 503}) // or the flag would soon be cleared
		v.start("primary")
		v.pass(time.Minute)
		v.stop("primary")
		if v.storedFlags().NewFilter {
			v.t.Error("the node has stored a new Filter, although its settings are unchanged")
		}
	},
}

// A wider Filter that had to wait for SCOM still reaches an open alert behind the cursor.
var frozenNewFilter = frozenFact{
	name:       "new-filter",
	hasFlag:    func(f ledger.Flags) bool { return f.NewFilter },
	site:       site{settings: `"ReconcileMinutes": 1440,`},
	serviceNow: true, // a pager reconciles at each start anyway
	keys:       `"Filter": "owner != 'lab'",`,
	past: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{Owner: "lab"}, 1)
		v.untilMinute(50)
		v.raiseFrozen(scomtest.Alert{}, 2)
		v.untilMinute(59)
		v.consoles[0].SetFaults(scomtest.Faults{Status: 503})
		v.change("primary", `"Filter": "owner != 'lab'",`, "")
	},
	effect: func(v *vendorSite) {
		v.consoles[0].Heal()
		v.start("primary")
		v.pass(5 * time.Minute)
		v.sees("the start", "open open")
	},
}

// A reconcile that has long failed is a finding at once.
var frozenReconcileFails = frozenFact{
	name:    "reconcile-fails",
	hasFlag: func(f ledger.Flags) bool { return f.ReconcileFails },
	site:    site{settings: `"ReconcileMinutes": 10,`},
	past: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{}, 1)
		v.untilMinute(13)
		v.consoles[0].SetFaults(scomtest.Faults{FailsCriteria: "ResolutionState <> '255'"})
	},
	effect: func(v *vendorSite) {
		v.start("primary")
		v.wantFinding("after the start", alert.CauseOverdue)
	},
}

// Vanished alerts still wait for a confirmation, although no reconcile can count them again.
var frozenVanished = frozenFact{
	name:    "vanished",
	hasFlag: func(f ledger.Flags) bool { return f.Vanished == 5 },
	site:    site{settings: `"ReconcileMinutes": 10,`},
	past: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{}, 0, 1, 2, 3, 4, 5)
		v.untilMinute(15)
		for n := range 5 {
			v.group.Delete(frozenID(n))
		}
	},
	effect: func(v *vendorSite) {
		v.consoles[0].SetFaults(scomtest.Faults{FailsCriteria: "ResolutionState <> '255'"})
		v.start("primary")
		v.wantFinding("after the start", alert.CauseVanished)
	},
}

// Alerts that were skipped after a restore still wait to be accepted.
var frozenSkipped = frozenFact{
	name:    "skipped",
	hasFlag: func(f ledger.Flags) bool { return f.Skipped == 3 },
	before: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{}, 1, 2, 3)
		rig.WriteSecret(v.t, v.folder("primary"), settings.RestoredFileName, "")
	},
	effect: func(v *vendorSite) {
		v.start("primary")
		v.wantFinding("after the start", alert.CauseSkippedAfterLoss)
		if got, err := v.operator("primary").Confirm(v.t.Context()); err != nil || got.Skipped != 3 {
			v.t.Errorf("got %+v, %v; want 3 skipped alerts accepted", got, err)
		}
	},
}

// The console that was in use is trusted, although the alert that proved its management group is gone.
var frozenConsole = frozenFact{
	name:    "console",
	hasFlag: func(f ledger.Flags) bool { return len(f.Consoles) > 0 },
	site:    site{consoles: 2, scom: scom2019, settings: named},
	before:  func(v *vendorSite) { v.consoles[1].SetFaults(scomtest.Faults{Status: 503}) },
	past:    func(v *vendorSite) { v.raiseFrozen(scomtest.Alert{}, 1) },
	effect: func(v *vendorSite) {
		v.group.Delete(frozenID(1))
		v.raiseFrozen(scomtest.Alert{}, 2)
		v.startsAndHasPaged(1, 2)
	},
}

// An incident that the API has once shown proves the API key, although all later alerts are suppressed.
var frozenShown = frozenFact{
	name:    "shown",
	hasFlag: func(f ledger.Flags) bool { return f.KnownAlert.String() == frozenID(1) },
	keys:    `"SyncBack": ["close"], "ApiUrl": "http://127.0.0.9", "ApiKey": "plain:` + recipeSecrets["pagerduty-api-key"] + `",`,
	past: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{}, 1)
		v.untilMinute(20)
		v.group.SetState(frozenID(1), scomtest.Closed, onCall)
	},
	effect: func(v *vendorSite) {
		v.configurePager(publishertest.PagerSetup{Suppress: func(string, publishertest.PagerPayload) bool { return true }})
		v.start("primary")
		v.pass(time.Minute)
		v.raiseFrozen(scomtest.Alert{}, 2, 3, 4)
		v.staysOK(10 * time.Minute)
	},
}

// Only an alert that has ended at the destination since SCOM was to follow is a finding.
var frozenClosesSince = frozenFact{
	name:       "closes-since",
	hasFlag:    func(f ledger.Flags) bool { return !f.ClosesSince.IsZero() },
	serviceNow: true,
	keys:       `"SyncBack": [],`,
	past: func(v *vendorSite) {
		v.raiseFrozen(scomtest.Alert{}, 1, 2)
		v.untilMinute(55)
		v.now.CloseAlert(v.keyOf(frozenID(1)), "system")
		v.untilMinute(57)
		v.change("primary", `"SyncBack": []`, `"SyncBack": ["close"]`)
	},
	effect: func(v *vendorSite) {
		v.start("primary")
		v.pass(time.Minute)
		v.staysOK(2 * time.Minute)
		v.now.CloseAlert(v.keyOf(frozenID(2)), "system")
		v.endedThere(frozenID(2))
	},
}

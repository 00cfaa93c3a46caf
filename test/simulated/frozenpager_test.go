package simulated

import (
	"maps"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// The alerts in the frozen data folder of a node with a pager.
const (
	frozenOlder   = "f0000000-0000-4000-8000-000000000201" // raised before the pager's start, and never sent
	frozenWarning = "f0000000-0000-4000-8000-000000000202" // sent as a warning
	frozenRisen   = "f0000000-0000-4000-8000-000000000203" // sent as a warning and as an error, and a warning again since
	frozenSetBack = "f0000000-0000-4000-8000-000000000204" // closed with an older time than it was raised with
)

// Only the third format holds the severities that were sent, and times that went back. A LAM needs no severities, so this node has a pager.
// The files in testdata/nodes/pager are never written again.
func TestANodeResumesFromTheFolderOfEveryReleaseWithAPager(t *testing.T) {
	testmain.SkipUnlessReal(t)
	if *keepNode != "" {
		dir := t.TempDir()
		onPagersFolder(t, dir, func(w *world, _ *rig.Pager) { w.playPagersPast(true) })
		zipFolder(t, dir, filepath.Join("testdata", "nodes", "pager", *keepNode+".zip"))
	}
	forFrozenFolders(t, filepath.Join("testdata", "nodes", "pager"), func(t *testing.T, dir string) {
		onPagersFolder(t, dir, func(w *world, pager *rig.Pager) {
			w.playPagersPast(false)
			// While the node is stopped, so that only the folder can tell it which of these is a rise.
			w.escalate(frozenWarning)
			w.escalate(frozenRisen)
			w.start("primary")
			w.pass(10 * time.Minute) // with a reconcile
			got := map[string]int{}
			for id, times := range pager.Triggers() {
				got[id] = len(times)
			}
			want := map[string]int{frozenWarning: 1, frozenRisen: 1}
			if filepath.Base(t.Name()) == "v0-4abbe0e5.zip" { // it kept the highest severity that was sent, and did not record the fall
				delete(want, frozenRisen)
			}
			if !maps.Equal(got, want) {
				t.Errorf("triggers: got %v, want %v", got, want)
			}
			if _, sent := w.lams[0].Latest(frozenSetBack); sent {
				t.Error("the close with the older time was sent again")
			}
		})
	})
}

func onPagersFolder(t *testing.T, dir string, f func(w *world, pager *rig.Pager)) {
	synctest.Test(t, func(t *testing.T) {
		key := recipeSecrets["pagerduty-key"]
		w := newWorld(t, site{
			settings: quick + `"Destinations": [{"Name": "pager", "Type": "pagerduty", "Url": "http://127.0.0.9", "RoutingKey": "plain:` + key + `"}],`,
		})
		ln, err := w.net.Listen("127.0.0.9:80")
		if err != nil {
			t.Fatal(err)
		}
		pager := publishertest.NewPagerDuty(key)
		pager.Serve(ln)
		defer pager.Close()
		defer w.close()
		w.dataDir = dir
		f(w, &rig.Pager{PagerDuty: pager})
	})
}

// playPagersPast is like playFrozenPast, and must not change either.
func (w *world) playPagersPast(withNode bool) {
	until := func(minute int) { w.pass(time.Until(frozenMinute(minute))) }
	raise := func(id string) {
		w.group.Raise(scomtest.Alert{ID: id, Name: "disk full", Severity: scomtest.Warning, Priority: 1, PrincipalName: "sql07.contoso.com"})
	}
	raise(frozenOlder)
	until(10)
	if withNode {
		w.start("primary")
	}
	until(11)
	raise(frozenWarning)
	raise(frozenRisen)
	until(12)
	w.escalate(frozenRisen)
	until(13)
	w.group.Update(frozenRisen, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
	until(39)
	raise(frozenSetBack)
	until(40)
	w.group.StepClock(-20 * time.Minute)
	until(41)
	w.group.SetState(frozenSetBack, scomtest.Closed, "System")
	until(50)
	if withNode {
		w.checkTimesWentBack()
	}
}

// checkTimesWentBack keeps a folder from being frozen without what it is kept for.
func (w *world) checkTimesWentBack() {
	cursors, err := w.operator("primary").Cursors(w.t.Context(), time.Time{})
	if err != nil || len(cursors) != 2 {
		w.t.Fatalf("got the cursors %+v, %v; want those of the LAM and the pager", cursors, err)
	}
	for _, c := range cursors {
		if !c.Cursor.Before(frozenMinute(39)) {
			w.t.Fatalf("the cursor %+v was not set back", c)
		}
	}
	if e, _ := w.lams[0].Latest(frozenSetBack); e.ResolutionState != scomtest.Closed {
		w.t.Fatalf("the LAM has %+v, want the close with the older time", e)
	}
}

package simulated

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

var keepNode = flag.String("keep-node", "", "write testdata/nodes/`VERSION`.zip, once for each release")

// The alerts in a frozen data folder.
const (
	frozenDelivered = "f0000000-0000-4000-8000-000000000001"
	frozenFiltered  = "f0000000-0000-4000-8000-000000000002" // by the Filter
	frozenOrdered   = "f0000000-0000-4000-8000-000000000003" // held, and its send order waits
	frozenParked    = "f0000000-0000-4000-8000-000000000004"
	frozenClosed    = "f0000000-0000-4000-8000-000000000005" // its close request is done
	frozenClosing   = "f0000000-0000-4000-8000-000000000006" // its close request waits
	frozenUnhealthy = "f0000000-0000-4000-8000-000000000007" // its close request is parked
	frozenLate      = "f0000000-0000-4000-8000-000000000008" // delivered after an outage
	frozenUnsent    = "f0000000-0000-4000-8000-000000000009" // raised in the outage during which the node stopped
)

// A node that starts on the data folder of a release shows all that the folder holds, and finishes the work that was pending.
// The files in testdata/nodes are never written again.
func TestANodeResumesFromTheFolderOfEveryRelease(t *testing.T) {
	testmain.SkipUnlessReal(t)
	if *keepNode != "" {
		freezeNode(t, filepath.Join("testdata", "nodes", *keepNode+".zip"))
	}
	forFrozenFolders(t, filepath.Join("testdata", "nodes"), func(t *testing.T, dir string) {
		onFolder(t, dir, func(w *world) {
			w.playFrozenPast(false)
			w.start("primary")
			w.await("it leads", time.Minute, func() bool { return w.leads("primary") })
			w.checkFrozenState()
			w.checkFrozenRecord()
			w.checkFrozenHistory()
			w.checkFrozenWorkIsFinished()
		})
	})
}

// forFrozenFolders runs a subtest on a copy of each data folder that is kept in a folder of testdata.
func forFrozenFolders(t *testing.T, kept string, test func(t *testing.T, dir string)) {
	paths, err := filepath.Glob(filepath.Join(kept, "*.zip"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("there is no folder of any release: %v", err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			archive, err := zip.OpenReader(path)
			if err != nil {
				t.Fatal(err)
			}
			defer archive.Close()
			dir := t.TempDir()
			if err := os.CopyFS(dir, archive); err != nil {
				t.Fatal(err)
			}
			test(t, dir)
		})
	}
}

// onFolder runs f in a world whose single node has a real data folder and is not started yet.
func onFolder(t *testing.T, dir string, f func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{settings: noLow})
		defer w.close()
		w.dataDir = dir
		f(w)
	})
}

func freezeNode(t *testing.T, path string) {
	dir := t.TempDir()
	onFolder(t, dir, func(w *world) {
		w.start("primary")
		w.playFrozenPast(true)
	})
	zipFolder(t, dir, path)
}

func zipFolder(t *testing.T, dir, path string) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	archive := zip.NewWriter(file)
	if err := errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
}

// frozenMinute is a time of the frozen past; simulated time always starts at minute 0.
func frozenMinute(n int) time.Time { return time.Date(2000, 1, 1, 0, n, 0, 0, time.UTC) }

// playFrozenPast plays the half hour that the frozen folders record, so it must not change. Without the node it only brings SCOM, the
// LAM's faults and the clock to where they were when the node stopped.
func (w *world) playFrozenPast(withNode bool) {
	until := func(minute int) { w.pass(time.Until(frozenMinute(minute))) }
	raise := func(id, name string, priority int) {
		w.group.Raise(scomtest.Alert{
			ID: id, Name: name, Severity: scomtest.Error, Priority: priority, PrincipalName: "sql07.contoso.com",
			IsMonitorAlert: true, Unhealthy: id == frozenUnhealthy,
		})
	}
	refusing := publishertest.Faults{RejectIf: func(e []byte) bool { return bytes.Contains(e, []byte("poison")) }}
	w.lams[0].SetFaults(refusing)
	until(1)
	raise(frozenDelivered, "Größe", 1)
	raise(frozenFiltered, "held", 0)
	raise(frozenOrdered, "ordered", 0)
	raise(frozenParked, "poison", 1)
	raise(frozenClosed, "closed", 1)
	raise(frozenClosing, "closing", 1)
	raise(frozenUnhealthy, "unhealthy", 1)
	for i := range 10 { // an alert is parked only while the LAM accepts others
		until(2 + i)
		raise(fmt.Sprintf("f0000000-0000-4000-8000-0000000001%02d", i), "other", 1)
	}
	until(16)
	w.lams[0].SetFaults(publishertest.Faults{Status: 502})
	raise(frozenLate, "late", 1)
	until(20)
	w.lams[0].SetFaults(refusing)
	until(24)
	if withNode {
		w.ask("primary", frozenClosed, "")
		w.ask("primary", frozenUnhealthy, "")
	} else {
		w.group.SetState(frozenClosed, scomtest.Closed, `CONTOSO\svc-moogsoft`)
	}
	until(26)
	if withNode {
		w.change("primary", `"ConnectorName"`, `"MaxBatchEvents": 77, "ConnectorName"`)
	}
	until(28)
	w.lams[0].SetFaults(publishertest.Faults{Status: 502})
	w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alertresolutionstates", Status: 503})
	raise(frozenUnsent, "unsent", 1)
	until(29)
	if withNode {
		w.ask("primary", frozenClosing, "")
		if _, err := w.operator("primary").Send(w.t.Context(), v1.SendOrder{Alert: frozenOrdered}); err != nil {
			w.t.Fatal(err)
		}
	}
	until(31)
}

func (w *world) checkFrozenState() {
	t, ctx, node := w.t, w.t.Context(), w.operator("primary")
	if s := w.settingsOf("primary"); s.Version != 2 || !strings.Contains(s.Text, `"MaxBatchEvents": 77`) {
		t.Errorf("settings: got %+v, want the second version", s)
	}
	parked, err := node.Parked(ctx)
	if err != nil || len(parked) != 1 || parked[0].Alert != frozenParked || parked[0].Status != 400 || parked[0].Host != "sql07.contoso.com" {
		t.Errorf("parked alerts: got %+v, %v; want %s with its payload's host", parked, err, frozenParked)
	}
	outbox, err := node.Outbox(ctx)
	if err != nil || len(outbox.Entries) != 1 || outbox.Entries[0].Alert != frozenClosing || outbox.Entries[0].State != scomtest.Closed {
		t.Errorf("waiting requests: got %+v, %v; want the close of %s", outbox.Entries, err, frozenClosing)
	}
	if !slices.ContainsFunc(outbox.Settled, func(e v1.SettledEntry) bool { return e.Alert == frozenClosed && e.Status == "closed" }) {
		t.Errorf("settled requests: got %+v, want the close of %s", outbox.Settled, frozenClosed)
	}
	refused, err := node.ParkedRequests(ctx)
	if err != nil || len(refused) != 1 || refused[0].Alert != frozenUnhealthy {
		t.Errorf("parked requests: got %+v, %v; want that of %s", refused, err, frozenUnhealthy)
	}
}

// frozenEarly reports whether the subtest's folder is from a release up to 854f264.
func (w *world) frozenEarly() bool {
	return slices.Contains([]string{"v0-8674215.zip", "v0-854f264.zip"}, filepath.Base(w.t.Name()))
}

func (w *world) checkFrozenRecord() {
	echo := v1.TracedDelivered
	if w.frozenEarly() { // they did not send the echo of a close
		echo = v1.TracedQuiet
	}
	for _, want := range []struct {
		id, name, fate string
		minute         int // in which it has a step
	}{
		{frozenDelivered, "Größe", v1.TracedDelivered, 1},
		{frozenFiltered, "held", v1.TracedHeld, 1},
		{frozenParked, "poison", v1.TracedParked, 1},
		{frozenLate, "late", v1.TracedLate, 20},
		{frozenClosed, "closed", echo, 24},
	} {
		found := w.trace("primary", want.id).Alerts
		if len(found) != 1 {
			w.t.Errorf("trace: got %+v, want %+v", found, want)
			continue
		}
		got := found[0]
		hasStep := slices.ContainsFunc(got.Steps, func(s v1.TracedStep) bool { return s.At.Truncate(time.Minute).Equal(frozenMinute(want.minute)) })
		if got.Fate != want.fate || got.Name != want.name || got.Host != "sql07.contoso.com" || got.Pipeline != "alerts/default" || !hasStep {
			w.t.Errorf("trace: got %+v, want %+v", got, want)
		}
	}
}

func (w *world) checkFrozenHistory() {
	h := w.past("primary")
	var got [][3]int
	for _, s := range h.Slots {
		if !s.From.Before(frozenMinute(0)) && s.From.Before(frozenMinute(30)) {
			got = append(got, [3]int{s.Delivered, s.HeldBack, s.Late})
		}
	}
	want := [][3]int{{14, 2, 0}, {2, 0, 1}}
	if w.frozenEarly() { // they sent no echo, and counted the same two alerts as held back again under the second version of the settings
		want[1] = [3]int{1, 2, 1}
	}
	if !slices.Equal(got, want) || !h.Since.Equal(frozenMinute(0)) {
		w.t.Errorf("delivered, held back and late in each quarter of an hour since %v: got %v, want %v", h.Since, got, want)
	}
	if !slices.ContainsFunc(h.Faults, func(f v1.HistoryFault) bool {
		return f.Level == v1.Stopped && f.From.Equal(frozenMinute(16)) && f.Late == 1
	}) {
		w.t.Errorf("got the faults %+v, want the outage from minute 16 on", h.Faults)
	}
}

func (w *world) checkFrozenWorkIsFinished() {
	received := func(id string) bool { _, ok := w.lams[0].Latest(id); return ok }
	w.lams[0].SetFaults(publishertest.Faults{})
	w.consoles[0].Heal()
	w.await("the send order is carried out", 5*time.Minute, func() bool { return received(frozenOrdered) })
	w.await("the undelivered alert arrives", 5*time.Minute, func() bool { return received(frozenUnsent) })
	w.await("the close request is carried out", 5*time.Minute, func() bool { return w.closedIn([]string{frozenClosing}) == 1 })
	w.pass(5 * time.Minute) // with a reconcile
	for _, id := range []string{frozenDelivered, frozenLate, frozenFiltered} {
		if received(id) {
			w.t.Errorf("%s was sent, although it was delivered or held back before", id)
		}
	}
}

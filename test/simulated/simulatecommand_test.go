package simulated

import (
	"io/fs"
	"os"
	"reflect"
	"testing"
	"time"

	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// footprint returns what simulate must not change: SCOM, the LAM, and the node's folder with its DataDir.
func (w *world) footprint() []any {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(w.folder("primary")), ".", func(name string, d fs.DirEntry, err error) error {
		files[name] = "folder"
		if err == nil && !d.IsDir() {
			files[name] = w.readFile(name)
		}
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return []any{w.group.Snapshot(), w.lams[0].Counts().Requests, files}
}

func (w *world) expectFootprint(before []any) {
	w.t.Helper()
	if !reflect.DeepEqual(w.footprint(), before) {
		w.t.Error("a simulation has changed SCOM, the LAM or the node's folder")
	}
}

// openMoogsoft starts a Moogsoft, and returns the command that compares with its alerts.
func (w *world) openMoogsoft() (m *publishertest.Moogsoft, compare string) {
	m = publishertest.NewMoogsoft(w.lams[0], nil)
	w.t.Cleanup(w.serve("127.0.4.1:80", m))
	password := w.writeFile("graze-password", "\ufeff"+publishertest.GrazePassword+"\r\n")
	return m, "simulate --moogsoft http://127.0.4.1 --moogsoft-password-file " + password
}

func TestSimulateSaysWhyAlertsOfTheOldConnectorAreNotSent(t *testing.T) {
	const keys = `"Filter": "severity != 'Information'", "AuthTokenRequired": true, "AuthTokenCode": "plain:` + rig.OldLAMToken + `",`
	atTerminal(t, site{scom: scomtest.Options{DuplicateEvery: 1}, settings: keys}, func(w *world) {
		moogsoft, compare := w.openMoogsoft()
		old := rig.OldConnector{Group: w.group, Moogsoft: moogsoft, URL: "http://old:8085"}
		w.runs(compare, 1, "NOTHING TO COMPARE")
		old.Send(scomtest.Alert{Name: "only \x1b[2Jnews", Severity: scomtest.Information})
		w.runs(compare, 3, "Simulated 1 alerts", "NO FIELD WAS COMPARED", `1 not sent: filtered out by severity != "Information"`)

		old.Send(rig.NewAlert("disk full"))
		w.group.SetState(old.Send(rig.NewAlert("closed now")), scomtest.Closed, "somebody")
		old.Send(scomtest.Alert{Name: "closed last week", ResolutionState: scomtest.Closed, LastModified: time.Now().AddDate(0, 0, -7)})
		w.group.Delete(old.Send(rig.NewAlert("groomed")))
		moogsoft.Store(publishertest.Fields{"signature": "an event", "external_id": "1000", "agent": "SCOM", "severity": 2})
		moogsoft.Store(publishertest.Fields{"signature": "cleared", "external_id": "1001", "agent": "SCOM", "severity": 0})
		w.group.Raise(rig.NewAlert("never sent"))
		w.runs(compare, 0, "Of 6 open alerts of the old connector, we would send 1.", "also send 1 open alert that Moogsoft does not have",
			"1 not sent: closed in SCOM alert 3", "1 not sent: closed in SCOM before InitialLookback", "1 not sent: not in SCOM", "1 not sent: external_id is not",
			"severity differs in 1 of 1", "custom_info.overflow.auth_token differs", "posted to the old address", "!t0ken", "!\x1b", "!sample")
		w.runs(compare+" --moogsoft-limit 2", 0, "This is a sample", "Of 2 open alerts", "!also send")
		result := decoded[struct {
			Tried    int
			Direct   bool
			Moogsoft preview.ComparisonResult
		}](w, w.runs(compare+" --json", 0))
		if !result.Direct || result.Tried == 0 || result.Moogsoft.Fields[0].Field != "signature" || len(result.Moogsoft.NotSent) != 5 {
			w.t.Errorf("got %+v", result)
		}

		logons := w.consoles[0].Counters().Logons
		w.runs(compare+" --moogsoft-user operator", 1, "role Grazer")
		w.runs(compare+" --moogsoft-ca "+w.file("graze-password"), 1, "--moogsoft-ca")
		w.runs(compare+" --moogsoft-limit 5001", 2, "1 to 5000")
		w.runs("simulate --moogsoft-user me", 2, "--moogsoft URL")
		w.runs("doctor --moogsoft http://127.0.4.1", 2, "needs --probe-lam")
		if w.consoles[0].Counters().Logons != logons {
			w.t.Error("a mistake in the flags has cost a log-on at SCOM")
		}
	})
}

func TestSimulateNamesTheSettingThatHoldsAnAlertBack(t *testing.T) {
	const member, other = "11111111-0000-0000-0000-000000000001", "11111111-0000-0000-0000-000000000002"
	s := site{scom: scomtest.Options{Groups: map[string][]string{"SQL": {member}}}, settings: `"Destinations": [{"Name": "sql", "Groups": ["SQL"]}],`}
	atTerminal(t, s, func(w *world) {
		moogsoft, compare := w.openMoogsoft()
		old := rig.OldConnector{Group: w.group, Moogsoft: moogsoft}
		old.Send(scomtest.Alert{Name: "of a member", Severity: scomtest.Error, ObjectID: member})
		old.Send(scomtest.Alert{Name: "of another", Severity: scomtest.Error, ObjectID: other})
		w.writeFile(settings.ClusterFileName, w.clusterText(), `"MoogUrl"`, `"Destination": "sql", "MoogUrl"`)
		w.runs(compare+" --moogsoft-destination sql", 0, "we would send 1.", "1 not sent: filtered out by Groups alert 2")
		w.writeFile(settings.ClusterFileName, w.readFile(settings.ClusterFileName), `"ConnectorName"`, `"FirstStart": "now", "ConnectorName"`)
		w.runs(compare+" --moogsoft-destination sql", 3, `1 not sent: FirstStart is "now"`, "1 not sent: filtered out by Groups")
	})
}

func TestSimulateWorksBeforeWhileAndAfterTheNodeRuns(t *testing.T) {
	atTerminal(t, site{}, func(w *world) {
		moogsoft, compare := w.openMoogsoft()
		id := rig.OldConnector{Group: w.group, Moogsoft: moogsoft}.Send(rig.NewAlert("disk full"))
		none := w.writeFile("none.json", w.clusterText(), `"ConnectorName"`, `"Filter": "name == 'x'", "ConnectorName"`, "plain:simulated", "plain:(hidden)")
		broken := w.writeFile("broken.json", w.clusterText(), `"ConnectorName"`, "\nConnectorName")
		each := func(way string) {
			w.t.Helper()
			w.runs("simulate", 0, way, "1 of the 1 alerts would be sent")
			w.runs("simulate --alert "+id, 0, "Its event:", `"signature": "CONTOSO-MG::`+id)
			w.runs("simulate "+none, 3, "1 that are sent now would be filtered out")
			w.runs("simulate "+broken, 1, broken+":2:", "correct these lines", "!SCOM")
		}
		each("No node is running here, so this command has read SCOM itself, with " + w.file(settings.ClusterFileName))
		w.runs("simulate --url http://127.0.0.1:8085", 1, "cannot reach")

		w.startNodes()
		w.awaitDelivered(time.Minute)
		each("The running node reads SCOM, with settings version 1")
		w.runs(compare, 0, "not through the running node", "Left out: 1 alert that scomconnector itself has sent", "signature differs in 1 of 1")

		w.stop("primary")
		w.writeFile(settings.ClusterFileName, w.readFile("none.json")) // is not in use
		before := w.footprint()
		each("has read SCOM itself, with settings version 1")
		w.expectFootprint(before)
	})
}

func TestSimulateTriesTheNextConsoleButNoRefusedAccountAgain(t *testing.T) {
	atTerminal(t, site{consoles: 3, scom: scomtest.Options{Version: "2019"}}, func(w *world) {
		expectBadLogons := func(want int) {
			w.t.Helper()
			if got := w.group.BadLogons(scomtest.DefaultAccount.User); got != want {
				w.t.Errorf("got %d refused log-ons, want %d", got, want)
			}
		}
		w.consoles[0].Close()
		id := w.group.Raise(diskFull)
		w.runs("simulate --alert "+id, 0, `"signature": "scom1::`+id) // SCOM 2019 does not name its group

		w.changePassword("changed")
		w.runs("simulate", 1, "may lock the account", "scomconnector doctor")
		expectBadLogons(1)

		w.start("primary")
		w.await("the node pauses its log-ons", time.Minute, func() bool { return doctor.LogOnPauseReason(w.status("primary")) != "" })
		ofTheNode := w.group.BadLogons(scomtest.DefaultAccount.User)
		w.runs("simulate --noise", 1, "logons are paused to avoid a lockout")
		expectBadLogons(ofTheNode)
	})
}

package processes

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

const compareLine = "simulate --moogsoft https://moog.contoso.com"

func TestSimulateSaysWhyAlertsOfTheOldConnectorAreNotSent(t *testing.T) {
	rig.Parallel(t)
	s := newOldSite(t, rig.TestbedOptions{
		SCOM:            scomtest.Options{DuplicateEvery: 1},
		ClusterSettings: `"Filter": "severity != 'Information'", "AuthTokenRequired": true, "AuthTokenCode": "plain:lam-t0ken-7731",`,
	}, nil)
	s.run(compareLine, 1, "NOTHING TO COMPARE")
	s.sentByOld(scomtest.Alert{Name: "only \x1b[2Jnews", Severity: scomtest.Information})
	s.run(compareLine, 3, "Simulated 1 alerts", "NO FIELD WAS COMPARED", `1 not sent: filtered out by severity != "Information"`)

	s.sentByOld(scomtest.Alert{Name: "disk full", Severity: scomtest.Error})
	s.Group.SetState(s.sentByOld(rig.NewAlert("closed now")), scomtest.Closed, "somebody")
	s.sentByOld(scomtest.Alert{Name: "closed last week", ResolutionState: scomtest.Closed, LastModified: time.Now().AddDate(0, 0, -7)})
	s.Group.Delete(s.sentByOld(rig.NewAlert("groomed")))
	s.moogsoft.Store(publishertest.Fields{"signature": "an event", "external_id": "1000", "agent": "SCOM", "severity": 2})
	s.moogsoft.Store(publishertest.Fields{"signature": "cleared", "external_id": "1001", "agent": "SCOM", "severity": 0})
	s.Group.Raise(scomtest.Alert{Name: "never sent", Severity: scomtest.Error})
	out := s.run(compareLine, 0, "Of 6 open alerts of the old connector, we would send 1.", "also send 1 open alert that Moogsoft does not have",
		"1 not sent: closed in SCOM alert 3", "1 not sent: closed in SCOM before InitialLookback", "1 not sent: not in SCOM", "1 not sent: external_id is not",
		"severity differs in 1 of 1", "custom_info.overflow.auth_token differs", "posted to the old address")
	if strings.Contains(out, "t0ken") || strings.Contains(out, "\x1b") || strings.Contains(out, "sample") {
		t.Error("it prints the LAM's token or a control character, or calls all alerts a sample")
	}
	if out := s.run(compareLine+" --moogsoft-limit 2", 0, "This is a sample", "Of 2 open alerts"); strings.Contains(out, "also send") {
		t.Error("a sample cannot show what Moogsoft lacks")
	}
	var result struct {
		Tried    int
		Direct   bool
		Moogsoft preview.ComparisonResult
	}
	_, out, _ = strings.Cut(s.run(compareLine+" --json", 0), "\n") // the first line warns of http://
	if err := json.Unmarshal([]byte(out), &result); err != nil || !result.Direct || result.Tried == 0 ||
		result.Moogsoft.Fields[0].Field != "signature" || len(result.Moogsoft.NotSent) != 5 {
		t.Errorf("got %+v, %v", result, err)
	}

	logons := s.Console.Counters().Logons
	s.run(compareLine+" --moogsoft-user operator", 1, "role Grazer")
	s.run(compareLine+" --moogsoft-ca "+s.Path("graze-password"), 1, "--moogsoft-ca")
	s.run(compareLine+" --moogsoft-limit 5001", 2, "1 to 5000")
	s.run("simulate --moogsoft-user me", 2, "--moogsoft URL")
	s.run("doctor --moogsoft https://moog.contoso.com", 2, "needs --probe-lam")
	if s.Console.Counters().Logons != logons {
		t.Error("a mistake in the flags has cost a log-on at SCOM")
	}
}

func TestSimulateNamesTheSettingThatHoldsAnAlertBack(t *testing.T) {
	rig.Parallel(t)
	const member, other = "11111111-0000-0000-0000-000000000001", "11111111-0000-0000-0000-000000000002"
	s := newOldSite(t, rig.TestbedOptions{SCOM: scomtest.Options{Groups: map[string][]string{"Contoso.SQL": {member}}}}, nil)
	s.sentByOld(scomtest.Alert{Name: "of a member", Severity: scomtest.Error, ObjectID: member})
	s.sentByOld(scomtest.Alert{Name: "of another", Severity: scomtest.Error, ObjectID: other})
	own := filepath.Join(s.Procs[0].Dir, "SCOMConnectorConfig.json")
	s.EditFile(own, `"MoogUrl"`, `"Destination": "sql", "MoogUrl"`,
		`"ConnectorName"`, `"Destinations": [{"Name": "sql", "Groups": ["Contoso.SQL"]}], "ConnectorName"`)
	s.run(compareLine+" --moogsoft-destination sql", 0, "we would send 1.", "1 not sent: filtered out by Groups alert 2")
	s.EditFile(own, `"ConnectorName"`, `"FirstStart": "now", "ConnectorName"`)
	s.run(compareLine+" --moogsoft-destination sql", 3, `1 not sent: FirstStart is "now"`, "1 not sent: filtered out by Groups")
}

func TestSimulateDoesNotLogOnWhileTheNodePausesTheAccount(t *testing.T) {
	rig.Parallel(t)
	s := newOldSite(t, rig.TestbedOptions{}, nil)
	user := scomtest.DefaultAccount.User
	s.Group.SetPassword(user, "changed")
	s.Procs[0].Start()
	rig.Await(t, "the node shows the refusal", time.Minute, func() bool {
		status, err := s.Procs[0].Status()
		return err == nil && doctor.LogOnPauseReason(status) != ""
	})
	s.run(compareLine, 1, "logons are paused to avoid a lockout")
	if n := s.Group.BadLogons(user); n != 1 {
		t.Errorf("%d refused log-ons, want only the node's", n)
	}
}

func TestSimulateWorksBeforeWhileAndAfterTheNodeRuns(t *testing.T) {
	rig.Parallel(t)
	s := newOldSite(t, rig.TestbedOptions{}, nil)
	node, id := s.Procs[0], s.sentByOld(scomtest.Alert{Name: "disk full", Severity: scomtest.Error})
	own := filepath.Join(node.Dir, "SCOMConnectorConfig.json")
	text := string(s.ReadFile(own))
	none, broken := s.Path("none.json"), s.Path("broken.json")
	s.WriteFile(none, strings.NewReplacer(`"ConnectorName"`, `"Filter": "name == 'x'", "ConnectorName"`, "plain:simulated", "plain:(hidden)").Replace(text))
	s.WriteFile(broken, strings.Replace(text, `"ConnectorName"`, `ConnectorName`, 1))
	each := func(way string) {
		t.Helper()
		s.run("simulate", 0, way, "1 of the 1 alerts would be sent")
		s.run("simulate --alert "+id, 0, "Its event:", `"signature": "CONTOSO-MG::`+id)
		s.run("simulate "+none, 3, "1 that are sent now would be filtered out")
		if out := s.run("simulate "+broken, 1, broken+":3:", "correct these lines"); strings.Contains(out, "SCOM") {
			t.Error("a syntax error is blamed on SCOM, or on another file")
		}
	}
	each("No node is running here, so this command has read SCOM itself, with " + own)
	s.run("simulate --url "+node.URL, 1, "cannot reach")

	node.Start()
	s.AwaitAllDelivered(time.Minute)
	each("The running node reads SCOM, with settings version 1")
	s.run(compareLine, 0, "not through the running node", "Left out: 1 alert that scomconnector itself has sent", "signature differs in 1 of 1")

	if err := node.Stop(); err != nil {
		t.Fatal(err)
	}
	s.WriteFile(own, string(s.ReadFile(none))) // is not in use
	check := s.unchanged()
	each("has read SCOM itself, with settings version 1")
	check()
}

func TestSimulateTriesTheNextConsoleButNoRefusedAccountAgain(t *testing.T) {
	rig.Parallel(t)
	s := newOldSite(t, rig.TestbedOptions{SCOM: scomtest.Options{Version: "2019"}}, nil)
	id := s.Group.Raise(rig.NewAlert("disk full"))
	file := filepath.Join(s.Procs[0].Dir, "SCOMConnectorConfig.json")
	second := rig.Listen(t)
	console := s.Group.Console(scomtest.ConsoleOptions{})
	console.Serve(second)
	defer console.Close()
	entry := func(name, address string) string {
		return `{"ScomAddressHost": "` + name + `", "Url": "http://` + address + `/OperationsManager", ` + rig.SCOMAccountSettings + `}, `
	}
	s.EditFile(file, `"ScomServers": [`, `"ScomServers": [`+entry("down", freeport.Reserve(t))+entry("second", second.Addr().String()))
	s.run("simulate --alert "+id, 0, `"signature": "down::`+id) // SCOM 2019 does not name its group

	s.Group.SetPassword(scomtest.DefaultAccount.User, "changed")
	s.run("simulate", 1, "may lock the account", "scomconnector doctor")
	if n := s.Group.BadLogons(scomtest.DefaultAccount.User); n != 1 {
		t.Errorf("%d refused log-ons, want 1", n)
	}
}

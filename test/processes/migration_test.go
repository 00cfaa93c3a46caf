package processes

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// migrationSteps are the commands and the Mapping that docs/migrate.md prints, which must be in this order.
type migrationSteps struct{ install, compare, mapping, prove, start, status string }

func readMigrationSteps(t *testing.T) (m migrationSteps) {
	var lines []string
	for _, block := range rig.ReadManualPage(t, "docs/migrate.md").Blocks {
		for line := range strings.Lines(block) {
			lines = append(lines, strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(line), "sudo "), "scomconnector "))
		}
	}
	steps := []*string{&m.install, &m.compare, &m.mapping, &m.prove, &m.start, &m.status}
	begins := []string{"init --install --import ", "simulate --moogsoft ", `"Mapping"`, "doctor --probe-lam --moogsoft ", "service start", "status"}
	if !slices.EqualFunc(lines, begins, strings.HasPrefix) {
		t.Fatalf("docs/migrate.md has the steps %q, want %q", lines, begins)
	}
	for i, line := range lines {
		*steps[i] = line
	}
	return m
}

// install imports the old connector's file, for a site that keeps the original moobot.
// A test may install no service, so it adds --dir, and later starts the process itself.
func (s *oldSite) install(line string) (settingsFile string) {
	var plants struct {
		ScomServers []struct{ Url string }
		MoogServers []struct{ MoogUrl string }
	}
	must(s.t, json.Unmarshal(s.ReadFile(filepath.Join(s.Procs[0].Dir, "SCOMConnectorConfig.json")), &plants))
	old := s.Path("SCOMConnectorConfig.json")
	s.WriteFile(old, fmt.Sprintf(`{"ScomServers": [{"ScomAddressHost": "127.0.0.1", "Url": %q, "Domain": "CONTOSO", "UserId": "svc-moogsoft",
		"Password": "bm90IGEgcGFzc3dvcmQg/w==", "Priority": 1}], "MoogServers": [{"MoogUrl": %q, "IsSslEnabled": false}],
		"IsPrimary": true, "SCOMConnectorRestUrl": %q, "AlertPollCycleTime": 45, "Version": "4.3 (Advanced)"}`,
		plants.ScomServers[0].Url, plants.MoogServers[0].MoogUrl, s.oldURL))
	s.WriteFile(s.Path("scom-password"), "simulated\n")
	s.Procs[0].Dir, s.Procs[0].URL = s.Path("installed"), s.oldURL
	out := s.RunCommand(append(strings.Fields(strings.Replace(line, "Configs/SCOMConnectorConfig.json", old, 1)),
		"--no-https", "--primary", "127.0.0.1", "--dir", s.Procs[0].Dir, "--out", s.Path("setup"), "--password-file", s.Path("scom-password"))...)
	if !strings.Contains(out, "stays stopped") || s.Receiver.Counts().Events > 0 {
		s.t.Errorf("the LAM has %d events, and init says:\n%s", s.Receiver.Counts().Events, out)
	}
	return filepath.Join(s.Procs[0].Dir, "SCOMConnectorConfig.json")
}

func TestTheMigrationPageIsFollowed(t *testing.T) {
	t.Parallel()
	steps := readMigrationSteps(t)
	// tried follows the page up to the proof, while the old connector has the port.
	tried := func(t *testing.T, mapping publishertest.Mapping) (s *oldSite, ids []string, stopOld func()) {
		rig.ParallelLong(t)
		s = newOldSite(t, mapping)
		old := rig.OldConnector{Group: s.Group, Moogsoft: s.moogsoft, URL: s.oldURL}
		for _, name := range []string{"disk full", "service down", "slow query"} {
			ids = append(ids, old.Send(scomtest.Alert{Name: name, Severity: scomtest.Warning}))
		}
		stopOld = s.oldConnector()
		file := s.install(steps.install)
		logons := s.Console.Counters().Logons
		check := s.unchanged()
		s.run(steps.compare, 0, "has read SCOM itself", "Of 3 open alerts of the old connector, we would send 3. signature differs in 3 of 3",
			"Moogsoft sql07.contoso.com::", "ours CONTOSO-MG::", "DUPLICATES", "agent_location differs in 3 of 3")
		check()
		if n := s.Console.Counters().Logons - logons; n != 1 || s.Console.Sessions() != 0 {
			t.Errorf("%d log-ons and %d sessions left, want one and none", n, s.Console.Sessions())
		}
		s.EditFile(file, `"ScomServers"`, steps.mapping+`"ScomServers"`)
		s.run(steps.compare, 0, "signature is the same in all 3")
		return s, ids, stopOld
	}

	t.Run("the LAM drops events", func(t *testing.T) {
		s, _, _ := tried(t, publishertest.DropAll)
		s.run("doctor --probe-lam", 0, "arrival: a LAM may accept an event and then drop it")
		s.run(steps.prove+" --moogsoft-wait 1s", 1, "arrival: the LAM accepted the event and dropped it", "The failures above prevent delivery")
		if alerts := s.moogsoft.Alerts(); len(alerts) != 3 {
			t.Errorf("Moogsoft has %v", alerts)
		}
	})

	t.Run("the LAM works", func(t *testing.T) {
		conf, err := os.ReadFile("../../deploy/moogsoft/scom_rest_lam.conf")
		if err != nil {
			t.Fatal(err)
		}
		s, ids, stopOld := tried(t, publishertest.MappingFromRules(string(conf)))
		inSCOM := s.Group.Snapshot()
		s.run(steps.prove, 0, "arrival: Moogsoft has the event as alert 4", "fields: all are stored as they were sent", "clear: alert 4 is cleared")
		if !reflect.DeepEqual(inSCOM, s.Group.Snapshot()) {
			t.Error("the proof has changed SCOM")
		}

		stopOld()
		s.Group.Raise(rig.NewAlert("raised during the cut-over"))
		s.Procs[0].Start()
		s.AwaitAllDelivered(time.Minute)
		rig.Await(t, "the status is OK", time.Minute, func() bool {
			code, _ := rig.RunProgram(t, nil, steps.status, "--node", filepath.Join(s.Procs[0].Dir, "node.json"))
			return code == 0
		})
		alerts := s.moogsoft.Alerts()
		if len(alerts) != 5 || alerts[0]["count"] == 1 || alerts[3]["severity"] != 0 {
			t.Errorf("want three merged alerts, the cleared test and the new one; Moogsoft has %v", alerts)
		}
		// What the old moobot posts for an old alert, and for the test alert if a LAM has replaced its agent.
		if code := s.closeAtOldAddress(alerts[3]["external_id"]); code != http.StatusBadRequest {
			t.Errorf("a close of the test alert gets %d", code)
		}
		if code := s.closeAtOldAddress(ids[0]); code != http.StatusOK {
			t.Errorf("a close of an old alert gets %d", code)
		}
		rig.Await(t, "SCOM has closed it", time.Minute, func() bool { a, _ := s.Group.Get(ids[0]); return a.ResolutionState == scomtest.Closed })
	})
}

// oldConnector has the old port until stop is called. It must be sent neither settings nor close requests.
func (s *oldSite) oldConnector() (stop func()) {
	ln, err := net.Listen("tcp", strings.TrimPrefix(s.oldURL, "http://"))
	if err != nil {
		s.t.Fatal(err)
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			s.t.Errorf("the old connector gets %s %s", r.Method, r.URL)
		}
		http.NotFound(w, r)
	})}
	go server.Serve(ln)
	stop = func() { server.Close() }
	s.t.Cleanup(stop)
	return stop
}

func (s *oldSite) closeAtOldAddress(id any) (status int) {
	res, err := http.Post(s.oldURL+"/event_post/", "application/json", strings.NewReader(fmt.Sprintf(`{"id": %q, "detail": "Closed"}`, id)))
	if err != nil {
		s.t.Fatal(err)
	}
	res.Body.Close()
	return res.StatusCode
}

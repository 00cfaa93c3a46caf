package doctor

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/capture"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// bundle writes both files, and returns the files in the zip by name.
func (w *ward) bundle() map[string]string {
	w.t.Helper()
	var zipped bytes.Buffer
	if err := CollectBundle(w.t.Context(), w.written()).WriteZip(&zipped); err != nil {
		w.t.Fatal(err)
	}
	z, err := zip.NewReader(bytes.NewReader(zipped.Bytes()), int64(zipped.Len()))
	if err != nil {
		w.t.Fatal(err)
	}
	files := map[string]string{}
	for _, f := range z.File {
		text, err := fs.ReadFile(z, f.Name)
		if files[f.Name] = string(text); err != nil {
			w.t.Fatal(err)
		}
		if f.Name != "contents.txt" && !strings.Contains(files["contents.txt"], "  "+f.Name+"  ") {
			w.t.Errorf("%s is not listed in\n%s", f.Name, files["contents.txt"])
		}
	}
	return files
}

func mustHold(t *testing.T, files map[string]string, want map[string]string) {
	t.Helper()
	for name, text := range want {
		if !strings.Contains(files[name], text) {
			t.Errorf("there is no %q in %s:\n%.2000s", text, name, files[name])
		}
	}
}

func TestTheBundleHasTheShapeOfAlertsAndNoneOfTheirTexts(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1801", "2019UR1", "2022"} {
		w := newWard(t, scomtest.Options{Version: version, DuplicateEvery: -1}, publishertest.Options{})
		id := w.group.Raise(scomtest.Alert{Name: "Payroll database is offline", Description: "ask Payroll"})
		w.group.SetState(id, scomtest.Closed, "Payroll")
		text := w.bundle()["scom-answers.json"]
		for _, private := range []string{"Payroll", id, "svc-moogsoft", "CONTOSO", "simulated"} {
			if strings.Contains(text, private) {
				t.Errorf("%s: %q is in\n%s", version, private, text)
			}
		}
		var answers []capture.Response
		if err := json.Unmarshal([]byte(text), &answers); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, a := range answers {
			_, _ = rest.NewRowsReader().Read(bytes.NewReader(a.Body), func(r alert.Row) error { // most answers have no rows
				if r.Err == nil {
					got = fmt.Sprint(r.Alert.Name, r.Alert.ResolutionState)
				}
				return nil
			})
		}
		if want := strings.Repeat("x", 27) + "255"; got != want {
			t.Errorf("%s: the captured alert reads %q, want %q, in\n%s", version, got, want, text)
		}
	}
}

func TestTheBundleHasEachNodesStatusTheSettingsAndTheEndOfTheLog(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	other := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(v1.Status{Node: "secondary", Version: "v9.9.9"}) // the test sees what is missing
	}))
	defer other.Close()
	w.node = swap(w.node, `}] }`, `}, {"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "127.0.0.1:2", "Url": "`+other.URL+`"}] }`)
	w.more = `"ConnectorName": "emea", /* the password is hunter22 */ "AuthTokenCode": "plain:hunter22",`
	if err := os.Mkdir(filepath.Join(w.dir, "data", "logs"), 0o700); err != nil {
		t.Fatal(err)
	}
	w.put("data/logs/scomconnector.log", "first\n"+strings.Repeat("a line\n", maxLogBytes/7+1)+"last\n")
	w.put("data/logs/crash.log", "goroutine 1")
	files := w.bundle()
	mustHold(t, files, map[string]string{
		"versions.txt": "node primary: unreachable\nnode secondary: v9.9.9\nSCOM at scom1: ", "status/secondary.json": `"v9.9.9"`,
		"doctor.txt": "scom scom1 poll", "doctor.json": `"hops"`, "contents.txt": "name your hosts, accounts and alerts",
		"settings/node.json": `"NodeID": "primary"`, "settings/SCOMConnectorConfig.json": `"ConnectorName": "emea"`, "log/crash.log": "goroutine 1",
	})
	if log := files["log/scomconnector.log"]; !strings.HasPrefix(log, "a line\n") || !strings.HasSuffix(log, "last\n") || len(log) > maxLogBytes {
		t.Errorf("the log has %d bytes and begins with %.20q", len(log), log)
	}
	if strings.Contains(fmt.Sprint(files), "hunter22") {
		t.Errorf("the token is in the bundle:\n%s", files["settings/SCOMConnectorConfig.json"])
	}
}

func TestABundleIsWrittenWhateverIsBroken(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault   func(*ward)
		missing string
	}{
		"SCOM is down":   {func(w *ward) { w.consoles[0].Close() }, "MISSING: SCOM was not queried, or did not respond"},
		"a mistyped key": {func(w *ward) { w.more = `"Pasword": "hunter22",` }, "MISSING: it has errors"},
		"no node.json":   {func(w *ward) { w.node = `{"Pasword": "hunter22"` }, "MISSING: node.json cannot be used"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			c.fault(w)
			files := w.bundle()
			mustHold(t, files, map[string]string{"contents.txt": c.missing, "doctor.txt": "fail ", "versions.txt": "this program"})
			if strings.Contains(fmt.Sprint(files), "hunter22") {
				t.Errorf("the password is in the bundle: %v", files)
			}
		})
	}
}

func TestATokenInClearIsAWarning(t *testing.T) {
	var p reportPart
	p.warnOfUnencryptedToken("https://c1.invalid", "token")
	p.warnOfUnencryptedToken("http://c1.invalid", "")
	p.warnOfUnencryptedToken("http://c1.invalid", "token")
	if len(p.checks) != 1 || p.checks[0].Result != ResultWarning {
		t.Errorf("got %v, want one warning", p.checks)
	}
}

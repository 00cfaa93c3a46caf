package processes

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// The webhook has keys in the paths of Url and CloseUrl, and repeats them in each response. It
// accepts one alert, and then refuses everything with HTTP 200.
func TestAWebhooksAnswersAreShownAndItsPathIsNot(t *testing.T) {
	rig.Parallel(t)
	const key, closeKey, newKey = "Zq7plantedXk", "qwzvplantedclose", "Yp4plantedNew"
	var refuses atomic.Bool
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		answer := `{"ticket":4711,"hook":%q,"path":%q}`
		if refuses.Load() {
			answer = `{"Error":{"ErrorCode":"AuthFail","hook":%q,"path":%q}}`
		}
		fmt.Fprintf(w, answer, strings.Split(r.URL.Path, "/")[2], r.URL.Path)
	}))
	defer hook.Close()
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: fmt.Sprintf(`"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1,
		"UpperTimeoutBound": 0.5, "Destinations": [{"Name": "tickets", "Type": "webhook", "Body": "object", "FirstStart": "open",
		"Url": "%s/hooks/%s", "CloseUrl": "%[1]s/close/%[3]s/{id}", "Mapping": {"id": "event.signature"}}],`, hook.URL, key, closeKey)})
	node := p.Procs[0]
	node.Start()

	hidesKeys := func(name, text string) {
		t.Helper()
		if before, after, found := strings.Cut(text, "planted"); found {
			t.Errorf("%s shows a key: %s|%.80s", name, before[max(0, len(before)-200):], after)
		}
	}
	run := func(args ...string) string {
		_, out := rig.RunProgram(t, nil, append(args, "--node", filepath.Join(node.Dir, "node.json"))...)
		return strings.Join(strings.Fields(out), " ")
	}
	shows := func(want string, args ...string) {
		t.Helper()
		rig.Await(t, args[0]+" shows "+want, time.Minute, func() bool {
			out := run(args...)
			hidesKeys(args[0], out)
			return strings.Contains(out, want)
		})
	}

	accepted := p.Group.Raise(scomtest.Alert{Name: "disk full", Severity: scomtest.Error, PrincipalName: "sql07.contoso.com"})
	shows(`{"ticket":4711,`, "trace", accepted)
	shows(`{"ticket":4711,`, "destination", "test", "tickets")
	refuses.Store(true)
	refused := p.Group.Raise(scomtest.Alert{Name: "disk full", Severity: scomtest.Error, PrincipalName: "sql08.contoso.com"})
	shows("AuthFail", "trace", refused)
	shows("AuthFail", "destination", "test", "tickets")
	shows("tickets", "status")

	text := run("config", "show")
	if !strings.Contains(text, key) || !strings.Contains(text, closeKey) {
		t.Errorf("config show lacks a key: %s", text)
	}
	edited := filepath.Join(t.TempDir(), "edited.json")
	run("config", "show", "--out", edited)
	p.EditFile(edited, key, newKey)
	shows("Destinations[0].Url", "config", "diff", edited)
	shows("Destinations[0].Url", "config", "apply", edited, "--yes")

	for _, path := range []string{
		"/", "/destinations", "/settings", "/settings?version=1", "/history", "/alerts?q=sql", "/metrics",
		"/api/v1/status", "/api/v1/history",
	} {
		code, body, err := node.Get(path)
		if err != nil || code != http.StatusOK {
			t.Errorf("%s: HTTP %d, %v", path, code, err)
		}
		hidesKeys(path, body)
	}

	bundle := filepath.Join(t.TempDir(), "bundle.zip")
	shows("tickets", "doctor", "--bundle", bundle)
	files, err := zip.OpenReader(bundle)
	if err != nil {
		t.Fatal(err)
	}
	defer files.Close()
	for _, f := range files.File {
		content, _ := fs.ReadFile(files, f.Name)
		hidesKeys(f.Name, string(content))
	}
	hidesKeys("the log", string(p.ReadFile(node.Log.Name())))
	hidesKeys("the LAM's events", fmt.Sprintf("%+v", p.Receiver.Received()))
}

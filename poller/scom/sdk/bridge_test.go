//go:build linux

package sdk_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/logbuf"
)

func TestAListOfComputersOutlastsTheTimeoutOfOtherCalls(t *testing.T) {
	w := newComputersWorld(t, nil)
	w.gateway.HurryFirstRow(time.Nanosecond) // only the process for computers starts after this
	w.wantComputers(printServers, printers)
}

// A program in the place of scomsdk.exe that ends, hangs or talks nonsense never hangs a caller, and its
// half answers do not look whole.
func TestBridgesThatMakeNoSense(t *testing.T) {
	const hello = `read a; echo '+{"group":"MG","groupId":"1","version":"7.1.1","alert":["Id"]}'; read b; `
	for name, c := range map[string]struct {
		script string
		status int
		words  string
	}{
		"good":                         {hello + `echo '{"id":1}'; echo '+{"rows":1}'; read c`, 200, `"rows":[{"id":1}]`},
		"does not start":               {`echo 'Unhandled Exception: System.TypeLoadException: secret' >&2; exit 1`, 503, "TypeLoadException"},
		"hangs while it connects":      {`read a; read b`, 503, "SCOM does not respond"},
		"ends at once":                 {hello + `exit`, 440, "ended"},
		"hangs in the middle of a row": {hello + `printf '{"id":'; read c`, 504, "did not return"},
		"nonsense":                     {hello + `echo '-nonsense'; read c`, 440, "ended"},
		"empty line":                   {hello + `echo; read c`, 440, "ended"},
		"hangs after a row":            {hello + `echo '{"id":1}'; read c`, 504, "did not return"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			folder := t.TempDir()
			if err := os.WriteFile(filepath.Join(folder, "Microsoft.EnterpriseManagement.OperationsManager.dll"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			log := &logbuf.Buffer{}
			gateway := sdk.New(sdk.Config{
				Server:        "127.0.0.1",
				Folder:        folder,
				BridgeCommand: []string{"sh", "-c", c.script},
				Log:           hclog.New(&hclog.LoggerOptions{Output: log}),
			})
			gateway.Hurry(500 * time.Millisecond)
			server := httptest.NewServer(gateway)
			t.Cleanup(server.Close)
			t.Cleanup(func() { _ = gateway.Close() })
			s := &session{w: &world{t: t, server: server}}
			status, body := s.authenticate(`(Network):CONTOSO\svc:password`)
			if status == 200 {
				status, body = s.do("POST", "data/alert", `{"displayColumns":["id"]}`)
			}
			if status != c.status || !strings.Contains(body, c.words) || strings.Contains(body, "secret") {
				t.Errorf("%d %s, want %d %s\n%s", status, body, c.status, c.words, log)
			}
		})
	}
}

func TestFindSaysWhatIsMissing(t *testing.T) {
	folder := t.TempDir()
	if _, err := sdk.Find(sdk.Config{}); err == nil || !strings.Contains(err.Error(), "scomconnector gateway") {
		t.Errorf("on Linux: %v", err)
	}
	if _, err := sdk.Find(sdk.Config{Folder: folder}); err == nil || !strings.Contains(err.Error(), "install SCOM's console") {
		t.Errorf("an empty folder: %v", err)
	}
	if err := os.WriteFile(filepath.Join(folder, "Microsoft.EnterpriseManagement.OperationsManager.dll"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if found, err := sdk.Find(sdk.Config{Folder: folder}); err == nil || !strings.Contains(err.Error(), "csc.exe") || found.Folder != folder {
		t.Errorf("without scomsdk.exe: %+v, %v", found, err)
	}
	if found, err := sdk.Find(sdk.Config{Folder: folder, BridgeCommand: []string{"x"}}); err != nil || found.Version != "" {
		t.Errorf("got %+v, %v", found, err)
	}
}

// scomsdk.exe ends when the program that started it dies, even if a call to the SDK hangs: it would be
// an orphan for ever.
func TestTheProgramEndsWithItsParent(t *testing.T) {
	built := sdktest.Build(t)
	service := sdktest.Serve(t, scomtest.New(scomtest.Options{}))
	service.SetFaults(sdktest.Faults{Request: "alerts", Hang: true})
	cmd := exec.CommandContext(t.Context(), built.BridgeCommand[0], append(built.BridgeCommand[1:], built.Folder)...)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(in, `["connect",%q,"CONTOSO","svc-moogsoft","simulated","ENU"]%s["alerts","","Name = 'x'","id"]%[2]s`, service.Host, "\n")
	w := &world{t: t, log: &logbuf.Buffer{}}
	w.eventually("the call hangs", func() bool { return service.RequestCount("alerts") == 1 })
	_ = in.Close() // as when the parent is killed
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

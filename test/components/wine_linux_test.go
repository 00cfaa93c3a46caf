package components

import (
	"bytes"
	littleendian "encoding/binary"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// wine is a Windows of its own, as far as Wine goes: its service manager starts and stops services, and knows neither delayed starts nor
// restarts, accounts or an event log.
type wine struct {
	t   *testing.T
	dir string
	env []string
}

func wineIn(t *testing.T, dir string) *wine {
	w := &wine{t: t, dir: dir}
	w.env = append(os.Environ(), "WINEPREFIX="+w.dir, "WINEARCH=win64", "WINEDEBUG=-all", "WINEDLLOVERRIDES=mscoree,mshtml=", "DISPLAY=")
	t.Cleanup(func() { w.server("--kill"); w.server("--wait") })
	return w
}

// initWine makes a prefix, which takes ten times as long as copying one.
func initWine(t *testing.T, dir string) {
	t.Helper()
	w := wineIn(t, dir)
	w.do("wineboot", "--init")
	// Wine gives a service ten seconds to start, which a busy machine may not have.
	w.do("reg", "add", `HKLM\System\CurrentControlSet\Control`, "/v", "ServicesPipeTimeout", "/d", "90000", "/f")
	w.server("--wait") // it writes the registry when it ends
	// Go's runtime takes its random numbers from a library that Wine 8 has not.
	library := forwarder("bcryptprimitives.dll", "ProcessPrng", "advapi32.SystemFunction036")
	must(t, os.WriteFile(filepath.Join(dir, "drive_c/windows/system32/bcryptprimitives.dll"), library, 0o755))
}

func newWine(t *testing.T) *wine {
	t.Helper()
	_, err := exec.LookPath("wine")
	rig.Require(t, err == nil, "wine")
	prefix := rig.SharedPath(t, "wine", func(dir string) { initWine(t, dir) })
	w := wineIn(t, t.TempDir())
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", prefix+"/.", w.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// Wine ends its services with the last program that a person has started.
	person := w.command("cmd.exe")
	stdin, err := person.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	must(t, person.Start())
	t.Cleanup(func() { stdin.Close(); person.Wait() })
	return w
}

// server tells this Windows, and no other one, to end, or waits until it has.
func (w *wine) server(what string) {
	cmd := exec.Command("wineserver", what)
	cmd.Env = w.env
	if out, err := cmd.CombinedOutput(); err != nil {
		w.t.Logf("wineserver %s: %v %s", what, err, out)
	}
}

// command runs a Windows program without address randomization, which its children inherit. Debian's Wine does not reserve the fixed
// address of Windows' shared user data, and a process whose heap happens to lie there exits with 1.
func (w *wine) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), "setarch", append([]string{"--addr-no-randomize", "wine"}, args...)...)
	cmd.Env = w.env
	return cmd
}

func (w *wine) try(args ...string) (string, error) {
	cmd := w.command(args...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if errors.Is(err, exec.ErrWaitDelay) { // what goes on in the background has inherited the output
		err = nil
	}
	return strings.ReplaceAll(string(out), "\r\n", "\n"), err
}

func (w *wine) do(args ...string) string {
	w.t.Helper()
	out, err := w.try(args...)
	if err != nil {
		w.t.Fatalf("wine %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// awaitStart starts a service, and returns what the command says.
func (w *wine) awaitStart(program string, flags ...string) (said string) {
	w.t.Helper()
	rig.Await(w.t, "the service runs", 2*time.Minute, func() bool {
		var err error
		said, err = w.try(append([]string{program, "service", "start"}, flags...)...)
		if err != nil {
			w.t.Logf("service start: %v\n%s", err, said)
		}
		return err == nil
	})
	return said
}

const serviceKey = `HKLM\System\CurrentControlSet\Services\scomconnector`

// Values of a service's Start in the registry.
const automatic, manual, disabled = "0x2", "0x3", "0x4"

// wantService checks a value of the service in the registry.
func (w *wine) wantService(value, want string) {
	w.t.Helper()
	if said := w.do("reg", "query", serviceKey, "/v", value); !strings.Contains(said, want) {
		w.t.Errorf("got %s, want %s", said, want)
	}
}

// build makes a program for Windows in drive C.
func (w *wine) build(name, source string) {
	w.t.Helper()
	built, err := rig.Build(filepath.Base(source)+".exe", []string{"GOOS=windows", "GOARCH=amd64", "CGO_ENABLED=0"}, source)
	if err != nil {
		w.t.Fatal(err)
	}
	if out, err := exec.Command("install", "-D", built, filepath.Join(w.dir, "drive_c", name)).CombinedOutput(); err != nil {
		w.t.Fatalf("%v\n%s", err, out)
	}
}

// forwarder is a library for 64-bit Windows with one function, which another library has under another name.
func forwarder(name, function, to string) []byte {
	const headers, page = 0x200, 0x1000
	var b bytes.Buffer
	put := func(values ...any) {
		for _, v := range values {
			littleendian.Write(&b, littleendian.LittleEndian, v)
		}
	}
	pad := func(size int) { b.Write(make([]byte, size-b.Len())) }
	put([]byte("MZ"))
	pad(0x3c)
	put(uint32(0x40), []byte("PE\x00\x00"))
	put(uint16(0x8664), uint16(1), uint32(0), uint32(0), uint32(0), uint16(240), uint16(0x2022)) // AMD64, one section; a library
	put(uint16(0x20b), uint16(0), uint32(0), uint32(headers), uint32(0), uint32(0), uint32(page))
	put(uint64(0x180000000), uint32(page), uint32(headers), uint32(6), uint32(0), uint32(6), uint32(0))
	put(uint32(2*page), uint32(headers), uint32(0), uint16(3), uint16(0x100)) // console, may be moved nowhere and needs no moving
	put(uint64(page), uint64(page), uint64(page), uint64(page), uint32(0), uint32(16))
	put(uint32(page), uint32(headers), make([]byte, 15*8)) // exports, and nothing else
	put([]byte(".rdata\x00\x00"), uint32(headers), uint32(page), uint32(headers), uint32(headers), make([]byte, 12), uint32(0x40000040))
	pad(headers)
	text := page + 40 + 4 + 4 + 4 // behind the directory and its three tables
	functionAt, toAt := text+len(name)+1, text+len(name)+1+len(function)+1
	put(make([]byte, 12), uint32(text), uint32(1), uint32(1), uint32(1), uint32(page+40), uint32(page+44), uint32(page+48))
	put(uint32(toAt), uint32(functionAt), uint32(0)) // an address within the directory is the name of another function
	io.WriteString(&b, name+"\x00"+function+"\x00"+to+"\x00")
	pad(2 * headers)
	return b.Bytes()
}

// The Windows program as a service, held by a service manager: it serves once it says so, delivers, and stops in good order.
func TestTheWindowsServiceUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	w := newWine(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings})
	w.build("scomconnector.exe", "scomconnector/cmd/scomconnector")
	node := p.Procs[0]
	file := "Z:" + strings.ReplaceAll(filepath.Join(node.Dir, "node.json"), "/", `\`)
	w.do("sc.exe", "create", "scomconnector", "binPath=", `C:\scomconnector.exe run --node `+file)
	if said := w.awaitStart(`C:\scomconnector.exe`); !strings.Contains(said, "Started: the node is running.") {
		t.Errorf("service start: %s", said)
	}
	rig.RaiseTypical(p.Group, 10)
	p.AwaitAllDelivered(time.Minute)
	w.changesTheSettings(p, file)
	w.do(`C:\scomconnector.exe`, "service", "status")
	if said := w.do(`C:\scomconnector.exe`, "service", "stop"); !strings.Contains(said, "Stopped.") {
		t.Errorf("service stop: %s", said)
	}
	log, err := os.ReadFile(filepath.Join(node.Dir, "data", "logs", "scomconnector.log"))
	if err != nil || !strings.Contains(string(log), "node stopped") {
		t.Errorf("the service's log: %v\n%s", err, log)
	}

	// Any start but a queued restart clears the mark of service stop. A DataDir that the service creates is closed to others.
	w.do("reg", "query", serviceKey+`\Stopped`)
	p.EditFile(filepath.Join(node.Dir, "node.json"), `"DataDir": "data"`, `"DataDir": "C:/moved"`)
	w.do("sc.exe", "start", "scomconnector")
	rig.Await(t, "the service runs", time.Minute, func() bool { return strings.Contains(w.do("sc.exe", "query", "scomconnector"), "RUNNING") })
	if said, err := w.try("reg", "query", serviceKey+`\Stopped`); err == nil {
		t.Errorf("the mark outlasts a start: %s", said)
	}
	if info, err := os.Stat(w.path("moved")); err != nil || info.Mode().Perm()&0o007 != 0 {
		t.Errorf("the new DataDir is open to others: %v", err)
	}
	if said := w.do(`C:\scomconnector.exe`, "service", "uninstall"); !strings.Contains(said, "Removed.") {
		t.Errorf("service uninstall: %s", said)
	}
}

func TestQueuedRestartsUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	newWine(t).passes("deploy/service", "Restart")
}

// changesTheSettings reloads, edits and checks the settings of the running service.
func (w *wine) changesTheSettings(p *rig.Testbed, node string) {
	w.t.Helper()
	file := filepath.Join(p.Procs[0].Dir, "SCOMConnectorConfig.json")
	p.EditFile(file, `"test"`, `"reloaded"`)
	p.WriteFile(filepath.Join(w.dir, "drive_c", "new text.json"), strings.NewReplacer("reloaded", "edited", "\n", "\r\n").Replace(string(p.ReadFile(file))))
	p.WriteFile(w.path("editor.cmd"), "copy /y %2 C:\\draft.json\r\ncopy /y %1 %2\r\n")
	w.env = append(w.env, "VISUAL=", `EDITOR=cmd.exe /c C:\editor.cmd "C:\new text.json"`)
	for _, c := range [][2]string{{"config reload", "Version 2 is in use"}, {"config edit --yes", "Version 3 is in use"}, {"check", "(version 3), which equal"}} {
		if said := w.do(slices.Concat([]string{`C:\scomconnector.exe`}, strings.Fields(c[0]), []string{"--node", node})...); !strings.Contains(said, c[1]) {
			w.t.Errorf("%s: %s", c[0], said)
		}
	}
	if draft := string(p.ReadFile(w.path("draft.json"))); strings.Count(draft, "\r\n") != max(1, strings.Count(draft, "\n")) {
		w.t.Errorf("not all lines of the draft end with CRLF: %q", draft)
	}
	if stored := string(p.ReadFile(file)); !strings.Contains(stored, "edited") || strings.Count(stored, "\r\n") != strings.Count(stored, "\n") {
		w.t.Errorf("want the edit with CRLF, got %q", stored)
	}
}

package processes

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// systemd's side of the notification protocol: what the real program says to it, from its start to its end.
func TestTheProgramTellsSystemdHowItFares(t *testing.T) {
	rig.ParallelLong(t)
	rig.Require(t, runtime.GOOS != "windows", "system with datagram sockets that have a path")
	p := rig.NewTestbed(t, rig.TestbedOptions{Nodes: 1})
	path := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	heard := make(chan string, 100)
	go func() {
		defer close(heard)
		buf := make([]byte, 4096)
		for {
			n, err := socket.Read(buf)
			if err != nil {
				return
			}
			select {
			case heard <- string(buf[:n]):
			default: // nobody waits for it
			}
		}
	}()
	hear := func(prefix string) string {
		t.Helper()
		limit := time.After(30 * time.Second)
		for {
			select {
			case s := <-heard:
				if strings.HasPrefix(s, prefix) {
					return s
				}
			case <-limit:
				t.Fatalf("systemd was never told %s", prefix)
			}
		}
	}
	node := p.Procs[0]
	node.Env = []string{"NOTIFY_SOCKET=" + path, "WATCHDOG_USEC=400000"} // beats at least each second, as often as the node looks at itself
	node.Start()
	hear("READY=1")
	if _, _, err := node.Get("/healthz"); err != nil {
		t.Errorf("it says that it is ready, and does not answer: %v", err)
	}
	hear("WATCHDOG=1")
	if s := hear("STATUS="); s == "STATUS=" {
		t.Error("the status is empty")
	}
	hear("WATCHDOG=1")
	if err := node.Stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
	hear("STOPPING=1")
	// As a service it logs to a file of its own.
	log, err := os.ReadFile(filepath.Join(node.Dir, "data", "logs", "scomconnector.log"))
	if err != nil || !strings.Contains(string(log), "node stopped") {
		t.Errorf("the log in the data folder: %v\n%s", err, log)
	}
}

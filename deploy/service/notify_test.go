package service

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"
)

// ear is the socket that systemd listens on.
func ear(t *testing.T) (path string, hear func() string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		if os.Getenv("SCOMCONNECTOR_REAL") == "1" {
			t.Fatal("SCOMCONNECTOR_REAL=1, and there are no datagram sockets with a path")
		}
		t.Skip("needs datagram sockets with a path")
	}
	path = filepath.Join(t.TempDir(), "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return path, func() string {
		t.Helper()
		buf := make([]byte, 4096)
		conn.SetReadDeadline(time.Now().Add(10 * time.Second))
		n, err := conn.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		return string(buf[:n])
	}
}

// notifierFor starts a notifier with these values of systemd's variables.
func notifierFor(t *testing.T, socket, watchdogUsec string, watchdogPID int) *notifier {
	t.Helper()
	t.Setenv("NOTIFY_SOCKET", socket)
	t.Setenv("WATCHDOG_USEC", watchdogUsec)
	t.Setenv("WATCHDOG_PID", strconv.Itoa(watchdogPID))
	n, ok := newNotifier()
	if !ok {
		t.Fatal("it does not take the socket")
	}
	return n
}

func TestTheNotifierSpeaksSystemdsProtocol(t *testing.T) {
	path, hear := ear(t)
	n := notifierFor(t, path, "60000000", os.Getpid())
	n.Ready()
	n.Verdict("Delivering.\nSTOPPING=1")
	n.Beat()
	n.Beat() // too soon to say it again
	n.Stopping()
	for _, want := range []string{"READY=1", "STATUS=Delivering. STOPPING=1", "WATCHDOG=1", "STOPPING=1"} {
		if got := hear(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBeatsOnlyWhereSystemdWatchesThisProcess(t *testing.T) {
	path, hear := ear(t)
	for usec, pid := range map[string]int{"": os.Getpid(), "x": os.Getpid(), "1000000": os.Getpid() + 1} {
		n := notifierFor(t, path, usec, pid)
		n.Beat()
		n.Ready()
		if got := hear(); got != "READY=1" {
			t.Errorf("%q: got %q before READY=1", usec, got)
		}
	}
}

func TestWithoutASocketNobodyIsTold(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	if _, ok := newNotifier(); ok {
		t.Error("there is a notifier")
	}
}

func TestASystemdThatDoesNotReadBlocksNoCaller(t *testing.T) {
	path, hear := ear(t)
	n := notifierFor(t, path, "", os.Getpid())
	for range 10_000 { // more than the socket holds
		n.Ready()
		runtime.Gosched()
	}

	// Empty the queue, so that no message reaches the socket of a later test.
	go func() { n.messages <- "last" }()
	for message := hear(); message != "last"; {
		message = hear()
	}
}

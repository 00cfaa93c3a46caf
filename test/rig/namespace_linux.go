package rig

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Namespace is a Linux network namespace. It has no name, so it disappears with the last process,
// socket or file that refers to it. Nothing is left behind however a test ends, and two tests
// cannot share a namespace by accident.
type Namespace struct{ File *os.File }

// NewNamespace creates a namespace with its loopback interface up. Without permission for that, it
// skips or fails the test, as Require does.
func NewNamespace(t testing.TB) *Namespace {
	t.Helper()
	ns := &Namespace{}
	err := onDisposableThread(func() (err error) {
		if err = unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("unshare: %w", err)
		}
		ns.File, err = os.Open("/proc/thread-self/ns/net")
		return err
	})
	Require(t, err == nil, fmt.Sprintf("permission to make a network namespace: %v", err))
	t.Cleanup(func() { ns.File.Close() })
	ns.IP(t, "link set lo up")
	return ns
}

// onDisposableThread runs f on an OS thread that is discarded afterwards, so f may change the
// thread's namespace.
func onDisposableThread(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		done <- f()
	}()
	return <-done
}

// Inside runs f in the namespace. The sockets that f opens and the processes that it starts belong
// to the namespace.
func (ns *Namespace) Inside(f func() error) error {
	return onDisposableThread(func() error {
		if err := unix.Setns(int(ns.File.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("setns: %w", err)
		}
		return f()
	})
}

// Path returns the path by which other programs can refer to the namespace.
func (ns *Namespace) Path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), ns.File.Fd()) }

// IP runs the program ip in the namespace.
func (ns *Namespace) IP(t testing.TB, args string) { t.Helper(); ns.Run(t, "ip "+args) }

// Run runs a command line in the namespace, and fails the test if the command fails.
func (ns *Namespace) Run(t testing.TB, line string) {
	t.Helper()
	words := strings.Fields(line)
	cmd := exec.Command(words[0], words[1:]...)
	var out []byte
	err := ns.Inside(func() (err error) { out, err = cmd.CombinedOutput(); return err })
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// Dial connects from within the namespace to a literal address.
func (ns *Namespace) Dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	err = ns.Inside(func() (err error) {
		var d net.Dialer
		conn, err = d.DialContext(ctx, network, addr)
		return err
	})
	return conn, err
}

// Listen listens on a TCP address within the namespace.
func (ns *Namespace) Listen(t testing.TB, addr string) (ln net.Listener) {
	t.Helper()
	err := ns.Inside(func() (err error) { ln, err = net.Listen("tcp", addr); return err })
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

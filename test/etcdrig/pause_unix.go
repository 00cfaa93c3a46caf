//go:build !windows

package etcdrig

import "syscall"

// Pause suspends the member's process, which must be running. It waits until all threads have
// stopped, because on a busy machine they serve requests for some milliseconds after the signal.
func (m *Member) Pause() {
	m.etcd.t.Helper()
	m.signal(syscall.SIGSTOP)
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(m.cmd.Process.Pid, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
		m.etcd.t.Fatalf("%s was not suspended: status %#x, error %v", m.name, status, err)
	}
}

// Resume continues the process after Pause.
func (m *Member) Resume() { m.signal(syscall.SIGCONT) }

func (m *Member) signal(s syscall.Signal) {
	m.etcd.t.Helper()
	if err := m.cmd.Process.Signal(s); err != nil {
		m.etcd.t.Fatal(err)
	}
}

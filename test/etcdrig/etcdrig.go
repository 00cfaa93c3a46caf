// Package etcdrig runs real etcd clusters, and can cut their clients off. The tests of the etcd
// backend and of whole nodes use it. Start with etcdrig.go.
//
// RunEachVersion runs a test with the installed etcd and with the newest Version that the manual
// names. Version.Start starts a cluster on loopback, in temporary folders. Its members can be
// killed, paused, restarted and wiped one by one. A Proxy sits between one client and one member.
// While it is stalled, it forwards nothing and closes nothing, like a firewall that drops packets.
package etcdrig

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"scomconnector/test/freeport"
)

// Etcd is an etcd cluster.
type Etcd struct {
	t        testing.TB
	version  Version
	dir      string
	ctlFlags []string // the TLS flags for etcdctl
	Members  []*Member
}

// Member is one etcd process.
type Member struct {
	etcd       *Etcd
	name       string
	URL        string // for clients
	peerURL    string
	metricsURL string // serves /health and /metrics, without TLS
	args       []string
	cmd        *exec.Cmd // nil while the member is not running
}

// Start starts a cluster of n members, which runs until the test ends. Each member gets extraArgs.
func (v Version) Start(t testing.TB, n int, extraArgs ...string) *Etcd {
	t.Helper()
	return (&Etcd{t: t, version: v, dir: t.TempDir()}).start(n, "http://", extraArgs)
}

// StartTLS starts a cluster of one member with TLS. The given CA issues the member's certificate,
// and clients need a certificate from the same CA.
func (v Version) StartTLS(t testing.TB, a *Authority) *Etcd {
	t.Helper()
	cert, key := a.Issue("etcd")
	e := &Etcd{t: t, version: v, dir: t.TempDir(), ctlFlags: []string{"--cacert", a.CAFile, "--cert", cert, "--key", key}}
	return e.start(1,
		"https://", []string{"--cert-file", cert, "--key-file", key, "--client-cert-auth", "--trusted-ca-file", a.CAFile})
}

func (e *Etcd) start(n int, scheme string, extraArgs []string) *Etcd {
	t := e.t
	t.Helper()
	if _, benchmark := t.(*testing.B); !benchmark {
		// Other tests can stall the disk for longer than a lease, so skip fsync. That loses no data
		// when only the process is killed.
		extraArgs = append([]string{"--unsafe-no-fsync"}, extraArgs...)
	}

	var initialCluster []string
	for i := range n {
		m := &Member{
			etcd:       e,
			name:       fmt.Sprint("m", i),
			URL:        scheme + freeport.Reserve(t),
			peerURL:    "http://" + freeport.Reserve(t),
			metricsURL: "http://" + freeport.Reserve(t),
		}
		initialCluster = append(initialCluster, m.name+"="+m.peerURL)
		e.Members = append(e.Members, m)
	}

	for _, m := range e.Members {
		m.args = append([]string{
			"--name", m.name, "--data-dir", m.dataDir(), "--listen-client-urls", m.URL, "--advertise-client-urls", m.URL,
			"--listen-peer-urls", m.peerURL, "--initial-advertise-peer-urls", m.peerURL, "--initial-cluster",
			strings.Join(initialCluster, ","), "--listen-metrics-urls", m.metricsURL,
			"--logger", "zap", "--log-level", "error",
			"--bcrypt-cost", "4", // at the default cost, authentication times out on a busy machine
		}, extraArgs...)
		m.Start()
	}

	t.Cleanup(func() {
		for _, m := range e.Members {
			m.Kill()
		}
	})
	e.AwaitReady()
	return e
}

// URLs returns the members' client URLs.
func (e *Etcd) URLs() (out []string) {
	for _, m := range e.Members {
		out = append(out, m.URL)
	}
	return out
}

func (m *Member) dataDir() string { return filepath.Join(m.etcd.dir, m.name) }

// Start starts the member's process, with the data that its folder holds.
func (m *Member) Start() {
	m.etcd.t.Helper()
	// Ended by Kill.
	m.cmd = exec.CommandContext(context.Background(), m.etcd.programPath(m.etcd.version.server), m.args...)
	log, err := os.OpenFile(filepath.Join(m.etcd.dir, m.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		m.etcd.t.Fatal(err)
	}
	defer log.Close() // the process has its own descriptor
	m.cmd.Stdout = log
	m.cmd.Stderr = log
	if err := m.cmd.Start(); err != nil {
		m.etcd.t.Fatal(err)
	}
}

// Kill kills the member's process, if it is running.
func (m *Member) Kill() {
	if m.cmd == nil {
		return
	}
	m.cmd.Process.Kill() //nolint:errcheck // it may have ended
	m.cmd.Wait()         //nolint:errcheck // it was killed
	m.cmd = nil
}

// Wipe deletes the member's data folder. The member must not be running.
func (m *Member) Wipe() {
	m.etcd.t.Helper()
	if err := os.RemoveAll(m.dataDir()); err != nil {
		m.etcd.t.Fatal(err)
	}
}

// Restore replaces the data of a single-member cluster with a file from "etcdctl snapshot save".
// The member must not be running.
func (m *Member) Restore(snapshot string) {
	m.etcd.t.Helper()
	m.Wipe()
	tool := m.etcd.programPath(m.etcd.version.utl)
	cmd := exec.CommandContext(m.etcd.t.Context(), tool, "snapshot", "restore", snapshot, "--name", m.name, "--data-dir",
		m.dataDir(),
		"--initial-cluster", m.name+"="+m.peerURL, "--initial-advertise-peer-urls", m.peerURL)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.etcd.t.Fatalf("%s snapshot restore: %v\n%s", tool, err, out)
	}
}

// AwaitReady waits until a running member reports that the cluster is healthy.
func (e *Etcd) AwaitReady() {
	e.t.Helper()
	e.awaitMember("is not ready", func(m *Member) bool { return strings.Contains(m.get("/health"), `"true"`) })
}

// awaitMember waits until a running member meets cond, and returns it. After a minute the test
// fails, with failure in its message.
func (e *Etcd) awaitMember(failure string, cond func(*Member) bool) *Member {
	e.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		for _, m := range e.Members {
			if m.cmd != nil && cond(m) {
				return m
			}
		}
		if time.Now().After(deadline) {
			e.t.Fatalf("after a minute the etcd %s", failure)
		}
	}
}

// get returns the response body for a path of the member's metrics listener, or "" if the request
// fails.
func (m *Member) get(path string) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, m.metricsURL+path, nil)
	if err != nil {
		return ""
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return ""
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body) // the caller's condition rejects a truncated body
	return string(body)
}

// Ctl runs etcdctl against the running members, and returns its output.
func (e *Etcd) Ctl(args ...string) string {
	e.t.Helper()
	return e.run(e.programPath(e.version.ctl), slices.Concat(e.ctlFlags, args)...)
}

// Shell runs a shell command line in which etcdctl is this version's, and connects to the running
// members.
func (e *Etcd) Shell(line string) {
	e.t.Helper()
	e.run("sh", "-ec", `etcdctl() { command "$0" "$@"; }; `+line, e.programPath(e.version.ctl))
}

func (e *Etcd) run(program string, args ...string) string {
	e.t.Helper()
	var urls []string
	for _, m := range e.Members {
		if m.cmd != nil {
			urls = append(urls, m.URL)
		}
	}
	cmd := exec.CommandContext(e.t.Context(), program, args...)
	cmd.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+strings.Join(urls, ","))
	out, err := cmd.CombinedOutput()
	if err != nil {
		e.t.Fatalf("%s %v: %v\n%s", filepath.Base(program), args, err, out)
	}
	return string(out)
}

// Revision returns the first member's current revision, or 0 if its metrics are unavailable.
func (e *Etcd) Revision() int { return e.Members[0].metric("etcd_debugging_mvcc_current_revision") }

// AwaitLeader waits until a member leads the etcd, and returns it.
func (e *Etcd) AwaitLeader() *Member {
	e.t.Helper()
	return e.awaitMember("has no leader", func(m *Member) bool { return m.metric("etcd_server_is_leader") == 1 })
}

// metric returns the value of a series without labels, or 0 if it is unavailable.
func (m *Member) metric(name string) int {
	_, after, _ := strings.Cut(m.get("/metrics"), "\n"+name+" ")
	line, _, _ := strings.Cut(after, "\n")
	n, err := strconv.ParseFloat(line, 64)
	if err != nil {
		return 0
	}
	return int(n)
}

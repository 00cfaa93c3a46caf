package rig

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/certfile"
)

// Process is a node, or a gateway, that runs as a process of the operating system.
type Process struct {
	Testbed    *Testbed
	ID         string
	Dir        string
	URL        string
	Executable string        // path of the program to run; if empty, Program
	args       []string      // replaces the arguments that run a node
	Env        []string      // additional environment variables
	Cmd        *exec.Cmd     // nil before Start, and after Kill or Stop
	Done       chan struct{} // closed when the process has exited
	Err        error         // the exit error; valid once Done is closed
	Log        *os.File

	// These are set only for a process on a simulated machine of its own, such as a Namespace.
	Inside    func(func() error) error                                          // runs a function on that machine
	Dial      func(ctx context.Context, network, addr string) (net.Conn, error) // connects from the test
	DialLocal func(ctx context.Context, network, addr string) (net.Conn, error) // connects from that machine

	Unreachable bool // paused or cut off, so IsLeader does not wait for a response
}

// Start starts the program, by default as the node in pr.Dir.
func (pr *Process) Start() {
	t := pr.Testbed.T
	t.Helper()
	bin, err := Program()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"run", "--node", filepath.Join(pr.Dir, "node.json")}
	if pr.args != nil {
		args = pr.args
	}
	pr.StartCommand(exec.Command(cmp.Or(pr.Executable, bin), args...))
}

// StartCommand starts a command as this process, with its output in the process's log.
func (pr *Process) StartCommand(cmd *exec.Cmd) {
	t := pr.Testbed.T
	t.Helper()
	log, err := os.OpenFile(filepath.Join(pr.Dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	cmd.Env = append(cmd.Environ(), pr.Env...)
	cmd.Stdout = log
	cmd.Stderr = log
	if pr.Testbed.KeepLeader {
		cmd.Env = append(cmd.Env, TimingVariable+"=1")
	}

	start := cmd.Start
	if pr.Inside != nil {
		start = func() error { return pr.Inside(cmd.Start) }
	}
	if err := start(); err != nil {
		t.Fatal(err)
	}

	pr.Cmd = cmd
	pr.Log = log
	pr.Done = make(chan struct{})
	go func(done chan struct{}) {
		pr.Err = cmd.Wait()
		log.Close()
		close(done)
	}(pr.Done)
}

// Kill kills the process, with no chance to clean up, and waits until it has exited.
func (pr *Process) Kill() {
	if pr.Cmd == nil {
		return
	}
	pr.Cmd.Process.Kill()
	<-pr.Done
	pr.Cmd = nil
}

// Stop sends SIGTERM and returns the exit error. If the process does not exit in time, Stop kills
// it and returns an error.
func (pr *Process) Stop() error {
	pr.Cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-pr.Done:
		pr.Cmd = nil
		return pr.Err
	case <-time.After(WaitLimit(12 * time.Second)):
		pr.Kill()
		return errors.New("still running after SIGTERM")
	}
}

// IsLeader reports whether the node's /leader responds with 200.
func (pr *Process) IsLeader() bool {
	if pr.Cmd == nil || pr.Unreachable {
		return false
	}
	code, _, err := pr.Get("/leader")
	return err == nil && code == http.StatusOK
}

// Get requests path from the node, and returns the status code and the body. Its timeout is short,
// because it also polls nodes that are cut off.
func (pr *Process) Get(path string) (int, string, error) { return pr.GetWithin(path, 5*time.Second) }

// GetWithin is Get with another time limit.
func (pr *Process) GetWithin(path string, limit time.Duration) (int, string, error) {
	req, err := http.NewRequest(http.MethodGet, pr.URL+path, nil)
	if err != nil {
		return 0, "", err
	}
	if token := pr.Token("read-token"); token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := pr.Client(limit).Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(resp.Body); err != nil {
		return 0, "", err
	}
	return resp.StatusCode, b.String(), nil
}

// Client returns a client that reaches the node, and trusts the CA that init wrote into its folder.
func (pr *Process) Client(limit time.Duration) *http.Client {
	if pr.Dial == nil && !strings.HasPrefix(pr.URL, "https:") {
		return &http.Client{Timeout: limit}
	}
	roots, _ := certfile.Pool(filepath.Join(pr.Dir, "cluster-ca.crt")) // without the file, HTTPS fails
	transport := &http.Transport{DialContext: pr.Dial, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	return &http.Client{Timeout: limit, Transport: transport}
}

// Token returns the token in a file of the node's folder, or "" if there is no such file.
func (pr *Process) Token(file string) string {
	token, _ := settings.ReadToken(filepath.Join(pr.Dir, file))
	return token
}

// Status fetches /api/v1/status.
func (pr *Process) Status() (v1.Status, error) {
	var s v1.Status
	_, body, err := pr.Get("/api/v1/status")
	if err == nil {
		err = json.Unmarshal([]byte(body), &s)
	}
	return s, err
}

// Post posts body as JSON, like an operator on the node's own machine. It returns the status code
// and the body of the response.
func (pr *Process) Post(path string, body any) (code int, response string) {
	t := pr.Testbed.T
	t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}

	client := http.Client{Timeout: 20 * time.Second}
	if pr.DialLocal != nil {
		client.Transport = &http.Transport{DialContext: pr.DialLocal, DisableKeepAlives: true}
	}
	resp, err := client.Post(pr.LocalURL()+path, "application/json", bytes.NewReader(text))
	if err != nil {
		t.Fatalf("POST %s to %s: %v", path, pr.ID, err)
	}

	defer resp.Body.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(resp.Body); err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, b.String()
}

// LocalURL returns the URL of the node's API for clients on its own machine.
func (pr *Process) LocalURL() string {
	if pr.DialLocal != nil {
		return "http://127.0.0.1:8085"
	}
	return pr.URL
}

// ResidentMB returns the process's resident memory in MiB.
func ResidentMB(t testing.TB, pr *Process) float64 {
	t.Helper()
	var size, resident int64
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pr.Cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscan(string(text), &size, &resident); err != nil {
		t.Fatal(err)
	}
	return float64(resident*int64(syscall.Getpagesize())) / (1 << 20)
}

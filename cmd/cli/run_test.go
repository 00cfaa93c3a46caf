package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"scomconnector/cmd/settings"
)

// What an administrator has copied to a node that is installed belongs to root: the error says how it becomes the service's.
func TestAFileOfAnotherAccountIsAnErrorWithItsCure(t *testing.T) {
	forbidden := fmt.Errorf("ClusterTls: %w", &fs.PathError{Op: "open", Path: "cluster.key", Err: syscall.EACCES})
	hint, is := errors.AsType[hintedError](startHint(forbidden, false))
	if !is || hint.Error() != forbidden.Error() {
		t.Errorf("got %v", hint)
	}
	for _, c := range []struct {
		system string
		held   bool
		want   string
	}{{"linux", true, "sudo scomconnector service install"}, {"linux", false, "or with sudo"}, {"windows", true, "icacls"}} {
		if got := ownerHint(c.system, c.held); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.system, got, c.want)
		}
	}
	port := fmt.Errorf("ListenAddress: %w", &net.OpError{Op: "listen", Err: syscall.EACCES}) // no file
	if got := startHint(port, false); got != port {                                          //nolint:errorlint // the very same
		t.Errorf("of a port: %v", got)
	}
}

// A file that PowerShell has written starts a cluster with UTF-8, which every version reads.
func TestANodeSharesItsFileAsUTF8(t *testing.T) {
	dir := t.TempDir()
	const text = `{"ScomServers":[{"ScomAddressHost":"s","UserId":"u","Password":"plain:x"}],"MoogServers":[{"MoogUrl":"https://m/e"}]}`
	saved := []byte{0xff, 0xfe}
	for _, c := range []byte(text) {
		saved = append(saved, c, 0)
	}
	node := `{"NodeID":"a","Role":"Primary","ListenAddress":"127.0.0.1:1","ClusterAddress":"127.0.0.1:2","DataDir":"d","Members":[{"NodeID":"a","Role":"Primary","ClusterAddress":"127.0.0.1:2"}]}`
	f := settingsPaths{node: filepath.Join(dir, "node.json"), cluster: filepath.Join(dir, "SCOMConnectorConfig.json")}
	for name, content := range map[string][]byte{f.node: []byte(node), f.cluster: saved} {
		must(t, os.WriteFile(name, content, 0o600))
	}
	opts, err := loadOptions(f, false)
	if err != nil || string(opts.ClusterText) != text {
		t.Errorf("%q, %v", opts.ClusterText, err)
	}
}

// Two nodes on one Windows machine are two sources of its event log.
func TestTheEventLogKnowsANodeByItsServicesName(t *testing.T) {
	for _, c := range []struct {
		eventLog   bool
		name, want string
	}{{true, "second", "second"}, {true, "", "scomconnector"}, {false, "second", ""}} {
		if got := logConfig(settings.Log{EventLog: c.eventLog}, c.name).EventSource; got != c.want {
			t.Errorf("EventLog %v, service %q: got the source %q, want %q", c.eventLog, c.name, got, c.want)
		}
	}
}

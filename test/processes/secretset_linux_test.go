package processes

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// setPassword pipes the password into secret set.
func setPassword(t *testing.T, through *rig.Process, password string) (string, error) {
	t.Helper()
	bin, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin, "secret", "set", "ScomServers[0].Password", "--yes", "--url", through.LocalURL())
	cmd.Stdin = strings.NewReader(password + "\n")
	out, err := cmd.CombinedOutput()
	t.Logf("secret set through %s:\n%s", through.ID, out)
	return string(out), err
}

// Without a password history, the outdated password locks the account. SCOM then rejects the right one too.
func TestTheAdviceForALockedAccountSaysToUnlockIt(t *testing.T) {
	rig.Parallel(t)
	const password, advice = "the new password", "have to be unlocked"
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings, SCOM: scomtest.Options{LockAfter: 1, NoPasswordHistory: true}})
	node := p.StartWithFlow()
	p.RunCommand("secret", "keygen", "--node", filepath.Join(node.Dir, "node.json"))

	p.Group.SetPassword(scomtest.DefaultAccount.User, password)
	p.Console.DropSessions()
	rig.Await(t, "the account is locked, and the status is red", time.Minute, func() bool {
		s, err := node.Status()
		return err == nil && p.Group.Locked(scomtest.DefaultAccount.User) && s.Verdict.Level == v1.Stopped
	})

	out, err := setPassword(t, node, password)
	if err != nil || !strings.Contains(out, advice+"; then run scomconnector try scom --unlocked") {
		t.Errorf("got %v, want the advice to unlock the account", err)
	}
}

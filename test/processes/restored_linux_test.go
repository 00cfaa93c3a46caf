package processes

import (
	"testing"
	"time"

	"scomconnector/test/rig"
)

func TestANodeFromABackupHasItsPeopleAndAsksAboutSkippedAlerts_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings + `"FirstStart": "now",`})
	d := deskAt(t, p.Procs[0])
	d.Start()
	d.awaitReport("")
	for range 5 { // of rules, because the alerts of monitors are sent again
		p.Group.Raise(rig.NewAlert("Backup failed"))
	}
	p.AwaitAllDelivered(time.Minute)
	p.WriteFile(p.Path("passphrase"), "correct horse battery")
	d.types("people add alice --yes", 0, "token: ")
	d.types("people add bob --yes", 0, "token: ")
	d.types("people remove bob --yes", 0, "bob is removed")
	d.types("backup "+p.Path("n1.backup")+" --passphrase-file "+p.Path("passphrase"), 0)
	d.Kill()

	d.Dir = p.Path("rebuilt")
	p.RunCommand("join", p.Path("n1.backup"), "--dir", d.Dir, "--force", "--passphrase-file", p.Path("passphrase"))
	d = deskAt(t, d.Process)
	d.Start()
	d.awaitReport("5 other open alerts")
	d.types("reconcile confirm --yes", 0, "Accepted: 5 open alerts")
	d.awaitReport("")
	d.types("people add alice --yes", 1, "has a token already")
	d.types("people remove bob --yes", 1, "no such person")
}

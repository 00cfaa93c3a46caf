package processes

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// prints runs a command for the node, and checks that its output has all the texts, except those that begin with "!".
func prints(pr *rig.Process, input, command string, texts ...string) {
	t := pr.Testbed.T
	t.Helper()
	bin, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin, strings.Fields(command)...)
	cmd.Dir, cmd.Stdin = pr.Dir, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	t.Logf("$ %s: %v\n%s", command, err, out)
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(string(out), text) == absent {
			t.Errorf("%s: got %q: %t, want %t", command, text, absent, !absent)
		}
	}
}

// withHook is a node with a LAM and the webhook "hook", which starts from now and has 5 open alerts.
func withHook(t *testing.T) (*rig.Testbed, *rig.Process) {
	hook, ln := publishertest.NewWebhook(publishertest.Webhook{}), rig.Listen(t)
	hook.Serve(ln)
	t.Cleanup(hook.Close)
	entry := fmt.Sprintf(`"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://%s", "UrlSecret": "plain:/one", "FirstStart": "now"}],`, ln.Addr())
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings + entry})
	pr := p.Procs[0]
	pr.Start()
	awaitStatus(pr, "both pipelines have started", func(s v1.Status) bool { return s.Verdict.Level == v1.OK && len(s.Pipelines) == 2 })
	for i := range 5 {
		p.Group.Raise(rig.NewAlert(fmt.Sprint("open", i)))
	}
	awaitStatus(pr, "both have the alerts", func(s v1.Status) bool { return s.Totals.Processed == 10 })
	return p, pr
}

func awaitStatus(pr *rig.Process, what string, cond func(v1.Status) bool) {
	pr.Testbed.T.Helper()
	rig.Await(pr.Testbed.T, what, time.Minute, func() bool {
		s, err := pr.Status()
		return err == nil && cond(s)
	})
}

func TestTheCommandsCountWhatANewAddressIsSent(t *testing.T) {
	rig.Parallel(t)
	p, pr := withHook(t)
	next, ln := publishertest.New(publishertest.Options{}), rig.Listen(t)
	next.Serve(ln)
	t.Cleanup(next.Close)
	s, err := pr.Status()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(pr.Dir, "new.json")
	prints(pr, "", "config show --out new.json --node node.json")
	p.EditFile(file, s.LAMs[0].URL, "http://"+ln.Addr().String()+"/events/scom")
	const stay, sent = "keeps 5 open alerts", "The new receiver is sent 5 open alerts."
	prints(pr, "", "simulate new.json --node node.json", stay, sent, "Destination default\nnew.json selects the same")
	prints(pr, "", "config apply new.json --yes --node node.json", stay, sent, "default: 5 open alerts are sent now.", "!send --open")
	p.Receiver = next
	p.AwaitAllDelivered(time.Minute)
	const command = "send --open --destination default"
	prints(pr, "", command+" --node node.json", "5 open alerts", "pages for each", "add --yes")
	prints(pr, "", command+" --yes --node node.json", "request is saved")

	prints(pr, "", "secret keygen --node node.json")
	prints(pr, "/one", "secret set Destinations[hook].UrlSecret --yes --node node.json", "is in use", "!new receiver")
	prints(pr, "https://127.0.0.1:1/refused", "secret set Destinations[hook].UrlSecret --yes --node node.json", stay, "!with the new secret")
	prints(pr, "/two", "secret set Destinations[hook].UrlSecret --yes --node node.json", stay, sent)
	prints(pr, "", "send --node node.json", "one of ID, --open and --ended")

	if err := pr.Stop(); err != nil {
		t.Fatal(err)
	}
	p.EditFile(file, `"UrlSecret": "plain:(hidden)"`, `"UrlSecret": "plain:/three"`)
	prints(pr, "", "simulate new.json --node node.json", "is sent its open alerts")
}

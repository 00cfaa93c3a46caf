package scaffold

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestWithoutALAMTheFilesAreValidAndHoldOnlyKeysInUse(t *testing.T) {
	o := three()
	o.Lam, o.Out = nil, filepath.Join(t.TempDir(), "made")
	var out bytes.Buffer
	if err := Init(o, strings.NewReader(""), &out); err != nil { // on a terminal, too, nothing is left to ask
		t.Fatal(err)
	}
	text := read(t, o.Out, "primary", settings.ClusterFileName)
	all := out.String() + text + read(t, o.Out, "primary", "node.json")
	if found := regexp.MustCompile(`.*(Moog|\bLAM|moobot|// .*"\w+":).*`).FindAllString(all, -1); found != nil {
		t.Errorf("these lines are about another destination, or an unused key: %q", found)
	}
	if _, faults := settings.ParseCluster("f", []byte(text), settings.Options{}); len(faults) > 0 {
		t.Error(faults)
	}
	if n := strings.Count(out.String(), " secret keygen\n"); n != 2 {
		t.Errorf("destination add needs a key on Primary and Secondary, but %d nodes are told to make one:\n%s", n, &out)
	}
	if !strings.Contains(out.String(), " destination add TYPE\n") {
		t.Errorf("the next step is not named:\n%s", &out)
	}
}

func TestAPersonIsAskedWhereAlertsGo(t *testing.T) {
	for answers, want := range map[string]string{"": "", "pager\n PagerDuty": "pagerduty", "Moogsoft\nhttps://moog/": "https://moog/"} {
		o := three()
		o.Lam, o.UserTypesPassword = nil, true
		err := promptForInstall(&o, "", strings.NewReader(answers+"\n"), new(bytes.Buffer))
		if got := o.Destination + strings.Join(o.Lam, ","); err != nil || got != want {
			t.Errorf("%q: got %q (%v), want %q", answers, got, err, want)
		}
	}
}

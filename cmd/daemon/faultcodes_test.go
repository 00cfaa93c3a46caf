package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	sealing "filippo.io/age"
	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/operator"
	"scomconnector/cmd/settings"
)

func TestAMembersMissingKeyIsRecognisedByItsCode(t *testing.T) {
	const key = "ScomServers[0].Password"
	identity, err := sealing.GenerateX25519Identity()
	must(t, err)
	dir := t.TempDir()
	sealed, err := settings.Seal("p", identity.Recipient())
	must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, settings.SecretKeyFileName), []byte(identity.String()+"\n"), 0o600)))
	text := []byte(strings.Replace(settingsText(""), "plain:p", sealed, 1))
	own := operator.CheckSettings(&settings.Node{Dir: t.TempDir()}, text, nil)
	if len(own.Faults) != 1 || !slices.Equal(own.Codes, []string{"no key: " + key}) {
		t.Fatalf("a node without the key says %q, want one fault with the code", own)
	}
	for name, c := range map[string]struct {
		said operator.SettingsCheck
		want []string
	}{
		"reworded":      {operator.SettingsCheck{Faults: []string{"in other words"}, Codes: own.Codes}, []string{key}},
		"another fault": {operator.SettingsCheck{Faults: []string{"in other words"}, Codes: []string{""}}, nil},
	} {
		f := newFakeCluster(t, 2, "primary", "primary")
		f.apply(state.SetConfig{Text: text, At: time.Now()})
		f.answer("secondary", c.said)
		local := localOf(f.View())
		local.Dir = dir
		n := newNode(Options{Node: local, Log: hclog.NewNullLogger()})
		n.assemble(f)
		if got, err := n.cluster.UndecryptableSecrets(t.Context(), "secondary"); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func TestAMembersFaultAboutAnUnchangedValueIsExcusedByItsCode(t *testing.T) {
	const useless = `"CallbackActions": {"Closed": 0},`
	text := []byte(settingsText(useless + ` "ReconcileMinutes": 20,`))
	for name, c := range map[string]struct {
		said operator.SettingsCheck
		want error
	}{
		"reworded":    {operator.SettingsCheck{Faults: []string{"in other words"}, Codes: []string{"useless: CallbackActions.Closed"}}, nil},
		"another key": {operator.SettingsCheck{Faults: []string{"in other words"}, Codes: []string{"useless: ConnectorUrl"}}, api.ErrInvalid},
	} {
		f := newFakeCluster(t, 2, "primary", "primary").seeded(useless)
		f.answer("secondary", c.said)
		n := nodeOf(f, nil)
		if _, err := (operator.Settings{Cluster: n.cluster, Log: n.log}).Apply(t.Context(),
			api.SettingsChange{Text: text, ExpectedVersion: 1}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

package daemon

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/settings"
)

// Few people run check after an upgrade; the log of a start everybody reads.
func TestTheSettingsWarningsAreInTheLogOfAStart(t *testing.T) {
	c := newFakeCluster(t, 3, "primary", "primary").seeded(`"Filter": "severity == 'Eror'",`)
	n := nodeOf(c, nil)
	var log bytes.Buffer
	n.log, n.opts.ClusterText = hclog.New(&hclog.LoggerOptions{Output: &log}), []byte(settingsText(""))
	n.seedSettings(t.Context())
	if want := `severity is never "Eror"`; !strings.Contains(strings.ReplaceAll(log.String(), `\"`, `"`), want) {
		t.Errorf("got\n%s\nwant in it %s", log.String(), want)
	}
}

func TestANodeThatOutlivesTheStateRestoresItsLastSettings(t *testing.T) {
	old, last, edited := settingsText(""), settingsText(`"ConnectorName": "last",`), settingsText(`"ConnectorName": "edited",`)
	for file, want := range map[string]string{old: last, edited: edited} {
		c := newFakeCluster(t, 2, "primary", "primary")
		n := nodeOf(c, nil)
		n.opts.ClusterText = []byte(file)
		n.settingsFile.active = settings.Active{Version: 2, Text: []byte(last), FileDigests: settings.FileDigests{File: settings.Digest([]byte(old))}}
		n.seedSettings(t.Context())
		if got := c.View().State.Config(); string(got.Text) != want || got.Author != "backup of primary" {
			t.Errorf("got %s by %s, want %s as a restore", got.Text, got.Author, want)
		}
	}
}

package daemon

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// Few people run check after an upgrade; the log of a start everybody reads.
func TestTheSettingsWarningsAreInTheLogOfAStart(t *testing.T) {
	c := newFakeCluster(t, 3, "primary", "primary").seeded(`"Filter": "severity == 'Eror'",`)
	n := nodeOf(c, nil)
	var log bytes.Buffer
	n.log, n.opts.ClusterText = hclog.New(&hclog.LoggerOptions{Output: &log}), []byte(settingsText(""))
	n.seed(t.Context())
	if want := `severity is never "Eror"`; !strings.Contains(strings.ReplaceAll(log.String(), `\"`, `"`), want) {
		t.Errorf("got\n%s\nwant in it %s", log.String(), want)
	}
}

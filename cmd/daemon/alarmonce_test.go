package daemon

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/test/pipenet"
	"scomconnector/test/testmain"
)

func TestAReceiverThatCannotDropDuplicatesGetsTheNoLeaderAlarmOnce(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		keys   string
		clears int32
	}{
		"incidents":                 {keys: `"Type": "webhook", "Body": "object", "CloseUrl": "none"`},
		"a pager without reminders": {keys: `"Type": "webhook", "Body": "object", "Pages": true`, clears: 1},
		"a chat":                    {keys: `"Type": "slack"`, clears: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				wire, dir := pipenet.New(), t.TempDir()
				lam := serveReceiver(t, wire, "lam:80")
				var requests atomic.Int32
				serveHandler(t, wire, "hook:80", func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(io.Discard, r.Body)
					requests.Add(1)
					_, _ = io.WriteString(w, "ok")
				})

				f := newFakeCluster(t, 3, "secondary", "primary").seeded(`"Destinations": [{"Name": "hook", "Url": "http://hook:80/x", ` + c.keys + `}],`)
				live := func(what string, lasts time.Duration, want int32) {
					t.Helper()
					ctx, cancel := context.WithTimeout(t.Context(), lasts)
					defer cancel()
					n := nodeOf(f, wire.Dialer("secondary"))
					n.opts.Node.DataDir = dir
					n.alarms.Run(ctx)
					if got := requests.Swap(0); got != want {
						t.Errorf("%s: got %d requests, want %d", what, got, want)
					}
				}
				f.lead("", "")
				live("in three hours", 3*time.Hour, 1)
				if got, _ := alarmsAt(lam); len(got) != 12 {
					t.Errorf("the LAM has got %v, want the alarm every 15 minutes", got)
				}
				live("after a restart", time.Hour, 0)

				pass(24 * time.Hour)
				live("after a day in which another node may have cleared the alarm", time.Hour, 1)

				f.lead("primary", cluster.CauseReelected)
				live("with a leader", time.Minute, c.clears)
				f.lead("", "")
				live("in the next outage", time.Hour, 1)
			})
		})
	}
}

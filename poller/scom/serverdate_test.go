package scom

import (
	"net/http"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func TestTheDateNeedsAQueryOnlyIfTheColumnsDoNotGiveIt(t *testing.T) {
	const columns = "resources/alertcolumns"
	for name, c := range map[string]struct {
		faults  scomtest.Faults
		queries int
	}{
		"a slow database":      {faults: slowQueries},
		"the clock has jumped": {faults: scomtest.Faults{ClockOffset: 5 * time.Minute}},
		"no Date header":       {faults: scomtest.Faults{Path: columns, NoDate: true}, queries: 1},
		"an error":             {faults: scomtest.Faults{Path: columns, Status: http.StatusInternalServerError}, queries: 1},
		"a logon page":         {faults: scomtest.Faults{Path: columns, RedirectToLogin: true}, queries: 1},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, single, nil)
			w.group.Raise(scomtest.Alert{Name: "a"})
			w.mustPoll()
			w.consoles[0].SetFaults(c.faults)
			before := w.queries(0)
			want := alert.MillisOf(time.Now().Add(c.faults.ClockOffset).Truncate(time.Second))

			_, answer, err := w.poll(alert.Query{IDs: []alert.ID{{}}, DateOnly: true})
			if err != nil || answer.ServerDate != want {
				t.Errorf("got %+v and %v, want the date %v", answer, err, want)
			}
			if got := w.queries(0) - before; got != c.queries {
				t.Errorf("got %d queries, want %d", got, c.queries)
			}
		})
	}
}

package source

import (
	"errors"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestOnlyItsOwnWatcherQueryMakesAPollIncomplete(t *testing.T) {
	for name, c := range map[string]struct {
		answered        bool
		concurrentFault error
	}{
		"it failed, and then another succeeded": {},
		"it succeeded, and then another failed": {answered: true, concurrentFault: errors.New("500")},
	} {
		var d DeadServers
		var response alert.Response
		d.recordResult(&d.changesQuery, c.concurrentFault, time.Second)
		d.reportFailures(alert.Query{}, c.answered, &response)
		if response.Incomplete == c.answered {
			t.Errorf("%s: Incomplete is %v", name, response.Incomplete)
		}
	}
}

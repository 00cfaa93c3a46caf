package health

import (
	"strings"
	"testing"

	"scomconnector/poller"
)

func TestAHeadlineNamesTheDestinationAndNotItsURL(t *testing.T) {
	for pipeline, want := range map[string]string{"alerts/default": ": Moogsoft", "events/emea": ": emea"} {
		if got := destinationDown(poller.Status{Name: pipeline, LAMName: "https://lam1:8888/events"}).headline; !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}

package processes

import (
	"context"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// A day's alerts come and go while a destination is away: the others have them at once, nothing is kept in memory for the one that is
// away, and it gets all of them afterwards. TestADestinationAwayForADay has a whole day's time for the rest.
func TestNoMemoryIsKeptForADestinationThatIsAway_Slow(t *testing.T) {
	rig.ParallelLong(t)
	rounds, alerts := 8, rig.ScaledSize(5000)
	address := freeport.Reserve(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{SCOM: scomtest.Options{NoVersionLog: true, DuplicateEvery: -1},
		ClusterSettings: rig.FastSettings + `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://` + address + `/events", "Body": "wrapped"}],`})
	node := p.Procs[0]
	node.Start()
	most := [2]float64{} // in the first half, and in the second
	for round := range rounds {
		many := make([]scomtest.Alert, alerts)
		for i := range many {
			many[i] = rig.NewAlert("one of a storm")
		}
		ids := p.Group.RaiseAll(many)
		p.AwaitAllDelivered(time.Minute)
		for _, id := range ids {
			p.Group.SetState(id, scomtest.Closed, "System")
		}
		p.AwaitAllDelivered(time.Minute)
		half := round * 2 / rounds
		most[half] = max(most[half], rig.ResidentMB(t, node))
	}
	t.Logf("the node has taken up to %.0f MB, and then %.0f MB", most[0], most[1])
	// In the second half there were 40,000 changes, of some 1 KB each.
	if most[1] > most[0]+20 {
		t.Errorf("the node has grown from %.0f to %.0f MB", most[0], most[1])
	}
	hook, err := publishertest.Listen(address, publishertest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer hook.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if err := hook.WaitUntil(ctx, func(_ publishertest.Counts, ids int) bool { return ids >= rounds*alerts }); err != nil {
		t.Errorf("the destination that is back has %d of %d alerts: %v", hook.IDCount(), rounds*alerts, err)
	}
	t.Logf("and then %.0f MB", rig.ResidentMB(t, node))
}

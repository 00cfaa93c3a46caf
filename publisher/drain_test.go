package publisher_test

import (
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
)

// Wherever a drain interrupts a Publish, no request follows, the verdicts are what the receiver has, and nothing is blamed wrongly.
func TestADrainEndsAPublishAfterTheRequestsUnderWay(t *testing.T) {
	const n, bad = 8, 2
	for name, c := range map[string]struct {
		body    publisher.BodyFormat // empty: a LAM
		faults  publishertest.Faults
		refused int
	}{
		"one at a time":              {body: publisher.BodyObject},
		"split":                      {faults: publishertest.Faults{MaxBodyBytes: 1000}},
		"searched":                   {faults: refuse(bad), refused: 1},
		"one at a time and searched": {body: publisher.BodyObject, faults: refuse(bad), refused: 1},
	} {
		t.Run(name, func(t *testing.T) {
			for allowed, pending := 0, n; pending > 0; allowed++ {
				l := lam(t, publishertest.Options{})
				cfg := to(l)
				if c.body != "" {
					l = hook(t, publishertest.Webhook{Body: string(c.body)})
					cfg = toHook(l, publisher.Webhook{Body: c.body})
				}
				l.SetFaults(c.faults)
				d, batch := destination(t, cfg), events(n)
				begun := 0
				draining := func() bool { // called before each request
					begun++
					return begun > allowed
				}
				got := d.Publish(t.Context(), batch, alert.PublishOptions{TestEvent: testEvent, Draining: draining})
				if requests, state := l.Counts().Requests, d.Status()[0].State; requests != allowed || state == "failing" || len(got.Unconfirmed) > 0 {
					t.Fatalf("drained after %d requests: %d were made, the receiver is %s, unconfirmed are %v", allowed, requests, state, got.Unconfirmed)
				}
				var rest []alert.Event
				for i, verdict := range got.Results {
					if _, has := l.Latest(batch[i].ID.String()); has != (verdict == alert.EventAccepted) || verdict == alert.EventRejected && i != bad {
						t.Errorf("drained after %d requests: event %d has verdict %d, and the receiver has it: %v", allowed, i, verdict, has)
					}
					if verdict == alert.EventPending {
						rest = append(rest, batch[i])
					}
				}
				if pending = len(rest); pending > 0 {
					refused := c.refused - len(got.Rejections)
					check(t, d.Publish(t.Context(), rest, withTest), pending-refused, refused, 0)
				}
			}
		})
	}
}

package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// TestPage is a real incident at a destination, which says that it is a test.
type TestPage struct {
	Destination settings.Destination
	config      publisher.Config
	node        string
	kind        string
}

// NewTestPage returns a TestPage that is not open yet. node names the sender.
func NewTestPage(c *settings.Cluster, d settings.Destination, node string) (*TestPage, error) {
	if !d.AcceptsSelfEvents() {
		return nil, errors.New("destination " + d.Name + " is a log table, which pages nobody")
	}
	cfg, err := c.PublisherConfig(d)
	// Each test has a key of its own. An earlier one that was left open would swallow the page.
	kind := "test-page-" + time.Now().UTC().Format("20060102T150405")
	return &TestPage{Destination: d, config: cfg, node: node, kind: kind}, err
}

// Open pages. After an error, mayBeOpen reports whether the incident may have arrived.
func (p *TestPage) Open(ctx context.Context) (mayBeOpen bool, err error) {
	const critical = 5
	delivery, err := p.post(ctx, critical, "Nothing is broken. Somebody is testing whether this page arrives.")
	return err == nil || len(delivery.Unconfirmed) > 0, err
}

// End closes the incident. That is impossible if the destination IsCreateOnly.
func (p *TestPage) End(ctx context.Context) error {
	_, err := p.post(ctx, 0, "The test is over.")
	return err
}

// post returns an error unless the destination has accepted the event.
func (p *TestPage) post(ctx context.Context, severity int, text string) (alert.Delivery, error) {
	event := alert.SelfEvent{
		Kind:        p.kind,
		Class:       "connector",
		Severity:    severity,
		Headline:    "Test page, no action is needed",
		Description: text,
		At:          time.Now(),
	}
	delivery, err := p.Destination.PostSelfEvent(ctx, p.config, normalise.Config{Cluster: p.node, Node: p.node}, event,
		publisher.NewMetrics(prometheus.NewRegistry(), p.config.Name))
	switch {
	case err != nil, delivery.Results[0] == alert.EventAccepted:
		return delivery, err
	case delivery.Err != nil:
		return delivery, delivery.Err
	case len(delivery.Rejections) > 0:
		return delivery, errors.New(human.Join(": ", delivery.Rejections[0].Summary, delivery.Rejections[0].ResponseText))
	}
	return delivery, errors.New("the destination does not know the incident")
}

package daemon

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// ownSender posts the connector's own alarms without a pipeline, over connections of its own.
type ownSender struct {
	opts       Options
	publishing *publisher.Metrics
	log        hclog.Logger
	group      string // the management group
	cluster    string // the name in the signature
	node       string // the event's source
}

func (s ownSender) send(ctx context.Context, cfg *settings.Cluster, d settings.Destination, event alert.Own) error {
	own := normalise.Config{
		ManagementGroup: s.group, Cluster: s.cluster, Node: s.node,
		ConnectorAddress: s.opts.Node.AdvertiseUrl, Shape: d.Shape(),
	}
	if own.Shape == normalise.Listed {
		own.Mapping = d.Mapping
	}
	encoder, err := normalise.Compile(own)
	if err != nil {
		return err
	}
	body, err := encoder.AppendOwn(nil, event)
	if err != nil {
		return err
	}
	c, err := cfg.ReadablePublisher(d)
	if err != nil && len(c.LAMs) == 0 {
		return err
	}
	c.Dial = s.opts.Dial
	dest, err := publisher.New(c, s.log, s.publishing)
	if err != nil {
		return err
	}
	defer dest.Close()
	publish := dest.Publish
	if firing, is := dest.Firing(); is {
		publish = firing.Publish
	}
	got := publish(ctx, []alert.Event{{Kind: event.Kind, Body: body, Precaution: event.Severity == 0}})
	switch {
	case len(got.Refusals) > 0 && got.Refusals[0].Unproven && event.Severity == 0:
		return nil // a webhook that refuses the clear of an unknown alarm would do so for ever
	case len(got.Refusals) > 0:
		r := got.Refusals[0]
		return fmt.Errorf("%s rejects it with %d (%s)", r.LAM, r.Status, r.Answer)
	case got.Err != nil:
		return got.Err
	}
	return nil
}

package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"scomconnector/cluster/datadir"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// alarmSender posts the connector's own alarms without a pipeline, over connections of its own.
type alarmSender struct {
	opts             Options
	publisherMetrics *publisher.Metrics
	managementGroup  string
	clusterName      string // part of the signature, by which a destination identifies an alarm
	sourceNode       string
}

func (s alarmSender) send(
	ctx context.Context, cfg *settings.Cluster, dest settings.Destination, event alert.SelfEvent,
) error {
	publisherCfg, err := cfg.ReadablePublisherConfig(dest)
	if err != nil && len(publisherCfg.Endpoints) == 0 {
		return err
	}
	publisherCfg.Dial = s.opts.Dial
	publisherCfg.Lockout = s.opts.lockout

	origin := normalise.Config{
		ManagementGroup:  s.managementGroup,
		Cluster:          s.clusterName,
		Node:             s.sourceNode,
		ConnectorAddress: s.opts.Node.AdvertiseUrl,
	}
	switch result, err := dest.PostSelfEvent(ctx, publisherCfg, origin, event, s.publisherMetrics); {
	case err != nil:
		return err
	case len(result.Rejections) > 0 && result.Rejections[0].Unproven && event.Severity == 0:
		return nil // a webhook that rejects the clear of an unknown alarm would do so forever
	case len(result.Rejections) > 0:
		r := result.Rejections[0]
		return fmt.Errorf("%s rejects it with %d (%s)", r.Endpoint, r.Status, r.ResponseText)
	case result.Err != nil:
		return result.Err
	}
	return nil
}

// sendAll posts to the destinations concurrently, and returns the error of each. It abandons its
// goroutines at the timeout, because they may be reading secrets from a hung disk.
func (s alarmSender) sendAll(
	ctx context.Context,
	timeout time.Duration,
	cfg *settings.Cluster,
	to []settings.Destination,
	event alert.SelfEvent,
) []error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	event.Class = "connector"
	event.At = time.Now().UTC()

	results := make([]chan error, len(to))
	for i, d := range to {
		results[i] = make(chan error, 1)
		go func() { results[i] <- s.send(ctx, cfg, d, event) }()
	}

	errs := make([]error, len(to))
	for i, result := range results {
		select {
		case errs[i] = <-result:
		case <-ctx.Done():
			errs[i] = ctx.Err()
			if len(result) > 0 { // this post finished in time, while an earlier one hung
				errs[i] = <-result
			}
		}
	}
	return errs
}

// alarmFile is the path of a JSON file that keeps data for the next process: open alarms, mutes of
// alarms, or rejected close requests. It is empty if the node has no DataDir.
type alarmFile string

func newAlarmFile(opts Options, name string) alarmFile {
	if opts.Memory != nil || opts.Node.DataDir == "" {
		return ""
	}
	return alarmFile(filepath.Join(opts.Node.DataDir, name))
}

// read decodes the file into entries. A missing file is not an error.
func (f alarmFile) read(entries any) error {
	text, err := os.ReadFile(string(f))
	if f == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return cmp.Or(err, json.Unmarshal(text, entries))
}

// write saves the entries, or removes the file if their count is 0.
func (f alarmFile) write(entries any, count int) error {
	if f == "" || count == 0 {
		return os.RemoveAll(string(f)) // does nothing for an empty path
	}
	text, err := json.Marshal(entries)
	if err != nil {
		return err
	}
	return datadir.Replace(string(f), text)
}

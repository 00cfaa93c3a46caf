package preview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/sdk"
	"scomconnector/poller/source/computers"
	"scomconnector/publisher/graze"
	"scomconnector/publisher/normalise"
)

// DryRun predicts what proposed settings (the "tried" settings) would do with SCOM's alerts, using
// the same encoders as the pipelines. It only reads from SCOM, and sends nothing.
type DryRun struct {
	node                   *settings.Node
	scom                   *scom.Client
	alerts                 mirror.Cached // reads scom; has no Mirror outside a node
	computers              *computers.Lists
	sdk                    *sdk.Local        // connects to SCOM's SDK; nil if the dry run uses the leader's SCOM client
	inUse                  *settings.Cluster // the settings in use
	tried                  *settings.Cluster // the proposed settings
	origins                settings.Origins  // for each tried destination, the existing pipeline that it would continue
	state                  *state.State      // the replicated state; nil outside a node
	history                settings.History  // the versions of the settings, with the tried ones as the newest; nil outside a node
	historyInUse           settings.History
	triedMutes             *mute.List // the mutes with the tried settings; nil outside a node
	mutesInUse             *mute.List // the mutes with the settings in use; nil outside a node
	triedVersion           uint64     // the version number that the tried settings would get: the version in use plus one
	groupInUse, triedGroup string     // the name of SCOM's management group with the current and the tried settings

	filterResults normalise.SharedResults // of all encoders of the run
	groups        groupIndex              // see readGroups
}

// OpenDryRun logs on to the SCOM that the tried settings name. It is for commands that run outside
// a node. The caller must close the result.
func OpenDryRun(ctx context.Context, node *settings.Node, inUse, tried *settings.Cluster) (*DryRun, error) {
	consoles, err := tried.ReadableScomConfig()
	if len(consoles.Consoles) == 0 {
		return nil, cmp.Or(err, errors.New("ScomServers is empty"))
	}

	run := &DryRun{
		node:    node,
		inUse:   inUse,
		tried:   tried,
		origins: inUse.OriginsOf(tried),
		sdk:     sdk.NewLocal(node.SDKConfig("", hclog.NewNullLogger())),
	}
	consoles.DialSDK = run.sdk.Dial
	consoles.OneOff = true
	run.scom, err = scom.New(consoles, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	run.alerts.Source = run.scom
	run.computers = computers.New(run.scom, hclog.NewNullLogger())

	// Try each console (SCOM server) at most once. After a failure the client moves on to the next
	// console, unless that console's account was just rejected.
	for range consoles.Consoles {
		err = run.findManagementGroup(ctx)
		if fault, ok := alert.FaultOf(err); !ok || fault.AllConsolesFailed {
			break
		}
	}
	// Reword a rejected logon. Its usual text says when a node would retry, but no node runs here.
	if rejected, ok := errors.AsType[*scom.RejectedError](err); ok {
		err = fmt.Errorf("%s; a few more failed logons may lock the account", rejected.Summary())
	}
	if err != nil {
		run.Close()
		return nil, fmt.Errorf("read SCOM: %w", err)
	}
	run.groupInUse = cmp.Or(inUse.ManagementGroup, run.triedGroup)
	return run, nil
}

// findManagementGroup logs on, and sets triedGroup to the name of the management group (the SCOM
// installation). It finds the name in the same way as a cluster at its first start.
func (r *DryRun) findManagementGroup(ctx context.Context) error {
	r.triedGroup = r.tried.ManagementGroup
	if r.triedGroup != "" {
		_, err := r.scom.Poll(ctx, alert.Query{IDs: []alert.ID{{}}}, func(alert.Row) error { return nil })
		return err
	}
	name, err := r.scom.ManagementGroup(ctx)
	r.triedGroup = cmp.Or(name, r.tried.FallbackManagementGroup())
	return err
}

// Close logs off.
func (r *DryRun) Close() {
	r.computers.Close()
	r.scom.Close()
	r.sdk.Close() //nolint:errcheck // it has nobody to tell
}

// MoogsoftAlerts are the alerts that were read from Graze, the REST API of Moogsoft.
type MoogsoftAlerts struct {
	Destination settings.Destination // the destination that sends to this Moogsoft
	Alerts      []graze.Alert
	More        bool                // Moogsoft has more alerts; these are a sample
	Hide        func(string) string // makes a text of these alerts safe to display
}

// Compare compares the alerts in Moogsoft with the alerts that the connector would send at its first
// start.
func (r *DryRun) Compare(ctx context.Context, moogsoft MoogsoftAlerts) (*ComparisonResult, error) {
	d := moogsoft.Destination
	normaliser, err := normalise.Compile(delivery.EventConfig(r.node, r.tried, r.triedGroup, d, normalise.MaxEventBytes))
	if err != nil {
		return nil, err
	}
	skipped := ""
	switch {
	case !r.tried.IsActiveAlertPolling:
		skipped = "IsActiveAlertPolling is false"
	case !slices.ContainsFunc(r.tried.AlertPipelines(), func(other settings.Destination) bool {
		return other.Name == d.Name
	}):
		skipped = "the destination's Streams have no alerts"
	case r.tried.SendPolicy(d).FirstStart == "now":
		skipped = `FirstStart is "now": sent only once it changes`
	}

	comparison := NewComparison(moogsoft.Alerts, moogsoft.More, moogsoft.Hide, normaliser)
	rowHandler := func(skippedIfOpen string) func(alert.Row) error {
		return func(row alert.Row) error {
			switch a := row.Alert; {
			case a == nil:
				comparison.Skip(row.ID, "SCOM's row cannot be decoded, and would be parked")
			case !a.Closed():
				comparison.Add(a, skippedIfOpen)
			case time.Since(a.LastModified) > r.tried.InitialLookback:
				comparison.Skip(a.ID, "closed in SCOM before InitialLookback: not even the close is sent")
			default:
				comparison.Skip(a.ID, "closed in SCOM")
			}
			return nil
		}
	}

	r.readGroups(ctx, alert.Query{Open: true}, d.GroupsOfTeams())
	if err := r.groups.gap(d.GroupsOfTeams()); err != nil {
		return nil, err
	}
	source := r.newSource(normaliser)
	switch response, err := r.limitToGroups(source, d.Groups).Poll(ctx, alert.Query{Open: true}, rowHandler(skipped)); {
	case err != nil:
		return nil, fmt.Errorf("read SCOM's open alerts: %w", err)
	case response.MissingGroups != "":
		return nil, fmt.Errorf("SCOM cannot identify %s in Groups", response.MissingGroups)
	}

	// Query Moogsoft's remaining alerts from SCOM by id. If such an alert is open, the query above
	// can only have missed it because the setting Groups excludes it.
	if len(d.Groups) > 0 {
		skipped = "filtered out by Groups"
	}
	for ids := range slices.Chunk(comparison.PendingIDs(), alert.MaxQueryIDs) {
		if _, err := source.Poll(ctx, alert.Query{IDs: ids}, rowHandler(skipped)); err != nil {
			return nil, fmt.Errorf("look up Moogsoft's alerts in SCOM: %w", err)
		}
	}
	if source.affects(normaliser) {
		return nil, errors.New(source.warning())
	}

	result := comparison.Result()
	result.Destination = d.Name
	return &result, nil
}

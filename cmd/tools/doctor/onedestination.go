package doctor

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lockout"
)

// RunDestination performs the checks of Run for one destination, and posts its test event. It
// connects neither to SCOM nor to other destinations. name is the destination's name as a person
// has typed it. An error means that there is no such destination, or that this node does not send,
// because it is a witness or retired.
func RunDestination(ctx context.Context, opt Options, name string) (Report, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	opt.ProbeEvent = true
	run := &checkRun{opt: opt, lockout: &lockout.Guard{StopAtFirstRejection: true}}
	checked := run.loadSettings()
	if err := run.checkNodeSends(); err != nil {
		return Report{}, err
	}

	report := Report{Version: opt.Version, Time: time.Now().UTC()}
	if run.node != nil {
		report.Node = run.node.NodeID
	}
	if run.node == nil || run.cluster == nil {
		report.summarise([]*reportPart{run.settingsPart(checked)})
		return report, nil
	}

	d, err := run.cluster.DestinationNamed(name)
	if err != nil {
		return Report{}, err
	}
	report.summarise(run.checkOneDestination(ctx, checked, d))
	return report, nil
}

// LoadTestPage returns a TestPage for a destination in the node's settings. It has the errors of
// RunDestination.
func LoadTestPage(opt Options, name string) (*TestPage, error) {
	run := &checkRun{opt: opt}
	run.loadSettings()
	if err := run.checkNodeSends(); err != nil {
		return nil, err
	}
	if run.node == nil || run.cluster == nil {
		return nil, errors.New("the settings cannot be used: the command shows why without --page")
	}
	d, err := run.cluster.DestinationNamed(name)
	if err != nil {
		return nil, err
	}
	return NewTestPage(run.cluster, d, run.node.NodeID)
}

// checkNodeSends returns an error if the node is a witness or retired.
func (run *checkRun) checkNodeSends() error {
	if run.node == nil {
		return nil
	}
	if run.node.Role == cluster.Witness {
		return errors.New(run.noClusterReason + ": run this on the Primary or the Secondary")
	}
	if notice, retired := run.node.Retired(); retired { // a retired node's passwords may be outdated
		return errors.New(notice.Text + ". Action: " + notice.Remedy)
	}
	return nil
}

// checkOneDestination checks dest. It omits the findings about the settings, which are mostly about
// other servers, unless the destination's own secrets cannot be read.
func (run *checkRun) checkOneDestination(
	ctx context.Context, checked settings.Report, dest settings.Destination,
) []*reportPart {
	if _, err := run.cluster.PublisherConfig(dest); err != nil {
		unusable := run.newPart("destination", dest.Name)
		unusable.add("", failed(err.Error(), ""))
		return []*reportPart{run.settingsPart(checked), unusable}
	}
	if dest.SyncsBack() { // the status lists alerts that should be open at the destination
		run.localNode = run.requestNodeStatus(ctx, run.newPart("node", run.node.NodeID))
	}

	run.onlyDestination = dest.Name
	parts, jobs := run.destinationParts(ctx)
	var wg sync.WaitGroup
	for _, job := range jobs {
		wg.Go(job)
	}
	wg.Wait()

	tested := run.settingsPart(settings.Report{Subject: checked.Subject})
	return append([]*reportPart{tested}, parts...)
}

// EventAccepted reports whether a receiver has accepted a test event.
func (r *Report) EventAccepted() bool {
	return slices.ContainsFunc(r.Checks, func(check Check) bool {
		return check.Step == "event" && check.Result == ResultOK
	})
}

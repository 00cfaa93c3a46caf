package daemon

import (
	"cmp"
	"slices"

	"scomconnector/cmd/settings"
	"scomconnector/poller"
)

// orphans are the line's open alarms if the settings now in use leave no pipeline that can clear them: its destination gets no
// alarms through it any more, or their signatures change.
func (n *node) orphans(f *feed, l *line) []string {
	next, err := n.settings.Now()
	if err != nil || next == f.cfg {
		return nil
	}
	group, primary := n.live.ManagementGroup(), n.opts.Node.Primary()
	signature := func(c *settings.Cluster) string { return c.ClusterName(cmp.Or(c.ManagementGroup, group), primary) }
	continues := slices.ContainsFunc(next.Pipelines(), func(d settings.Destination) bool {
		same := d.Stream == l.destination.Stream &&
			(d.Name == l.destination.Name || slices.Contains(settings.OtherNames(d, []*settings.Cluster{f.cfg}), l.destination.Name))
		return same && l.isPolled(next) && !pipelineConfig(next, d, 0).AlertsOnly
	})
	if continues && signature(next) == signature(f.cfg) {
		return nil
	}
	info, _ := n.live.Pipeline(l.name)
	return poller.OpenAlarms(info.Raised)
}

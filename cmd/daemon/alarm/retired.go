package alarm

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// unsharedAlarms tracks the alarms that the pipelines raise while no other member is reachable. If
// this machine turns out to be retired, no other node will clear them.
type unsharedAlarms struct {
	alarms   []open
	shared   []open // raised earlier, so the cluster has them, and they must stay open
	ledAlone bool   // this node has led since its last contact with another member
}

func (w *Watcher) updateUnshared(view cluster.View, in Settings) {
	u := &w.unshared
	isOtherInContact := func(m cluster.MemberView) bool { return m.NodeID != view.NodeID && m.InContact() }
	switch {
	case w.Node.Coordination == "etcd", len(w.Node.Members) == 1, in.Cluster == nil:
	case slices.ContainsFunc(view.Members, isOtherInContact):
		*u = unsharedAlarms{}
	case u.ledAlone:
		u.alarms = w.pipelineAlarmsExcept(u.shared, view, in)
	case view.Leading: // a restarted node has applied its log only once it leads
		u.ledAlone = true
		u.shared = w.pipelineAlarmsExcept(u.alarms, view, in)
	}
}

func (w *Watcher) pipelineAlarmsExcept(known []open, view cluster.View, in Settings) (all []open) {
	for _, d := range in.Cluster.Pipelines() {
		info, _ := view.State.Pipeline(d.Pipeline())
		for _, kind := range info.OpenAlarms() {
			all = append(all, open{Destination: d.Name, Cluster: w.sender.clusterName(in), Kind: kind})
		}
	}
	return slices.DeleteFunc(all, func(o open) bool { return slices.Contains(known, o) })
}

// WithdrawAll clears the alarms of a retired machine. It gives up after three attempts, because its
// credentials may be outdated. If the cluster has since raised the same alarm, that alarm is cleared
// too.
func WithdrawAll(ctx context.Context, cfg SenderConfig, in Settings) {
	if in.Cluster == nil {
		return // no destination is known
	}
	s := newSender(cfg)
	f, saved := s.load()
	for _, o := range saved.Unshared {
		s.add(entry{open: o})
	}

	var clears []alarm
	for _, e := range s.entries() {
		if node, isStop := strings.CutPrefix(e.Kind, stopKindPrefix); !isStop || node == cfg.Node.NodeID {
			const text = "This alarm is withdrawn: the machine that raised it has left the cluster."
			clears = append(clears, alarm{SelfEvent: alert.SelfEvent{Kind: e.Kind, Description: text}})
		}
	}

	for _, pause := range []time.Duration{time.Minute, 10 * time.Minute, 0} {
		posts := s.plan(in, clears)
		errs := s.send(ctx, postTimeout, in, posts)
		s.logResults(ctx, posts, errs)
		if errors.Join(errs...) == nil {
			break
		}
		if pause == 0 {
			s.Log.Warn("not all alarms of this machine were cleared; if they are open, close them by hand")
		}
		if !retry.Sleep(ctx, pause) {
			return // the next start tries again
		}
	}
	f.save(content{})
}

package daemon

import (
	"cmp"
	"context"
	"net/url"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/operator"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/poller/alert"
	"scomconnector/poller/record"
)

// What the API carries out, through any node.

func (n *node) cluster() operator.Cluster {
	return operator.Cluster{Coordinator: n.coord, Node: n.opts.Node, State: n.live}
}

func (n *node) leadership() operator.Leadership {
	return operator.Leadership{Cluster: n.cluster(), Members: n.roster, Failover: n.failover}
}

func (n *node) settingsAPI() operator.Settings {
	return operator.Settings{Cluster: n.cluster(), Log: n.log, Ask: func(ctx context.Context, id string, text []byte) (operator.Opinion, error) {
		return ask[operator.Opinion](ctx, n, id, question{Ask: askSettings, Settings: text})
	}}
}

func (n *node) stores() operator.Stores {
	return operator.Stores{Cluster: n.cluster(), Ask: func(ctx context.Context, id string, q operator.StoreQuestion) (v1.MemberStore, error) {
		return ask[v1.MemberStore](ctx, n, id, question{Ask: askStore, Store: q})
	}}
}

func (n *node) parked() operator.Parked {
	return operator.Parked{Cluster: n.cluster(), Ask: func(ctx context.Context, e operator.Errand) (operator.ResendAnswer, error) {
		return askLeader(ctx, n, question{Ask: askResend, Errand: e}, n.errands.Resend)
	}}
}

func (n *node) cursors() operator.Cursors { return operator.Cursors{Cluster: n.cluster()} }

func (n *node) closes() operator.Closes {
	return operator.Closes{Cluster: n.cluster(), InUse: n.settings.Now, Progress: n.progress}
}

// progress says how far each of the waiting close requests is, and what holds them up. Only the leader knows.
func (n *node) progress(waiting []state.Request) (each []string, fault string, known bool) {
	w := n.delivery.writeback()
	if w == nil {
		return nil, "", false
	}
	each, s := w.Explain(closesOf(waiting)), w.Status()
	return each, cmp.Or(s.Blocked, s.Error), true
}

// try has the leader try at once what is away.
func (n *node) try(ctx context.Context, o v1.TryOrder) (v1.Tried, error) {
	return operator.Try(ctx, o, func(ctx context.Context, e operator.Errand) (operator.TryAnswer, error) {
		return askLeader(ctx, n, question{Ask: askTry, Errand: e}, n.errands.Try)
	})
}

// trySCOM ends the pauses of the consoles' client.
func (n *node) trySCOM(unlocked bool) {
	if f := n.currentFeed(); f != nil {
		f.scom.Try(unlocked)
	}
}

// names are the hosts by which others know this cluster's nodes.
func (n *node) names() []string {
	links := []string{n.opts.Node.AdvertiseUrl}
	for _, m := range n.opts.Node.Members {
		links = append(links, m.Url)
	}
	if cfg, err := n.settings.Now(); err == nil { // else the names of node.json have to do
		links = append(links, cfg.ConnectorUrl)
	}
	var hosts []string
	for _, l := range links {
		if u, err := url.Parse(l); err == nil && u.Hostname() != "" {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// ordered are the alerts that people want sent to one destination whatever its Filter says. It is a poller.Orders.
type ordered struct {
	*ledger
	seen   *record.Memory
	record *record.Record
}

// Changed implements poller.Orders.
func (o ordered) Changed() <-chan struct{} { return o.state.OrdersChanged() }

// List implements poller.Orders. The record gets each order once, also after a change of leaders.
func (o ordered) List() []alert.ID {
	all := o.state.Orders(o.pipeline)
	if len(all) == 0 {
		return nil
	}
	ids := make([]alert.ID, len(all))
	for i, order := range all {
		ids[i] = order.Alert
		at := alert.Version{ID: order.Alert, LastModified: alert.MillisOf(order.At)}
		if o.seen.First(at, alert.FateOrdered, o.pipeline, 0) {
			o.record.Note(record.Entry{
				Change: alert.Change{Version: at, Facts: alert.Facts{By: order.From}, Fate: alert.FateOrdered, At: alert.MillisOf(time.Now())}, Pipeline: o.pipeline,
			})
		}
	}
	return ids
}

// Cancel implements poller.Orders.
func (o ordered) Cancel(ctx context.Context, ids []alert.ID) error {
	return o.propose(ctx, state.CancelSend{Pipeline: o.pipeline, Alerts: ids})
}

// sending is what the API has alerts sent by.
func (n *node) sending() operator.Sending {
	return operator.Sending{Cluster: n.cluster(), InUse: n.settings.Now, Shown: func(ctx context.Context, id alert.ID) (found, known bool) {
		q := question{Ask: askShown, Now: true, Errand: operator.Errand{Key: id.String()}}
		a, err := askLeader(ctx, n, q, func(e operator.Errand) trace.Shown { return n.shown.ask(ctx, n, e.Key, true) })
		return a.Found, err == nil && a.Known
	}}
}

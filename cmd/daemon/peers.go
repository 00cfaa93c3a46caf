package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/operator"
)

// What one node asks another.
const (
	askWork         = "work"         // could you deliver as leader?
	askSettings     = "settings"     // could you use this text as the settings?
	askStore        = "store"        // what must a program know to start with your files?
	askCertificates = "certificates" // until when are your certificates valid?
	askReport       = "report"       // how are you doing, as the leader?
	askResend       = "resend"       // send this parked event again, or say how far that is
	askTry          = "try"          // try what is away now, or say how far that is
	askTrace        = "trace"        // what became of these alerts?
	askSimulate     = "simulate"     // what would these settings do, or how far is the trial?
	askRecord       = "record"       // what have you noted of alerts since then?
	askUnrecorded   = "unrecorded"   // what waits, or was posted without a receipt?
	askShown        = "shown"        // does SCOM show this alert?
	askPast         = "history"      // how did your minutes go since then?
	askClearStop    = "clear-stop"   // clear my alarm that I have stopped, once a leader works
	askFingerprints = "fingerprints" // which secrets do you have?
	askMismatch     = "mismatch"     // how do the secrets of this standby differ from yours, the leader's?
)

// question is one request between daemons, as JSON. Nodes may run two versions: one that does not know a question says so.
type question struct {
	Ask      string         `json:"ask"`
	Settings []byte         `json:"settings,omitempty"`
	Trace    *v1.TraceQuery `json:"trace,omitempty"`
	After    uint64         `json:"after,omitempty"` // number of an entry of the record, or a minute since 1970
	Now      bool           `json:"now,omitempty"`   // SCOM is to be asked, however lately it was
	Stopped  stopAlarm      `json:"stopped,omitzero"`
	Words    []string       `json:"words,omitempty"` // of a search
	Standby  string         `json:"standby,omitempty"`
	operator.Errand

	Store operator.StoreQuestion `json:"store,omitzero"`
}

// askTime bounds a question to another node; it is longer than what the other one may take to find out.
const askTime = 5 * time.Second

// ask puts a question to another member and reads its answer.
func ask[T any](ctx context.Context, n *node, member string, q question) (answer T, err error) {
	request, err := json.Marshal(q)
	if err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	body, err := n.peers.Ask(ctx, member, request)
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return answer, fmt.Errorf("%s answers what this node does not understand: %w; run the same version on all nodes", member, err)
	}
	return answer, nil
}

// serveAsk answers another member; see raftnode.Config.
func (n *node) serveAsk(ctx context.Context, from string, request []byte) ([]byte, error) {
	if !n.awaitUp(ctx) {
		return nil, fmt.Errorf("%s has not started yet", n.opts.Node.NodeID)
	}
	var q question
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("%s does not understand the request: %w; run the same version on all nodes", n.opts.Node.NodeID, err)
	}
	switch q.Ask {
	case askWork:
		if cut, is := n.health.CutOff(n.coord.View(), n.coord.Health()); is { // as the leader it would not reach that node either
			return nil, fmt.Errorf("%s is not ready, and says: %w", n.opts.Node.NodeID, cut)
		}
		return json.Marshal(n.failover.Ability(ctx))
	case askSettings:
		return json.Marshal(operator.Judge(n.opts.Node, q.Settings))
	case askStore:
		own, err := n.stores().Answer(ctx, q.Store)
		if err != nil {
			return nil, err
		}
		return json.Marshal(own)
	case askCertificates:
		return json.Marshal(n.certs.first())
	case askReport:
		return json.Marshal(n.health.Report(n.status()))
	case askResend:
		return json.Marshal(n.errands.Resend(q.Errand))
	case askTry:
		return json.Marshal(n.errands.Try(q.Errand))
	case askTrace:
		return n.serveTrace(ctx, q.Trace)
	case askSimulate:
		return json.Marshal(n.errands.Simulate(q.Errand, q.Settings))
	case askRecord:
		return json.Marshal(n.shareRecord(q.After))
	case askUnrecorded:
		return json.Marshal(n.unrecorded(ctx, q.Words))
	case askPast:
		return json.Marshal(n.past.After(uint32(q.After))) //nolint:gosec // a minute
	case askClearStop:
		n.stopAlarms.add(q.Stopped)
		return json.Marshal(true)
	case askFingerprints:
		prints, err := n.secrets.fingerprintsFor(from)
		if err != nil {
			return nil, err
		}
		return json.Marshal(prints)
	case askMismatch:
		return json.Marshal(n.secrets.compare(ctx, q.Standby))
	case askShown:
		return json.Marshal(n.shown.ask(ctx, n, q.Key, q.Now))
	}
	return nil, fmt.Errorf("%s runs version %s, which does not know the request %q: run the same version on all nodes", n.opts.Node.NodeID, n.opts.Version, q.Ask)
}

// awaitUp waits until the node is assembled: other members may call as soon as the port is open.
func (n *node) awaitUp(ctx context.Context) bool {
	select {
	case <-n.up:
		return true
	case <-ctx.Done():
		return false
	}
}

// askLeader has the leader answer the question; own answers if this node leads. After an error another try may help: there may
// be no leader for a moment.
func askLeader[A any](ctx context.Context, n *node, q question, own func(operator.Errand) A) (answer A, err error) {
	switch leader := n.coord.View().Leader; leader {
	case "":
		return answer, errors.New("no leader is known")
	case n.opts.Node.NodeID:
		return own(q.Errand), nil
	default:
		return ask[A](ctx, n, leader, q)
	}
}

// hearLeader asks the leader how it is doing, while another node leads. A leader of an older version gives no answer; then the
// page says less.
func (n *node) hearLeader(ctx context.Context) {
	tick := time.NewTicker(health.ReportEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		v := n.coord.View()
		leader, ok := v.Member(v.Leader)
		if v.Leader == "" || v.Leader == v.NodeID || !ok || !leader.Present() {
			continue
		}
		if r, err := ask[health.Report](ctx, n, v.Leader, question{Ask: askReport}); err == nil {
			n.health.Hear(v.Leader, r)
		}
	}
}

// mayTakeOver is asked before this node takes over by itself; see raftnode.Config.
func (n *node) mayTakeOver(ctx context.Context, stored state.ConfigVersion) error {
	if !n.awaitUp(ctx) {
		return errors.New("this node has not started yet")
	}
	return n.failover.MayTakeOver(ctx, stored)
}

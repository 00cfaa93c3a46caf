package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// history makes commands: of a few pipelines, alerts and parked keys, so that everything meets.
type history struct {
	*rand.Rand
	term  uint64
	epoch uint64
	now   alert.Millis
	day   int
	used  []ConfigSum // the versions that are kept, oldest first
	// rewinds is how often each pipeline was rewound.
	rewinds map[string]uint64
}

var historyPipes = []string{"a", "b", "c"}

func (h *history) pipe() string { return historyPipes[h.IntN(len(historyPipes))] }

func (h *history) command() Command {
	h.now += alert.Millis(h.IntN(5_000))
	at := t0.AddDate(0, 0, h.day)
	c := Command{Token: h.token(h.term)}
	if h.IntN(20) == 0 {
		c.Token = h.token(h.term - uint64(h.IntN(2)) + uint64(h.IntN(2)))
	}
	switch n := h.IntN(100); {
	case n < 5 || h.term == 0:
		h.term++
		if h.IntN(4) == 0 {
			h.epoch++
		}
		c.Token = h.token(h.term)
		c.Op = TermStart{Node: fmt.Sprint("n", h.IntN(3)), ClusterID: "c", Reason: "why", At: at}
	case n < 9:
		c.Op = h.overwrite()
	case n < 15:
		c.Op = h.mute(at)
	case n < 34:
		c.Op = h.commit(at)
	case n < 60:
		c.Op = h.outbox(at)
	case n < 68:
		c.Op = h.maintenance(at)
	case n < 80:
		c.Op = h.adopt(at)
	case n < 82:
		c.Op = h.logon()
	case n < 84:
		c.Op = SetConfig{ExpectedVersion: h.version() + uint64(h.IntN(4)/3), Text: h.text(), Author: "ann", At: at}
	case n < 86:
		c.Op = SetManagementGroup{Name: fmt.Sprint("MG", h.IntN(2)), Force: h.IntN(2) == 0}
	case n < 90:
		c.Op = h.rewind(at)
	case n < 95:
		c.Op = Unpark{Pipeline: h.pipe(), Keys: []alert.ID{testID(h.IntN(10)), testID(h.IntN(10))}}
	default:
		h.day += h.IntN(5)
		op := SetPipelines{Names: historyPipes[:h.IntN(4)], At: t0.AddDate(0, 0, h.day)}
		if h.IntN(2) == 0 {
			op.PreviousNames = map[string]string{h.pipe(): h.pipe(), h.pipe(): h.pipe()}
		}
		c.Op = op
	}
	return c
}

func (h *history) overwrite() Op {
	op := Commit{Pipeline: h.pipe(), Overwrites: true, SetBack: alert.Millis(h.IntN(2)) * (h.now - 100_000)}
	op.Rewinds = h.rewinds[op.Pipeline] + uint64(h.IntN(10)/9)
	for range h.IntN(10) {
		op.Handled = append(op.Handled, h.last(h.IntN(100), h.now-200_000))
	}
	return op
}

func (h *history) last(n int, at alert.Millis) ledger.Last {
	last := sentAs(versionOf(n, at, []uint8{0, 249, 254, 255, 255}[h.IntN(5)]))
	if h.IntN(2) == 0 {
		last.Delivery = ledger.Delivery(1 + h.IntN(4))
		last.Severity = alert.Severity(h.IntN(4))
	}
	if h.IntN(4) == 0 {
		last.Repeat = alert.Repeat{At: at - 1, Count: uint32(h.IntN(3)), IsCounted: h.coin(), Unreported: h.coin(), Postponed: h.coin()}
	}
	return last
}

func (h *history) coin() bool { return h.IntN(2) == 0 }

func (h *history) baseline(n int) ledger.BaselineUpdate {
	return ledger.BaselineUpdate{ID: testID(n), Baseline: ledger.Baseline{
		Kind:       ledger.BaselineKind(1 + h.IntN(int(ledger.BaselineUndecodable))),
		Severity:   alert.Severity(h.IntN(4)),
		Repeats:    uint8(h.IntN(256)),
		RepeatedAt: h.now * alert.Millis(h.IntN(2)),
		ExpiresAt:  h.now + alert.Millis(h.IntN(100_000)-30_000),
	}}
}

// flags sets one flag of each type; package ledger tests all of them.
func (h *history) flags() ledger.Flags {
	f := ledger.Flags{Replay: h.coin(), Vanished: h.IntN(3)}
	f.Faults.Post.Lasted = time.Duration(h.IntN(3)) * time.Second
	if h.coin() {
		f.Consoles = []string{h.node()}
	}
	return f
}

func (h *history) rewind(at time.Time) Op {
	op := Rewind{Pipeline: h.pipe(), To: h.now - alert.Millis(h.IntN(60_000)), At: at, KeepDelivered: h.IntN(4) > 0}
	if op.KeepDelivered {
		op.MinEndState = []uint8{0, 249, 254}[h.IntN(3)]
	}
	return op
}

func (h *history) mute(at time.Time) Op {
	var op SetMute
	if h.IntN(5) > 0 {
		op.Mute = Mute{ID: fmt.Sprint("m", h.IntN(6)), From: at, Until: at.AddDate(0, 0, h.IntN(10)), Host: h.node(), Alarms: h.IntN(2) == 0, By: "ann"}
		op.Object = map[string]string{"m0": "Sales", "m1": "C:"}[op.ID]
		op.AtEndMonitors = op.ID == "m1" || op.ID == "m2"
	}
	if h.IntN(2) == 0 {
		op.ForgetBefore = at.AddDate(0, 0, h.IntN(12)-2)
	}
	return op
}

func (h *history) token(term uint64) Token {
	t := tok(term)
	t.Epoch.Number += h.epoch
	return t
}

// text is one of few, so that the same comes again, but more than are kept.
func (h *history) text() []byte { return fmt.Append(nil, h.IntN(60)) }

func (h *history) version() uint64 {
	if len(h.used) == 0 {
		return 0
	}
	return h.used[len(h.used)-1].Version
}

func (h *history) node() string { return fmt.Sprint("n", h.IntN(3)) }

func (h *history) maintenance(at time.Time) Op {
	op := SetMaintenance{Node: h.node(), On: h.IntN(2) == 0, Sticky: h.IntN(2) == 0, StartCount: uint64(h.IntN(3)), Author: "ann", At: at}
	for range h.IntN(3) {
		op.UnlessInMaintenance = append(op.UnlessInMaintenance, h.node())
	}
	return op
}

func (h *history) logon() Op {
	at := t0.Add(time.Duration(h.now-ms0) * time.Millisecond)
	return NoteLogon{Account: h.node(), SecretHash: uint16(h.IntN(3)), Event: []LogonEvent{LogonRejected, LogonRejected, LogonAccepted}[h.IntN(3)],
		At: at, Until: at.Add(time.Duration(h.IntN(60)) * time.Second),
		Reason: "401", Console: "scom1", Node: h.node()}
}

func (h *history) adopt(at time.Time) Op {
	switch h.IntN(3) {
	case 0:
		c := h.commit(at)
		return AdoptPipeline{
			Node: h.node(), Epoch: epoch2, Pipeline: c.Pipeline, Parked: c.Parked,
			Raised: c.Raised, Unconfirmed: c.Unconfirmed, Flags: h.flags(),
		}
	case 1:
		op := AdoptSettings{Node: h.node(), Epoch: epoch2, Text: h.text(), Author: "bob", At: at}
		if len(h.used) > 0 { // all of them are common, or all but the last
			op.KnownVersions = slices.Clone(h.used[:len(h.used)-h.IntN(2)])
		}
		return op
	}
	return AdoptNote{Node: h.node(), Epoch: epoch2, Text: fmt.Sprint("note ", h.IntN(40)), At: at}
}

func (h *history) commit(at time.Time) Commit {
	c := Commit{Pipeline: h.pipe(), Start: h.IntN(10) == 0, Floor: h.now - 100_000}
	c.Rewinds = h.rewinds[c.Pipeline]
	if h.IntN(10) == 0 { // made before or after that
		c.Rewinds += uint64(h.IntN(3)) - min(1, c.Rewinds)
	}
	if h.IntN(4) > 0 {
		c.Cursor = h.now - alert.Millis(h.IntN(20_000))
	}
	if h.IntN(3) == 0 {
		c.Forget = h.now - alert.Millis(h.IntN(60_000))
	}
	// Either many new ones, so that forgetting goes one by one, or few that change and change again.
	ids := 30
	if h.IntN(2) == 0 {
		ids = 5_000
	}
	for range h.IntN(40) {
		v := h.last(h.IntN(ids), h.now-alert.Millis(h.IntN(40)*500))
		if h.IntN(5) == 0 {
			c.Handled = append(c.Handled, v)
		} else {
			c.Sent = append(c.Sent, v)
		}
	}
	for range h.IntN(6) {
		c.Baselines = append(c.Baselines, h.baseline(h.IntN(ids)))
	}
	if h.IntN(3) == 0 {
		c.EvaluatedUpTo = h.now - alert.Millis(h.IntN(20_000))
		c.Unconfirmed = []string{fmt.Sprint("k", h.IntN(4))}
	}
	if h.IntN(3) == 0 {
		c.Flags = &ledger.FlagEdit{From: h.flags(), To: h.flags()}
	}
	if h.IntN(3) == 0 {
		c.Parked = []Parked{{Key: testID(h.IntN(10)), At: at, ResponseText: fmt.Sprint(h.now)}}
		if len(c.Handled) > 0 {
			c.Parked[0].Version = c.Handled[0].Version
		}
	}
	if h.IntN(4) == 0 {
		c.Raised = []string{fmt.Sprint("k", h.IntN(4))}
		c.Cleared = []string{fmt.Sprint("k", h.IntN(4))}
	}
	return c
}

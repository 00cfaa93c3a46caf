package state

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/human"
)

// Merge returns the ops with which node hands its state over to a cluster with a higher epoch. They
// carry the settings, notes for operators, rejected logons, mutes, records, each pipeline's alarms,
// flags and parked entries, and the pending and parked close requests. Each op fits into a command under
// any token. The order is deterministic, and the ops that may be rejected for lack of space come
// last.
//
// All parked entries are handed over, because one side cannot tell for certain when the split
// began. A surplus entry only costs an operator a check, while a missing entry loses an alert. An
// entry that an operator has removed on the other side therefore reappears.
func Merge(node string, yielded *State, at time.Time) []Op {
	if yielded.Token().IsZero() {
		return nil
	}

	m := merger{node: node, epoch: yielded.Token().Epoch, state: yielded, at: at}
	m.fork, m.forked = m.findFork()

	m.addSettings()
	m.noteTerms()
	m.noteRewinds()
	m.noteMaintenance()
	m.noteSendRequests()
	m.addLogonRejections()
	m.addMutes()
	m.addRecords()
	pipelineInfos := yielded.Pipelines()
	for _, p := range pipelineInfos {
		if len(p.OpenAlarms()) > 0 || !reflect.ValueOf(p.Flags).IsZero() {
			m.add(AdoptPipeline{
				Node: node, Epoch: m.epoch, Pipeline: p.Name, Raised: p.Raised, Unconfirmed: p.Unconfirmed, Flags: p.Flags,
			})
		}
	}

	// Pending requests go before parked entries: they are still to be carried out, and the outbox
	// has space for a million of them.
	m.addPendingRequests()
	for _, p := range pipelineInfos {
		m.addParkedEntries(p.Name)
	}
	m.addParkedRequests()
	return m.ops
}

// merger collects the ops of one Merge.
type merger struct {
	node   string
	epoch  Epoch  // the yielded epoch
	state  *State // the yielded state
	at     time.Time
	fork   LeaderChange // the oldest known term of the yielded epoch
	forked bool         // an earlier epoch is known, so the two sides split no earlier than fork
	ops    []Op
}

func (m *merger) add(op Op) { m.ops = append(m.ops, op) }

func (m *merger) addNote(text string) {
	m.add(AdoptNote{Node: m.node, Epoch: m.epoch, Text: human.Truncate(text, maxNoteBytes), At: m.at})
}

// findFork returns the oldest known term of the yielded epoch, and whether a term of an earlier
// epoch precedes it. Such earlier terms were common to both sides. If there are none, the split
// began somewhere within this epoch.
func (m *merger) findFork() (first LeaderChange, forked bool) {
	for _, c := range m.state.LeaderChanges() { // newest first
		if c.Token.Epoch != m.epoch {
			return first, true
		}
		first = c
	}
	return first, false
}

// isAfterFork reports whether a change at this time may have been made on this side alone.
func (m *merger) isAfterFork(at time.Time) bool { return !m.forked || !at.Before(m.fork.At) }

func (m *merger) addSettings() {
	if history := m.state.ConfigHistory(); len(history) > 0 {
		m.add(adoptSettings(m.node, m.epoch, history))
	}
}

// MergeEarlierSettings returns the ops that must precede those of Merge if only the yielded side
// has changed the settings. They carry the versions between the winner's and the newest. A version
// names only one previous name of a destination, so without them the winner would treat a
// destination that was renamed twice as new.
func MergeEarlierSettings(node string, yielded *State, winner ConfigSum) (ops []Op) {
	history := yielded.ConfigHistory()
	shared := slices.IndexFunc(history, func(v ConfigVersion) bool { return v.configSum() == winner })
	// Adapt drops a repeated text, after which the two sides would number the versions differently.
	for i := shared - 1; i > 0 && history[i].Sum() != history[i+1].Sum(); i-- {
		ops = append(ops, adoptSettings(node, yielded.Token().Epoch, history[i:]))
	}
	return ops
}

// adoptSettings returns the op that hands over history[0]. history is sorted newest first.
func adoptSettings(node string, epoch Epoch, history []ConfigVersion) AdoptSettings {
	op := AdoptSettings{Node: node, Epoch: epoch, Text: history[0].Text, Author: history[0].Author, At: history[0].At}
	for _, v := range slices.Backward(history) {
		op.KnownVersions = append(op.KnownVersions, v.configSum())
	}
	return op
}

// noteTerms adds a note that says which nodes led in the yielded epoch, and how far they delivered.
func (m *merger) noteTerms() {
	var leaders []string
	var last LeaderChange
	for _, c := range slices.Backward(m.state.LeaderChanges()) {
		if c.Token.Epoch == m.epoch {
			last = c
			if !slices.Contains(leaders, c.Node) {
				leaders = append(leaders, c.Node)
			}
		}
	}

	preposition := "from"
	since := m.fork
	if !m.forked {
		preposition = "last from"
		since = last
	}
	text := fmt.Sprintf("It has rejoined with its state of epoch %d, which was led by %s, %s %s",
		m.epoch.Number, strings.Join(leaders, " and then "), preposition, formatTime(since.At))
	if since.Reason != "" {
		text += " (" + since.Reason + ")"
	}
	m.addNote(text + "." + m.describeCursors(maxNoteBytes-len(text)-64))
}

// describeCursors returns a sentence with the cursors of as many pipelines as fit into maxBytes.
func (m *merger) describeCursors(maxBytes int) string {
	var clauses []string
	size := 0
	omitted := 0
	for _, p := range m.state.Pipelines() {
		if p.Cursor == 0 {
			continue
		}
		s := fmt.Sprintf("%s up to %s", p.Name, p.Cursor)
		size += len(s) + len(", ")
		if size > maxBytes {
			omitted++
			continue
		}
		clauses = append(clauses, s)
	}

	switch {
	case len(clauses)+omitted == 0:
		return " Nothing had been delivered."
	case omitted > 0:
		clauses = append(clauses, fmt.Sprintf("and %d more", omitted))
	}
	return " Delivered were: " + strings.Join(clauses, ", ") + "."
}

// noteRewinds adds a note that lists the rewound pipelines. The time of a rewind is not stored, so
// it may have happened before the split.
func (m *merger) noteRewinds() {
	var rewound []string
	for _, p := range m.state.Pipelines() {
		if p.Rewinds > 0 {
			rewound = append(rewound, fmt.Sprintf("%s (%d)", p.Name, p.Rewinds))
		}
	}
	if len(rewound) > 0 {
		m.addNote("A finished rewind needs no action. Repeat a rewind only if it had not finished on this node. " +
			"How often each pipeline had ever been rewound there: " + strings.Join(rewound, ", ") + ".")
	}
}

func (m *merger) noteMaintenance() {
	for _, f := range m.state.Maintenance() {
		if m.isAfterFork(f.At) {
			m.addNote(fmt.Sprintf("%s was put into maintenance there by %s at %s; set it again if it is still wanted.",
				f.Node, describeAuthor(f.Author), formatTime(f.At)))
		}
	}
}

func describeAuthor(name string) string { return cmp.Or(name, "somebody") }

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// addParkedEntries hands over the pipeline's parked entries, oldest first, in as few ops as
// possible.
func (m *merger) addParkedEntries(pipeline string) {
	op := AdoptPipeline{Node: m.node, Epoch: m.epoch, Pipeline: pipeline}
	capacity := remainingCapacity(op)
	entries := m.state.ParkedList(pipeline)
	slices.Reverse(entries)
	for i := range entries {
		entries[i] = m.shrinkToFit(entries[i], capacity)
	}
	for _, op.Parked = range splitBySize(entries, capacity, (*codec).parked) {
		m.add(op)
	}
}

// addPendingRequests hands over all pending close requests, including those from before the split.
// The other side ignores requests that it already has. If it completed a request long ago, it finds
// the request's tag in SCOM.
func (m *merger) addPendingRequests() {
	op := AdoptOutbox{Node: m.node, Epoch: m.epoch}
	requests := m.state.Outbox(MaxOutbox)
	for i := range requests {
		requests[i].SeenModified = 0
	}
	for _, op.Requests = range splitBySize(requests, remainingCapacity(op), (*codec).request) {
		m.add(op)
	}
}

// addParkedRequests hands over the parked close requests, oldest first.
func (m *merger) addParkedRequests() {
	op := AdoptOutbox{Node: m.node, Epoch: m.epoch}
	parked := m.state.ParkedRequests()
	slices.Reverse(parked)
	for _, op.Parked = range splitBySize(parked, remainingCapacity(op), (*codec).parkedRequest) {
		m.add(op)
	}
}

// longestToken is the token with the longest encoding. Ops are sized for it when the token under
// which they will be proposed is unknown.
var longestToken = Token{
	Epoch: Epoch{Number: math.MaxUint64, Node: strings.Repeat("n", MaxNameBytes)},
	Term:  math.MaxUint64,
}

// shrinkToFit returns e, shortened if its encoding exceeds maxBytes. An entry that fitted into a
// Commit may not fit into an AdoptPipeline, which also names the node and its epoch.
func (m *merger) shrinkToFit(e Parked, maxBytes int) Parked {
	if len(appendEncoded(nil, &e, (*codec).parked)) <= maxBytes {
		return e
	}

	remark := " (its texts were cut to be carried over from " + m.node + ")"
	if len(e.Payload) > 0 {
		remark = fmt.Sprintf(" (its payload of %d bytes was too large to be carried over from %s)", len(e.Payload), m.node)
	}
	e.Payload = nil
	if len(appendEncoded(nil, &e, (*codec).parked))+len(remark)+binary.MaxVarintLen16 > maxBytes {
		e.Reason = truncateText(e.Reason)
		e.Endpoint = truncateText(e.Endpoint)
		e.ResponseText = truncateText(e.ResponseText)
	}
	e.Reason += remark
	return e
}

package state

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/test/testmain"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "run only this seed of the random histories; with -histories that many from it on")
	histories = flag.Int("histories", 0, "how many random histories to run; 0: 4, in CI 8")
)

// model is the delivered state written the obvious way: plain maps, everything looked at each time,
// nothing shared, nothing encoded.
type model struct {
	token Token
	pipes map[string]*modelPipe
	gone  Totals
	text  []string // of all versions, the first is version 1
	flags map[string]Maintenance
	notes []string // node and text, newest first
	// logons by account and secret; histories are short, so that nothing of them is forgotten.
	logons map[string]LogonBlock
	mutes  modelMutes
	group  string
	box    modelBox
}

func (m *model) apply(c Command) error {
	if _, ok := c.Op.(TermStart); ok {
		if c.Token.Compare(m.token) <= 0 {
			return ErrTermOver
		}
		if c.Token.Epoch != m.token.Epoch {
			for i := range m.box.waits {
				m.box.waits[i].InDoubt, m.box.waits[i].SeenModified = true, 0
			}
		}
		m.token = c.Token
		return nil
	}
	if c.Token != m.token || m.token.IsZero() {
		return ErrTermOver
	}
	switch op := c.Op.(type) {
	case Commit:
		rewinds := uint64(0)
		if p := m.pipes[op.Pipeline]; p != nil {
			rewinds = p.rewinds
		}
		if op.Rewinds != rewinds { // a late commit would skip the alerts that the rewind is to deliver again
			return ErrRewound
		}
		m.pipe(op.Pipeline).commit(op)
	case SetMute:
		m.mutes.set(op)
	case SetConfig:
		if op.ExpectedVersion != uint64(len(m.text)) {
			return ErrStale
		}
		m.text = append(m.text, string(op.Text))
	case SetManagementGroup:
		if m.group != "" && m.group != op.Name && !op.Force {
			return ErrStale
		}
		m.group = op.Name
	case Rewind:
		p := m.pipes[op.Pipeline]
		if p == nil {
			return ErrNotFound
		}
		p.rewind(op)
	case Unpark:
		p := m.pipes[op.Pipeline]
		if p == nil || !slices.ContainsFunc(op.Keys, func(k alert.ID) bool { _, ok := p.parked[k]; return ok }) {
			return ErrNotFound
		}
		for _, k := range op.Keys {
			delete(p.parked, k)
		}
	case SetPipelines:
		m.setPipelines(op)
	case SetMaintenance:
		return m.setMaintenance(op)
	case NoteLogon:
		return m.noteLogon(op)
	default:
		m.adopt(op)
		return m.box.apply(op)
	}
	return nil
}

func (m *model) pipe(name string) *modelPipe {
	if m.pipes[name] == nil {
		m.pipes[name] = &modelPipe{
			entries: map[alert.ID]ledger.Entry{}, parked: map[alert.ID]Parked{},
			raised: map[string]bool{}, unconfirmed: map[string]bool{},
		}
	}
	return m.pipes[name]
}

func (m *model) setMaintenance(op SetMaintenance) error {
	flag, on := m.flags[op.Node]
	if !op.On {
		if on && op.StartCount != 0 && op.StartCount != flag.StartCount {
			return ErrStale
		}
		delete(m.flags, op.Node)
		return nil
	}
	for name := range m.flags {
		if name != op.Node && slices.Contains(op.UnlessInMaintenance, name) {
			return ErrMaintenance
		}
	}
	m.flags[op.Node] = Maintenance{Node: op.Node, Sticky: op.Sticky, StartCount: op.StartCount, Author: op.Author, At: op.At}
	return nil
}

func (m *model) noteLogon(op NoteLogon) error {
	key := op.Account + fmt.Sprint(op.SecretHash)
	l, known := m.logons[key]
	if !known {
		l = LogonBlock{Account: op.Account, SecretHash: op.SecretHash, At: op.At}
	}
	switch op.Event {
	case LogonAccepted:
		delete(m.logons, key)
		return nil
	case LogonRejected:
		if l.Rejections > 0 && !op.At.After(l.At) {
			return nil
		}
		l.Rejections++
		l.At = op.At
		l.Until = op.Until
		l.Reason = op.Reason
		l.Console = op.Console
		l.Node = op.Node
	}
	m.logons[key] = l
	return nil
}

func (m *model) adopt(op Op) {
	switch op := op.(type) {
	case AdoptPipeline:
		p := m.pipe(op.Pipeline)
		for _, e := range op.Parked {
			if _, known := p.parked[e.Key]; !known {
				p.parked[e.Key] = e
				p.totals.Parked++
			}
		}
		for _, k := range op.Unconfirmed {
			p.unconfirmed[k] = true
		}
		p.flags = p.flags.Merge(op.Flags)
		for _, k := range op.Raised {
			p.raised[k] = true
		}
	case AdoptSettings:
		if slices.Contains(m.text[max(0, len(m.text)-20):], string(op.Text)) {
			return
		}
		mine, changed := "", false
		if n := len(m.text); n > 0 {
			mine = m.text[n-1]
			changed = true
			for _, k := range op.KnownVersions {
				if k.Version == uint64(n) && k.Sum == sumOf(mine) {
					changed = false
				}
			}
		}
		m.text = append(m.text, string(op.Text))
		if changed {
			m.text = append(m.text, mine)
		}
	case AdoptNote:
		if n := op.Node + ": " + op.Text; !slices.Contains(m.notes, n) {
			m.notes = append([]string{n}, m.notes[:min(len(m.notes), 49)]...)
		}
	}
}

func (m *model) setPipelines(op SetPipelines) {
	var news []string
	for name := range op.PreviousNames {
		news = append(news, name)
	}
	slices.Sort(news)
	for _, name := range news {
		previous := op.PreviousNames[name]
		old, taken := m.pipes[previous], m.pipes[name]
		if old == nil || !slices.Contains(op.Names, name) || slices.Contains(op.Names, previous) {
			continue
		}
		if taken != nil && (!taken.blank() || old.blank()) {
			continue
		}
		if taken != nil {
			for key, answer := range taken.parked {
				if _, known := old.parked[key]; !known {
					old.parked[key] = answer
				}
			}
			maps.Copy(old.raised, taken.raised)
			maps.Copy(old.unconfirmed, taken.unconfirmed)
			old.flags = old.flags.Merge(taken.flags)
			old.totals.Parked += taken.totals.Parked
		}
		m.pipes[name] = old
		delete(m.pipes, previous)
	}
	for name, p := range m.pipes {
		switch {
		case slices.Contains(op.Names, name):
			p.removed = time.Time{}
		case p.removed.IsZero():
			p.removed = op.At
		case op.At.Sub(p.removed) >= 7*24*time.Hour:
			m.gone.Accepted += p.totals.Accepted
			m.gone.Parked += p.totals.Parked
			delete(m.pipes, name)
		}
	}
}

func (p *modelPipe) blank() bool {
	return !p.started && p.cursor == 0 && p.floor == 0 && len(p.entries) == 0 && p.totals.Accepted == 0
}

func TestRandomHistoriesAgreeWithTheModel(t *testing.T) {
	first, n := uint64(1), cmp.Or(*histories, 4)
	if testmain.RequiresReal() {
		n = cmp.Or(*histories, 8)
	}
	if *seedFlag != 0 {
		first, n = *seedFlag, max(*histories, 1)
	}
	for seed := first; seed < first+uint64(n); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { checkHistory(t, seed, 300) })
	}
}

// checkHistory compares the state with the model after each command, and with a state that now and
// then goes through a snapshot, as a restarted node does.
func checkHistory(t *testing.T, seed uint64, commands int) {
	h := &history{Rand: rand.New(rand.NewPCG(seed, 1)), now: ms0}
	m := &model{pipes: map[string]*modelPipe{}, flags: map[string]Maintenance{}, logons: map[string]LogonBlock{}, mutes: modelMutes{}}
	s, restarted := New(), New()
	for i := range commands {
		h.used = h.used[:0]
		for _, v := range slices.Backward(s.ConfigHistory()) {
			h.used = append(h.used, ConfigSum{Version: v.Version, Sum: v.Sum()})
		}
		h.rewinds = map[string]uint64{}
		for _, p := range s.Pipelines() {
			h.rewinds[p.Name] = p.Rewinds
		}
		c := h.command()
		b, err := encodeAsStored(c)
		if err != nil {
			t.Fatalf("command %d, %+v: %v", i, c, err)
		}
		before, cursors := snapshotBytes(t, s), s.Pipelines()
		outboxChanged := s.OutboxChanged()
		settings, steering := s.Config().Version, s.SettingsChangedOrRewound()
		res, parts, err := s.Apply(0, uint64(i), b)
		if err != nil {
			t.Fatalf("command %d, %+v: %v", i, c, err)
		}
		if touched := slices.ContainsFunc(parts, func(p Part) bool { return p.Request != "" }); touched != isClosed(outboxChanged) {
			t.Fatalf("command %d, %+v: parts %v, and a change of the outbox was signalled: %v", i, c, parts, isClosed(outboxChanged))
		}
		_, rewound := c.Op.(Rewind)
		if steered := rewound && res.Err == nil || s.Config().Version != settings; steered != isClosed(steering) {
			t.Fatalf("command %d, %+v: %+v, settings %d then %d, and that this was told is %v", i, c, res, settings, s.Config().Version, isClosed(steering))
		}
		m.box.id = ""
		if want := m.apply(c); !errors.Is(res.Err, want) {
			t.Fatalf("command %d, %+v: got %v, the model says %v", i, c, res.Err, want)
		}
		if res.ID != m.box.id {
			t.Fatalf("command %d, %+v: done as %q, the model says %q", i, c, res.ID, m.box.id)
		}
		if _, adopts := c.Op.(AdoptSettings); adopts && res.Err == nil && res.Version != uint64(len(m.text)) {
			t.Fatalf("command %d, %+v: names version %d, the model has %d", i, c, res.Version, len(m.text))
		}
		after := snapshotBytes(t, s)
		if res.Err != nil && (!bytes.Equal(before, after) || len(parts) > 0) {
			t.Fatalf("command %d, %+v: refused, and yet changed something", i, c)
		}
		if res.Err == nil && len(parts) == 0 && !bytes.Equal(before, after) {
			t.Fatalf("command %d, %+v: changed something, and names no part", i, c)
		}
		if !slices.IsSortedFunc(parts, Part.compare) || len(slices.Compact(slices.Clone(parts))) != len(parts) {
			t.Fatalf("command %d, %+v: parts %v are not a sorted set", i, c, parts)
		}
		checkCursors(t, c, cursors, s)
		compareModel(t, s, m)
		checkOpenCounts(t, s)
		checkOpenCounts(t, restarted)

		if h.IntN(10) == 0 {
			restarted = restored(t, restarted)
		}
		again, againParts, err := restarted.Apply(0, uint64(i), b)
		if err != nil || again != res || !reflect.DeepEqual(againParts, parts) {
			t.Fatalf("command %d, %+v: after a restart %+v %v %v, without %+v %v", i, c, again, againParts, err, res, parts)
		}
		if !bytes.Equal(after, snapshotBytes(t, restarted)) {
			t.Fatalf("command %d, %+v: a node that restarted has another snapshot than one that did not", i, c)
		}
		if t.Failed() {
			t.Fatalf("after command %d, %+v", i, c)
		}
	}
}

// checkOpenCounts compares the running counts of open alerts with a scan.
func checkOpenCounts(t *testing.T, s *State) {
	for _, p := range s.Pipelines() {
		for _, firstEndState := range []uint8{alert.StateResolved, alert.StateClosed} {
			want := 0
			for last := range s.OpenAlerts(p.Name) {
				if last.IsConfirmed() && last.State < firstEndState {
					want++
				}
			}
			if got := s.CountOpen(p.Name, firstEndState); got != want {
				t.Errorf("%s has %d alerts below state %d, want %d", p.Name, got, firstEndState, want)
			}
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

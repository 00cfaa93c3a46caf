package poller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/retry"
)

const (
	// soonest and latest are when a term's first pass begins: right after a fail-over the consoles
	// have other work.
	soonest, latest = 30 * time.Second, 90 * time.Second
	// maxAsked bounds the ids that one pass asks for. There are only many if something is wrong; the
	// next pass asks for the rest.
	maxAsked = 1000
	// reconcileLate is after how many intervals without a whole pass there is a warning.
	reconcileLate = 2
	// freshMerge is for how long a pipeline that starts makes up for the pass after a merge: the merged settings may have restarted it.
	freshMerge = 5 * time.Minute
)

// reconcile compares all open alerts with what was sent and is not closed. It finds what the polls
// never showed, and closes what SCOM no longer shows. Its memory lives for one term.
//
// A pass consists of many questions, with a poll between any two. So a pass delays new alerts by
// one question at most, and a question that fails is repeated without those before it.
type reconcile struct {
	pass   *pass         // in progress; nil: none
	next   time.Time     // no question before
	polled bool          // the last question was a poll, and was answered
	whole  time.Time     // when a pass last compared everything, or the term began
	late   bool          // the log has a warning that this is long ago
	fails  int           // questions in a row that were not answered
	gaps   int           // questions skipped since the last answer
	parts  []part        // of the open alerts; several if one answer cannot hold all
	ids    retry.Portion // how many alerts a question by id asks for
	gone   map[alert.ID]absence
	byHand map[alert.ID][]alert.Version // to be closed by a person, by the key of the parked entry that says so
	// confirmed: a person has confirmed that what has vanished is gone. It holds until no alert waits
	// any more.
	confirmed bool
	merged    time.Time // the last Ledger.Merged that needs no further pass
	// owed: an earlier pipeline has sent alerts and ended before its first read was recorded. This one's look-back begins later, so only a
	// pass finds the closes in between. Until then the polls do not vouch for the destination.
	owed bool
}

// part is a span of the open alerts, and how many it had when it was read last.
type part struct {
	span
	rows int
}

// pass is one comparison.
type pass struct {
	began   time.Time
	sent    []alert.Version // what was open when the pass began
	seen    map[alert.ID]struct{}
	part    int             // the next one to read
	missing []alert.Version // not seen; to be asked for by id
	unasked int             // missing alerts that the next pass asks for
	absent  []alert.Version
	found   bool // SCOM has answered a question by id
	unknown int  // alerts for which it never does
	skipped bool // some part could not be read
}

func (c *reconcile) begin(random float64, now, merged time.Time) {
	if now.Sub(merged) >= freshMerge {
		c.merged = merged
	}
	c.next = now.Add(soonest + time.Duration(random*float64(latest-soonest)))
	c.whole = now
	c.gone = make(map[alert.ID]absence)
	c.byHand = make(map[alert.ID][]alert.Version)
	c.parts = []part{{}}
	c.ids = retry.NewPortion(alert.MaxQueryIDs)
}

// reconcileWish says whether this pipeline wants its next question to be one of a pass. A pass waits for room in the Budget here, so that the
// polls go on meanwhile.
func (r *reader) reconcileWish() agenda {
	c := &r.recon
	if r.p.confirm.CompareAndSwap(true, false) {
		if c.confirmed = true; c.pass == nil {
			c.next = time.Now()
		}
	}
	// A node that has rejoined may have added alerts to the delivered map whose closes the polls have passed.
	if at := r.p.ledger.Merged(); c.pass == nil && !at.Equal(c.merged) {
		c.next, c.merged = time.Now(), at
	}
	due := r.mayReconcile() && !time.Now().Before(c.next) && r.member.budget.hasRoom()
	return agenda{beginPass: due && c.pass == nil, continues: due && c.pass != nil}
}

// mayReconcile: a pass never competes with catching up, and there is always a poll between two of its questions.
func (r *reader) mayReconcile() bool {
	return (r.p.cfg.Reconcile > 0 || r.skipped.uncounted) && r.recon.polled && r.upToDate()
}

// reconciles reports whether the next question is one of a pass. A pipeline begins its pass early if another one's is due, so that they share it.
func (r *reader) reconciles(todo agenda) bool {
	if r.recon.pass == nil {
		return todo.beginPass && r.mayReconcile()
	}
	return todo.continues && r.mayReconcile()
}

// reconcile asks one question, hands over the rows, and ends the pass after the last question. The
// console then gets a pause as long as the question took.
func (r *reader) reconcile(ctx context.Context) {
	c := &r.recon
	c.polled, r.steady = false, false
	r.p.board.phase(PhaseReconciling, "")
	if c.pass == nil {
		c.pass = &pass{began: time.Now(), seen: make(map[alert.ID]struct{})}
		if r.p.cfg.Reconcile > 0 { // otherwise it only counts the skipped alerts, and no later pass would end a finding
			c.pass.sent = r.p.ledger.Open()
		}
	}
	ask := r.readPart
	if c.pass.part == len(c.parts) {
		ask = r.askFor
	}
	took, err := ask(ctx)
	if !r.handOver(ctx, nil) {
		return
	}
	switch {
	case errors.Is(err, errStuck):
		r.awaitSender(ctx)
	case err != nil:
		r.narrowPass(alert.AsFault(err))
		took = max(took, r.p.cfg.LowerBackoff)
	default:
		c.fails, c.gaps = 0, 0
		r.recovered(time.Now())
		took = r.afterBacklog(r.turn)
	}
	c.next = time.Now().Add(took)
	if c.pass == nil {
		c.next = time.Now().Add(r.interval())
		return
	}
	if c.pass.part == len(c.parts) && len(c.pass.missing) == 0 {
		r.endPass(ctx)
	}
}

// endPass closes what has vanished and plans the next pass.
func (r *reader) endPass(ctx context.Context) {
	c := &r.recon
	p := c.pass
	c.pass = nil
	r.skipped.compared(p.began)
	if err := r.vanished(ctx, p); err != nil { // the next pass finds them again
		r.log.Debug("not all vanished alerts are closed yet", "error", err)
	}
	if !r.handOver(ctx, nil) {
		return
	}
	// One alert that SCOM never answers for must not hide that all others were compared.
	if !p.skipped && (p.found || p.unknown < 2) {
		c.whole, c.late, c.owed = time.Now(), false, false
		r.p.standing.passEnded()
		r.p.record.Note(alert.Change{Fate: alert.FateCompared, At: alert.MillisOf(c.whole)})
		r.p.board.warn(warnReconcile, "")
		r.p.board.warn(warnUnread, "")
	}
	c.parts = merge(c.parts)
	if next := p.began.Add(r.interval()); next.After(c.next) {
		c.next = next
	}
	r.showRoom()
}

// interval is the time to the next pass: shorter while alerts have been absent once.
func (r *reader) interval() time.Duration {
	d := r.p.cfg.Reconcile
	if len(r.recon.gone) > 0 {
		d = min(d, goneAfter)
	}
	return d + time.Duration(r.p.rand()*float64(d)/10)
}

// readPart reads a part of the open alerts and delivers what is newer than what was sent. The last
// part shows which alerts to ask for by id.
func (r *reader) readPart(ctx context.Context) (time.Duration, error) {
	c := &r.recon
	p, part := c.pass, &c.parts[c.pass.part]
	ans, took, err := r.askWith(ctx, part.query(), func(row alert.Row) {
		p.seen[row.ID] = struct{}{}
	})
	if err != nil {
		return took, err
	}
	r.note(ans)
	part.rows = ans.Rows
	r.partRead()
	return took, nil
}

func (r *reader) partRead() {
	c := &r.recon
	if c.pass.part++; c.pass.part == len(c.parts) {
		c.pass.missing, c.pass.unasked = r.notSeen(c.pass)
	}
}

// notSeen are the alerts that were sent and not shown, and how many more there are than one pass
// asks for.
func (r *reader) notSeen(p *pass) (missing []alert.Version, unasked int) {
	for _, v := range p.sent {
		if _, ok := p.seen[v.ID]; !ok && r.current(v) {
			missing = append(missing, v)
		}
	}
	// Those that were absent before come first, so that this pass can finish what another began.
	slices.SortFunc(missing, func(a, b alert.Version) int {
		if d := r.recon.rank(a.ID) - r.recon.rank(b.ID); d != 0 {
			return d
		}
		return slices.Compare(a.ID[:], b.ID[:])
	})
	if len(missing) > maxAsked {
		return missing[:maxAsked], len(missing) - maxAsked
	}
	return missing, 0
}

// toldByHand reports whether a parked entry is about to tell a person to close v.
func (c *reconcile) toldByHand(v alert.Version) bool {
	for _, list := range c.byHand {
		if slices.Contains(list, v) {
			return true
		}
	}
	return false
}

func (c *reconcile) rank(id alert.ID) int {
	if _, ok := c.gone[id]; ok {
		return 0
	}
	return 1
}

// askFor asks for some of the missing by id. If SCOM shows one, its version goes out like any other
// row.
func (r *reader) askFor(ctx context.Context) (time.Duration, error) {
	c := &r.recon
	// Polls may have delivered their closes since, which the ledger may have forgotten already. A
	// question about them would send them again.
	c.pass.missing = slices.DeleteFunc(c.pass.missing, func(v alert.Version) bool { return !r.current(v) })
	some := c.pass.missing[:min(c.ids.Size, len(c.pass.missing))]
	if len(some) == 0 {
		r.turn.took = 0
		return 0, nil
	}
	ids := make([]alert.ID, len(some))
	for i, v := range some {
		ids[i] = v.ID
	}
	found := make(map[alert.ID]struct{}, len(some))
	ans, took, err := r.askWith(ctx, alert.Query{IDs: ids}, func(row alert.Row) { found[row.ID] = struct{}{} })
	if err != nil {
		return took, err
	}
	r.note(ans)
	c.pass.found = true
	if _, nameless := found[alert.ID{}]; nameless {
		// A row without a readable id is one of these. Asked for alone, it is known.
		if len(some) > 1 {
			c.ids.Size = len(some) / 2
			return took, nil
		}
		found[some[0].ID] = struct{}{}
	}
	for _, v := range some {
		if _, ok := found[v.ID]; !ok {
			c.pass.absent = append(c.pass.absent, v)
		}
	}
	c.pass.missing = c.pass.missing[len(some):]
	c.ids.Answered(len(some), time.Now())
	return took, nil
}

// narrowPass makes the question smaller that was not answered, or goes on without what it was
// about. SCOM answers polls between two tries, so it is there.
func (r *reader) narrowPass(f *alert.Fault) {
	c := &r.recon
	c.fails++
	r.log.Debug("a reconcile query failed", "console", f.Console, "class", f.Class.String(), "error", f.Err)
	if time.Since(c.whole) > reconcileLate*r.p.cfg.Reconcile {
		r.p.board.warn(warnReconcile, fmt.Sprintf("since %s the open alerts could not be compared with what was sent: changes that SCOM showed late, "+
			"and closes of alerts that it has removed, may be missing at the destination. Check the web console's load. %s",
			utc(c.whole), faultText(f)))
		if !c.late {
			r.log.Warn("the reconcile keeps failing", "since", utc(c.whole), "console", f.Console, "error", f.Err)
		}
		c.late = true
	}
	if !retry.TooMuch(f, c.fails) {
		return
	}
	p := c.pass
	if p.part < len(c.parts) {
		halves := c.parts[p.part].split(r.clock.now())
		if len(halves) > 1 {
			c.parts = slices.Replace(c.parts, p.part, p.part+1, part{span: halves[0]}, part{span: halves[1]})
		} else if c.fails >= retry.SameQuestion {
			p.skipped, c.fails = true, 0
			if c.gaps++; c.gaps > maxGaps { // SCOM answers no such question: the next pass begins with the whole
				c.pass, c.parts = nil, []part{{}}
				return
			}
			r.unread(halves[0], f)
			r.partRead()
		}
		return
	}
	if !c.ids.Failed(min(c.ids.Size, len(p.missing)), time.Now()) && c.fails >= retry.SameQuestion {
		p.missing, c.fails = p.missing[1:], 0 // it may be gone, or not
		p.unknown++
		if c.gaps++; c.gaps > maxGaps { // SCOM answers no such question: the next read of open alerts must not wait
			p.missing, p.unasked, p.skipped = nil, p.unasked+len(p.missing), true
		}
	}
}

// merge joins neighbouring parts that have become small: a term may last for months.
func merge(parts []part) []part {
	most := leastRows
	for _, p := range parts {
		most = max(most, p.rows)
	}
	merged := parts[:1]
	for _, p := range parts[1:] {
		if last := &merged[len(merged)-1]; last.rows+p.rows <= most/2 {
			last.to, last.rows = p.to, last.rows+p.rows
		} else {
			merged = append(merged, p)
		}
	}
	return merged
}

// askWith is ask that also calls note for every row.
func (r *reader) askWith(ctx context.Context, q alert.Query, note func(alert.Row)) (alert.Answer, time.Duration, error) {
	r.onRow = note
	defer func() { r.onRow = nil }()
	return r.ask(ctx, request{q: q, likeness: identical, lane: laneBacklog})
}

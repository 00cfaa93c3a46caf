package poller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/share"
	"scomconnector/poller/window"
)

const (
	// soonest and latest are when a term's first pass begins: right after a fail-over the consoles
	// have other work.
	soonest, latest = 30 * time.Second, 90 * time.Second
	// maxAbsent is after how many alerts that SCOM does not show a pass asks for no more. There are only many if something is wrong;
	// the next pass asks for the rest.
	maxAbsent = 1000
	// maxGaps is how many queries in a row a pass may skip. If the next one fails too, the reason is not a single alert that SCOM cannot show.
	maxGaps = 3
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
	parts  []window.Part // of the open alerts; several if one answer cannot hold all
	ids    retry.Portion // how many alerts a question by id asks for
	gone   map[alert.ID]absence
	byHand map[alert.ID][]alert.Version // to be closed by a person, by the key of the parked entry that says so
	// missed are the alerts that the last pass found absent or left unasked; nil before the first one has ended.
	missed map[alert.ID]alert.Version
	// confirmed are those of which a person has said that they are gone, until their closes are recorded or they return.
	confirmed map[alert.ID]alert.Version
	// inherited is Deps.Vanished, until a person confirms or no alert is missing. Until then, the status asks about even a few.
	inherited int
	merged    time.Time // the last Ledger.Merged that needs no further pass
	began     time.Time // the last pass
	// wanted: one pass is needed, even if the settings want none.
	wanted bool
	// owed: the destination may lack changes that only a pass finds. Until one is done, the polls do not vouch for it.
	owed bool
}

// pass is one comparison.
type pass struct {
	began   time.Time
	sent    []alert.Version // what was open when the pass began
	seen    map[alert.ID]struct{}
	part    int             // the next one to read
	missing []alert.Version // not seen; to be asked for by id
	unasked []alert.Version // missing alerts that the next pass asks for
	absent  []alert.Version
	found   bool // SCOM has answered a question by id
	unknown int  // alerts for which it never does
	skipped bool // some part could not be read
}

// planFirstPass says when the pipeline's first pass begins.
func (r *reader) planFirstPass() {
	c, cfg, now := &r.recon, r.p.cfg, time.Now()
	*c = reconcile{
		next: now.Add(soonest + time.Duration(r.p.rand()*float64(latest-soonest))), whole: now, began: now,
		gone: map[alert.ID]absence{}, byHand: map[alert.ID][]alert.Version{}, parts: []window.Part{{}}, ids: retry.NewPortion(alert.MaxQueryIDs),
		confirmed: map[alert.ID]alert.Version{}, inherited: r.p.Status().Vanished,
	}
	if cfg.Stream != StreamAlerts {
		return
	}
	merged, open := r.p.ledger.Merged(), r.p.ledger.Open()
	if now.Sub(merged) >= freshMerge {
		c.merged = merged
	}
	// The pass counts the skipped alerts, and finds those in maintenance.
	skips := !r.w.Position().Started && cfg.FirstStart == FirstNow
	c.wanted = skips || r.w.Position().Floor != 0 || cfg.Maintenance || !merged.IsZero()
	if skips || r.w.Position().Floor != 0 && cfg.SendSkipped || r.w.Position().Started && (cfg.Maintenance || cfg.Grouped) || r.p.standing.incomplete() {
		c.next = now
	}
	if c.inherited > 0 {
		r.alarm(c.inherited, len(open))
		r.p.shared.vanishing.set(cfg.Name, true)
		c.next = now
	}
	// After an unfinished first read, this one's look-back begins later. And a mark may be far behind the cursor.
	marked := func(v alert.Version) bool { return v.State == alert.StateDue && v.LastModified < r.w.Reach() }
	if !r.w.Position().Started && len(open) > 0 || slices.ContainsFunc(open, marked) {
		c.owe()
	}
}

// owe has a pass begin at once. One that is under way may have passed the alerts in question.
func (c *reconcile) owe() { c.pass, c.next, c.wanted, c.owed = nil, time.Now(), true, true }

// reconcileWish says whether this pipeline wants its next question to be one of a pass. A pass waits for room in the Budget here, so that the
// polls go on meanwhile.
func (r *reader) reconcileWish() share.Agenda {
	c := &r.recon
	if r.takeConfirmation() && c.pass == nil {
		c.next = time.Now()
	}
	// A node that has rejoined may have added alerts to the delivered map whose closes the polls have passed.
	if at := r.p.ledger.Merged(); (r.p.marked.CompareAndSwap(true, false) || !at.Equal(c.merged)) && r.p.cfg.Stream == StreamAlerts {
		c.merged = at
		c.owe()
	}
	if c.pass == nil && r.p.shared.vanishing.noticedAfter(c.began) {
		c.next, c.began = time.Now(), time.Now()
	}
	due := r.mayReconcile() && !time.Now().Before(c.next) && r.p.shared.budget.HasRoom()
	return share.Agenda{BeginPass: due && c.pass == nil, Continues: due && c.pass != nil}
}

// mayReconcile: a pass never competes with catching up, and there is always a poll between two of its questions.
func (r *reader) mayReconcile() bool {
	return (r.p.cfg.Reconcile > 0 || r.p.cfg.Grouped || r.recon.wanted) && r.recon.polled && r.upToDate()
}

// reconciles reports whether the next question is one of a pass. A pipeline begins its pass early if another one's is due, so that they share it.
func (r *reader) reconciles(todo share.Agenda) bool {
	if r.recon.pass == nil {
		return todo.BeginPass && r.mayReconcile()
	}
	return todo.Continues && r.mayReconcile()
}

// reconcile asks one question, hands over the rows, and ends the pass after the last question. The
// console then gets a pause as long as the question took.
func (r *reader) reconcile(ctx context.Context) {
	c := &r.recon
	c.polled, r.steady = false, false
	r.p.board.phase(PhaseReconciling, "")
	if c.pass == nil {
		if r.p.cfg.Grouped {
			r.showInterval(time.Since(c.began))
		}
		c.began = time.Now()
		c.pass = &pass{began: c.began, sent: r.p.ledger.Open(), seen: make(map[alert.ID]struct{})}
	}
	p := c.pass
	ask := r.readPart
	if p.part == len(c.parts) {
		ask = r.askForMissing
	}
	ans, err := ask(ctx, p)
	took := r.turn.Took
	if err == nil && ans.Console != "" {
		r.note(ans)
	}
	if !r.handOver(ctx, nil) || c.pass != p {
		return
	}
	switch {
	case errors.Is(err, share.ErrStuck):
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
	c.wanted = c.owed
	if err := r.vanished(ctx, p); err != nil { // the next pass finds them again
		r.log.Debug("not all vanished alerts are closed yet", "error", err)
	}
	if !r.handOver(ctx, nil) {
		return
	}
	// One alert that SCOM never answers for must not hide that all others were compared.
	if !p.skipped && (p.found || p.unknown < 2) {
		c.whole, c.late, c.owed, c.wanted = time.Now(), false, false, false
		r.p.standing.passEnded()
		r.p.record.Note(alert.Change{Fate: alert.FateCompared, At: alert.MillisOf(c.whole)})
		r.p.board.warn(warnReconcile, "")
		r.p.board.warn(warnUnread, "")
	}
	c.parts = window.Merge(c.parts)
	if next := p.began.Add(r.interval()); next.After(c.next) {
		c.next = next
	}
	r.showRoom()
}

// needsPasses reports whether only a pass shows who has joined or left a group, or which alerts are in maintenance.
func (r *reader) needsPasses() bool { return r.p.cfg.Grouped || r.p.cfg.Maintenance && r.recon.wanted }

// interval is the time to the next pass: shorter while alerts have been absent once.
func (r *reader) interval() time.Duration {
	d := r.p.cfg.Reconcile
	if r.needsPasses() || r.recon.owed || len(r.recon.confirmed) > 0 || d == 0 {
		return watchEvery
	}
	if len(r.recon.gone) > 0 {
		d = min(d, goneAfter)
	}
	return d + time.Duration(r.p.rand()*float64(d)/10)
}

// readPart reads a part of the open alerts and delivers what is newer than what was sent. The last
// part shows which alerts to ask for by id.
func (r *reader) readPart(ctx context.Context, p *pass) (alert.Answer, error) {
	part := &r.recon.parts[p.part]
	ans, err := r.askWith(ctx, part.Query(), func(row alert.Row) {
		p.seen[row.ID] = struct{}{}
	})
	if err == nil {
		part.Rows = ans.Rows
		r.partRead()
	}
	return ans, err
}

func (r *reader) partRead() {
	c := &r.recon
	if c.pass.part++; c.pass.part == len(c.parts) {
		c.pass.missing = r.notSeen(c.pass)
	}
}

// notSeen are the alerts that were sent and not shown.
func (r *reader) notSeen(p *pass) (missing []alert.Version) {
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
	return missing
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

// askForMissing asks by id for as many of the missing as one turn has time for.
func (r *reader) askForMissing(ctx context.Context, p *pass) (ans alert.Answer, err error) {
	var took time.Duration
	for began := time.Now(); err == nil && len(p.missing) > 0 && time.Since(began) < r.turnTime(); took += r.turn.Took {
		ans, err = r.askFor(ctx)
		if len(p.absent) >= maxAbsent {
			p.missing, p.unasked = nil, append(p.unasked, p.missing...)
		}
	}
	r.turn.Took = took
	return ans, err
}

// askFor asks for some of the missing by id. If SCOM shows one, its version goes out like any other
// row.
func (r *reader) askFor(ctx context.Context) (alert.Answer, error) {
	c := &r.recon
	// Polls may have delivered their closes since, which the ledger may have forgotten already. A
	// question about them would send them again.
	c.pass.missing = slices.DeleteFunc(c.pass.missing, func(v alert.Version) bool { return !r.current(v) })
	some := c.pass.missing[:min(c.ids.Size, len(c.pass.missing))]
	if len(some) == 0 {
		r.turn.Took = 0
		return alert.Answer{}, nil
	}
	ids := make([]alert.ID, len(some))
	for i, v := range some {
		ids[i] = v.ID
	}
	found := make(map[alert.ID]struct{}, len(some))
	ans, err := r.askWith(ctx, alert.Query{IDs: ids}, func(row alert.Row) { found[row.ID] = struct{}{} })
	if err != nil {
		return ans, err
	}
	c.pass.found = true
	if _, nameless := found[alert.ID{}]; nameless {
		// A row without a readable id is one of these. Asked for alone, it is known.
		if len(some) > 1 {
			c.ids.Size = len(some) / 2
			return ans, nil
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
	return ans, nil
}

// narrowPass makes the question smaller that was not answered, or goes on without what it was
// about. SCOM answers polls between two tries, so it is there.
func (r *reader) narrowPass(f *alert.Fault) {
	c := &r.recon
	c.fails++
	r.log.Debug("a reconcile query failed", "console", f.Console, "class", f.Class.String(), "error", f.Err)
	if time.Since(c.whole) > reconcileLate*max(r.interval(), watchEvery) {
		r.p.board.warn(warnReconcile, fmt.Sprintf("since %s the open alerts could not be compared with what was sent: changes that SCOM showed late, "+
			"and closes of alerts that it has removed, may be missing at the destination. Check the web console's load. %s",
			human.UTC(c.whole), faultText(f)))
		if !c.late {
			r.log.Warn("the reconcile keeps failing", "since", human.UTC(c.whole), "console", f.Console, "error", f.Err)
		}
		c.late = true
	}
	if !retry.TooMuch(f, c.fails) {
		return
	}
	p := c.pass
	if p.part < len(c.parts) {
		halves := c.parts[p.part].Split(r.clock.now())
		if len(halves) > 1 {
			c.parts = slices.Replace(c.parts, p.part, p.part+1, window.Part{Span: halves[0]}, window.Part{Span: halves[1]})
		} else if c.fails >= retry.SameQuestion {
			p.skipped, c.fails = true, 0
			if c.gaps++; c.gaps > maxGaps { // SCOM answers no such question: the next pass begins with the whole
				c.pass, c.parts = nil, []window.Part{{}}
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
			p.missing, p.unasked, p.skipped = nil, append(p.unasked, p.missing...), true
		}
	}
}

// askWith is ask that also calls note for every row.
func (r *reader) askWith(ctx context.Context, q alert.Query, note func(alert.Row)) (alert.Answer, error) {
	r.onRow = note
	defer func() { r.onRow = nil }()
	ans, _, err := r.ask(ctx, share.Request{Query: q, Likeness: share.Identical, Lane: share.LaneBacklog})
	return ans, err
}

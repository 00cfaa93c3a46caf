package pipeline

import (
	"context"
	"errors"
	"slices"
	"time"

	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

// closedRetentionMargin is extra time for which the delivered map (the last delivered version of
// each alert) keeps closed alerts, beyond the Config.Overlap in which polls return them again. The
// margin is needed because the times in queries are truncated to whole seconds, and the map forgets
// in steps of ten seconds.
const closedRetentionMargin = time.Minute

// setTarget notes how far a finished poll has read SCOM, so that the next commits can move the
// cursor there. It ignores the result if the cursor has been set back since that poll.
func (s *sender) setTarget(result pollResult) {
	if result.setBackCount != s.pipeline.setBacks.total() {
		return
	}
	s.target.Started = s.target.Started || result.position.Started
	s.target.Floor = result.position.Floor
	s.target.Cursor = max(s.target.Cursor, result.position.Cursor)
	s.target.EvaluatedUpTo = max(s.target.EvaluatedUpTo, result.position.EvaluatedUpTo)
	s.forgetBefore = result.forgetBefore
	s.noReconcileDue = result.position.Started
	if result.upToDate {
		s.selfEvents.MarkCaughtUp(result.startedAt)
		s.deadlines = result.deadlines
		s.caughtUp = true
	}
}

// commitProgress commits the uncommitted work, and moves the cursor as far as all earlier changes
// are delivered.
func (s *sender) commitProgress(ctx context.Context) error {
	if err := s.commitSetBack(ctx); err != nil {
		return err
	}

	s.pipeline.commitLock <- struct{}{}
	defer func() { <-s.pipeline.commitLock }()
	s.uncommitted.recordOnly = slices.DeleteFunc(s.uncommitted.recordOnly, s.dropIfNeededAgain)
	pos := s.pipeline.ledger.Position()
	resendMarks := s.uncommitted.marksAfterMerge(s.pipeline)
	c := Commit{Sent: s.uncommitted.sent, Handled: slices.Concat(s.applicableCorrections(), s.uncommitted.recordOnly, resendMarks)}
	s.addPosition(&c, pos)
	s.addClearedFlags(&c)

	movesPosition := c.Cursor != 0 || c.EvaluatedUpTo != 0 || c.ForgetBefore != 0 || c.FirstReadDone
	if len(c.Sent)+len(c.Handled) == 0 && c.Flags == nil && !movesPosition {
		return nil
	}
	// A delivered version makes its alert's parked entries (events set aside for an operator)
	// obsolete. Remove them before the commit: a crash in between then only sends the newer
	// versions again. In the other order, a crash would leave an obsolete entry parked.
	if err := s.unpark(ctx, s.uncommitted.supersedingVersions(s.pipeline.ledger)); err != nil {
		return err
	}
	if err := s.commit(ctx, c); err != nil {
		return err
	}
	s.uncommitted.onCommitted(s.inFlight)
	if len(resendMarks) > 0 {
		s.pipeline.hasNewMarks.Store(true)
	}
	return nil
}

// applicableCorrections returns the corrections whose versions are still the committed ones. Any
// other would undo a mark.
func (s *sender) applicableCorrections() []ledger.Last {
	all := s.uncommitted.corrections
	s.uncommitted.corrections = nil
	return slices.DeleteFunc(all, func(last ledger.Last) bool { return !s.pipeline.known(last.ID).Last.Is(last.Version) })
}

// addPosition adds the new cursor to the commit, and the time before which the delivered map may
// forget closed alerts. pos is the committed position. The cursor stays before every change that is
// neither delivered nor parked.
func (s *sender) addPosition(c *Commit, pos Position) {
	cursor := s.target.Cursor
	if oldest := s.retryQueue.Oldest(); oldest != 0 {
		cursor = min(cursor, oldest-1)
	}
	if len(s.parking.rows) > 0 {
		cursor = 0 // the times of undecodable rows are unknown, so the cursor must not move
	}
	if cursor > pos.Cursor && (s.target.Started || pos.Started) {
		c.Cursor = cursor
		c.ForgetBefore = cursor.Add(-s.pipeline.cfg.Overlap - closedRetentionMargin)
	}
	// No cursor is committed before the first read is completely delivered.
	if s.target.Started && !pos.Started && s.retryQueueLen() == 0 {
		c.FirstReadDone = true
		c.Floor = s.target.Floor
	} else if !pos.Started {
		c.Cursor = 0
		c.ForgetBefore = 0
	}
	if s.target.EvaluatedUpTo > pos.EvaluatedUpTo {
		c.EvaluatedUpTo = s.target.EvaluatedUpTo
	}
	c.ForgetBefore = max(c.ForgetBefore, s.forgetBefore)
	s.forgetBefore = 0
}

// addClearedFlags makes the commit clear the stored flags whose work is complete.
func (s *sender) addClearedFlags(c *Commit) {
	clearsReplay := s.replayPending && s.caughtUp
	clearsNewFilter := s.newFilterPending && s.noReconcileDue
	if s.retryQueueLen() == 0 && (clearsReplay || clearsNewFilter) {
		c.Flags = &ledger.FlagEdit{From: ledger.Flags{Replay: clearsReplay, NewFilter: clearsNewFilter}, To: ledger.Flags{}}
		s.replayPending = s.replayPending && !clearsReplay
		s.newFilterPending = s.newFilterPending && !clearsNewFilter
	}
}

// commitSetBack moves the cursor back if the reader has found it ahead of SCOM's clock.
func (s *sender) commitSetBack(ctx context.Context) error {
	to := s.pipeline.setBacks.pop()
	if to == 0 {
		return nil
	}
	s.target.Cursor = min(s.target.Cursor, to)
	s.target.Floor = min(s.target.Floor, to)
	s.target.EvaluatedUpTo = min(s.target.EvaluatedUpTo, to)
	return s.commit(ctx, Commit{SetBackTo: to})
}

// endsPipeline reports whether err means that the ledger accepts nothing more from this pipeline.
func endsPipeline(err error) bool {
	return errors.Is(err, ErrTermOver) || errors.Is(err, ErrRewound) || errors.Is(err, ErrUnknownOutcome)
}

// commit writes to the ledger, and retries until that succeeds or the pipeline must stop. The
// caller handles ErrParkedFull and ErrTooLarge.
func (s *sender) commit(ctx context.Context, c Commit) error {
	return s.retryLedgerWrite(ctx, func(ctx context.Context) error { return s.pipeline.ledger.Commit(ctx, c) })
}

// retryLedgerWrite calls write until it succeeds, fails in a way that no retry can fix, or ctx
// ends.
func (s *sender) retryLedgerWrite(ctx context.Context, write func(context.Context) error) error {
	isFinal := func(err error) bool {
		return endsPipeline(err) || errors.Is(err, ErrParkedFull) || errors.Is(err, ErrTooLarge)
	}
	err := retry.UntilCommitted(ctx, func() error {
		return retry.CommitAccepted(ctx, write)
	}, isFinal, s.onCommitFailed)
	if err == nil {
		s.onCommitSucceeded()
	}
	return err
}

// onCommitFailed reports a failed commit that will be retried. Only the first of consecutive
// failures is logged, even if the later ones have different texts.
func (s *sender) onCommitFailed(err error) {
	s.pipeline.live.setCommitError("the cluster does not record what was delivered: " + err.Error())
	if s.commitFails {
		return
	}
	s.commitFails = true
	s.log.Error("what was delivered cannot be recorded; retrying", "error", err)
}

// onCommitSucceeded clears the error that onCommitFailed has reported, if any.
func (s *sender) onCommitSucceeded() {
	if !s.commitFails {
		return
	}
	s.commitFails = false
	s.log.Info("commits succeed again")
	s.pipeline.live.setCommitError("")
}

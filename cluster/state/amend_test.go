package state

import (
	"bytes"
	"testing"

	"scomconnector/poller/alert"
)

func (m *model) amend(op Amend) error {
	p := m.pipes[op.Pipeline]
	switch {
	case p == nil:
		return ErrNotFound
	case p.rewinds != op.Rewinds:
		return ErrRewound
	case op.SetBack != 0:
		p.cursor, p.floor = min(p.cursor, op.SetBack), min(p.floor, op.SetBack)
	}
	for _, v := range op.Replaced {
		if _, known := p.sent[v.ID]; known {
			p.sent[v.ID] = v
		}
	}
	for _, r := range op.Severities {
		if _, known := p.sent[r.ID]; known {
			p.severities[r.ID] = r.Severity
		}
	}
	return nil
}

func TestADowngradeLeavesTheBytesOfTheSecondFormat(t *testing.T) {
	late, early := alert.Version{ID: testID(1), LastModified: ms0}, alert.Version{ID: testID(1), LastModified: ms0 - 60_000}
	s, plain := started(t), started(t)
	mustApply(t, plain, 1, Commit{Pipeline: "p", Start: true, Cursor: early.LastModified, Sent: []alert.Version{early}})
	mustApply(t, s, 1, Commit{Pipeline: "p", Start: true, Cursor: ms0, Sent: []alert.Version{late}})
	mustApply(t, s, 1, Amend{
		Pipeline: "p", SetBack: early.LastModified, Replaced: []alert.Version{early}, Severities: []alert.SeverityUpdate{{ID: late.ID, Severity: alert.Error}},
	})
	if s.Snapshot().version() != withAmendments {
		t.Errorf("an amended state has the format %d", s.Snapshot().version())
	}
	mustApply(t, s, 1, Downgrade{})
	pipe, shard := Part{Kind: PartPipeline, Pipeline: "p"}, shardOf(late.ID)
	if !bytes.Equal(snapshotBytes(t, s), snapshotBytes(t, plain)) || !bytes.Equal(s.ExportPart(pipe).Content, plain.ExportPart(pipe).Content) ||
		!bytes.Equal(s.EncodeShard("p", shard), plain.EncodeShard("p", shard)) {
		t.Error("it is stored differently from a state that was never amended")
	}
}

func TestTheLongestAmendFitsIntoACommand(t *testing.T) {
	op := Amend{Pipeline: string(make([]byte, MaxNameBytes))}
	for i := range MaxAmendEntries {
		op.Replaced = append(op.Replaced, alert.Version{ID: testID(i), LastModified: []alert.Millis{minMillis, maxMillis}[i%2]})
		op.Severities = append(op.Severities, alert.SeverityUpdate{ID: testID(i), Severity: alert.Error})
	}
	if _, err := Encode(Command{Token: longestToken, Op: op}); err != nil {
		t.Error(err)
	}
}

// checkCursors holds each cursor against where it was.
func checkCursors(t *testing.T, c Command, before []PipelineInfo, s *State) {
	t.Helper()
	switch c.Op.(type) {
	case Rewind, SetPipelines, Amend:
		return
	}
	for _, was := range before {
		if is, ok := s.Pipeline(was.Name); !ok || is.Cursor < was.Cursor {
			t.Errorf("%T moved the cursor of %s from %v back to %v", c.Op, was.Name, was.Cursor, is.Cursor)
		}
	}
}

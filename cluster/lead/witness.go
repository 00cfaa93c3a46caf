package lead

import (
	"context"
	"fmt"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/human"
)

// ProposeForwarded proposes a command that the member from has forwarded. Unlike
// peer.ProposeForwarded, it keeps a witness from changing the settings or adding a mute or a record.
func (s *Server) ProposeForwarded(ctx context.Context, from string, command []byte,
	propose func(context.Context, state.Op) (state.Result, error)) peer.Response {
	if cluster.MayChangeSettings(s.Members, from) {
		return peer.ProposeForwarded(ctx, command, propose)
	}

	return peer.ProposeForwarded(ctx, command, func(ctx context.Context, op state.Op) (state.Result, error) {
		switch op := op.(type) {
		case state.SetConfig:
			s.Log.Warn("refused settings from a witness", "member", from, "author", op.Author)
			return state.Result{Err: cluster.ErrWitnessSettings}, nil
		case state.SetMute:
			ending, ok := s.restrictToEnding(op)
			if !ok {
				s.Log.Warn("refused a mute from a witness", "member", from, "author", op.By)
				return state.Result{Err: cluster.ErrWitnessSettings}, nil
			}
			return propose(ctx, ending)
		case state.SetRecord:
			if op.JSON != "" { // a record can grant rights
				s.Log.Warn("refused a record from a witness", "member", from, "table", op.Table)
				return state.Result{Err: cluster.ErrWitnessSettings}, nil
			}
		case state.AdoptSettings: // a rejoining witness offers its settings; after an error it would retry for ever
			if s.State.Adapt(op, nil) == nil {
				return state.Result{}, nil
			}
			return propose(ctx, notAdoptedNote(op))
		}
		return propose(ctx, op)
	})
}

// restrictToEnding reduces op to its effect of ending a mute earlier. ok is false if op would add a
// mute. An op without an ID only removes mutes, and is returned as it is. Otherwise the result has
// the stored mute's fields and no ForgetBefore, because a mute that was forgotten first would be
// added again with the witness's fields.
func (s *Server) restrictToEnding(op state.SetMute) (ending state.SetMute, ok bool) {
	if op.ID == "" {
		return op, true
	}
	stored, known := s.State.Mute(op.ID)
	if op.Supersedes(stored) && op.Until.Before(stored.Until) {
		stored.Until = op.Until
	}
	return state.SetMute{Mute: stored}, known
}

// notAdoptedNote returns the note that tells operators that a witness's settings were dropped.
func notAdoptedNote(op state.AdoptSettings) state.AdoptNote {
	text := fmt.Sprintf("Its settings of %s, by %s, were not taken over, because a witness cannot change the settings. "+
		"If that change is missing, repeat it on the Primary or the Secondary.", human.UTC(op.At), human.Clip(op.Author, 100))
	return state.AdoptNote{Node: op.Node, Epoch: op.Epoch, Text: text, At: time.Now().UTC()}
}

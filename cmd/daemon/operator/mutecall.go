package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

const (
	muteCall        rpc.Call[muteQuestion, muteAnswer] = "mute"
	endMuteCall     rpc.Call[muteQuestion, muteAnswer] = "end mute"
	previewMuteCall rpc.Call[muteQuestion, muteAnswer] = "preview mute"
)

// extendedCalls replace the calls for an order with an object or with AtEndMonitors. A leader of
// 0.6.0 would ignore those fields and mute more than was ordered, but it rejects an unknown call.
var extendedCalls = map[rpc.Call[muteQuestion, muteAnswer]]rpc.Call[muteQuestion, muteAnswer]{
	muteCall:        "extended mute",
	previewMuteCall: "preview extended mute",
}

// muteQuestion is safe to ask again, also of the next leader.
type muteQuestion struct {
	ID    string       `json:"id"` // of the mute, or of the preview's errand
	Order v1.MuteOrder `json:"order,omitzero"`
	By    string       `json:"by,omitempty"`
}

// muteAnswer has at most one field. With none, the node does not lead, or is not done yet: the question is asked again.
type muteAnswer struct {
	Mute    *v1.Mute        `json:"mute,omitempty"`
	Preview *v1.MutePreview `json:"preview,omitempty"`
	Refusal *muteRefusal    `json:"refusal,omitempty"`
}

// muteRefusal carries an error of the API from the leader to the node that was asked.
type muteRefusal struct {
	Code string `json:"code,omitempty"` // a key of muteFaults
	Text string `json:"text"`
	Hint string `json:"hint,omitempty"`
}

var muteFaults = map[string]error{
	"order": api.ErrMute, "no mute": api.ErrNoMute, "window": api.ErrMuteWindow, "witness": api.ErrWitnessMute, "stalled": api.ErrStalled,
	faultTermOver: api.ErrNoLeader, faultUnknown: api.ErrUnknownOutcome,
}

func (r *muteRefusal) Error() string { return r.Text }
func (r *muteRefusal) Unwrap() error { return muteFaults[r.Code] }

const (
	upgradeFirst = "finish the upgrade of all members first; scomconnector members shows their versions"
	// lacksExtension follows the version of a member.
	lacksExtension = "which knows neither --object nor --at-end monitors"
)

func refusedMute(err error) muteAnswer {
	r := muteRefusal{Text: err.Error()}
	for code, fault := range muteFaults {
		if errors.Is(err, fault) {
			r.Code = code
		}
	}
	if unfit, is := errors.AsType[*api.Unfit](err); is {
		r.Hint = unfit.Hint
	}
	if errors.Is(err, cluster.ErrOldMember) {
		r.Hint = upgradeFirst
	}
	return muteAnswer{Refusal: &r}
}

// changeMute has the leader add or end a mute, and returns once this node's list shows that.
func (a *Actions) changeMute(ctx context.Context, call rpc.Call[muteQuestion, muteAnswer], q muteQuestion) (v1.Mute, error) {
	answer, err := a.askAboutMute(ctx, call, q)
	if err != nil {
		return v1.Mute{}, err
	}
	awaitHere(ctx, func() bool {
		m, found := a.State.Mute(answer.Mute.ID)
		return found && !m.Until.After(answer.Mute.Until)
	})
	m := *answer.Mute
	m.Warning = a.splitWarning(call)
	return m, nil
}

// splitWarning names the members that lack a change of a mute, and may be leading on their own.
// That is impossible with an etcd, and for a voter, since the change has reached a quorum without it.
func (a *Actions) splitWarning(call rpc.Call[muteQuestion, muteAnswer]) string {
	if _, isRaft := a.Coordinator.(cluster.Log); !isRaft {
		return ""
	}
	var unreachable []string
	for _, m := range a.View().Members {
		mayLeadAlone := m.Role != cluster.Witness && m.Retired == "" && !m.Candidate()
		if mayLeadAlone && m.NodeID != a.Node.NodeID && !m.Present() {
			unreachable = append(unreachable, m.NodeID)
		}
	}
	if len(unreachable) == 0 {
		return ""
	}

	effect := "sends what is muted here"
	if call == endMuteCall {
		effect = "keeps the mute"
	}
	return fmt.Sprintf("not received by %s, which is unreachable: if it leads too, it %s until the nodes are in contact again",
		human.List(unreachable, "and"), effect)
}

// askAboutMute asks the leader until it has a result or a refusal.
func (a *Actions) askAboutMute(ctx context.Context, call rpc.Call[muteQuestion, muteAnswer], q muteQuestion) (muteAnswer, error) {
	if a.Node.Role == cluster.Witness {
		return muteAnswer{}, api.ErrWitnessMute
	}
	isPreview := call == previewMuteCall
	if q.Order.IsExtended() {
		call = extendedCalls[call]
	}

	mayBeDone := false
	for {
		leader := a.View().Leader
		answer, err := call.AskLeader(ctx, a.Peers, q)
		refusal := cmp.Or(answer.Refusal, &muteRefusal{})
		switch {
		case err != nil && strings.Contains(err.Error(), "does not know the request"): // the words of every earlier release
			return answer, &api.Unfit{Err: fmt.Errorf("%w: %s", api.ErrStalled, a.oldLeader(leader, q.Order)), Hint: upgradeFirst}
		case err != nil:
			mayBeDone = mayBeDone || leader != ""
		case refusal.Code == faultUnknown:
			mayBeDone = true
		case refusal.Code == faultTermOver:
		case answer.Refusal != nil:
			return answer, &api.Unfit{Err: refusal, Hint: refusal.Hint}
		case answer.Mute != nil, answer.Preview != nil:
			return answer, nil
		}
		if retry.Sleep(ctx, errandLook) {
			continue
		}
		if mayBeDone && !isPreview {
			return answer, &api.Unfit{
				Err:  fmt.Errorf("%w: the leader has not confirmed it", api.ErrUnknownOutcome),
				Hint: "see scomconnector mute list, or send the same request again at once: it is not done twice",
			}
		}
		return answer, api.ErrNoLeader
	}
}

func (a *Actions) oldLeader(leader string, o v1.MuteOrder) string {
	version := "an earlier release"
	for _, m := range a.View().Members {
		if m.NodeID == leader {
			version = cmp.Or(m.Version, version)
		}
	}
	if o.IsExtended() {
		return fmt.Sprintf("the leader, %s, runs %s, %s", leader, version, lacksExtension)
	}
	return fmt.Sprintf("the leader, %s, runs %s, which has no mutes", leader, version)
}

// inMuteTurn makes one change at a time, on the leader, and within the time of a call between nodes.
func (a *Actions) inMuteTurn(ctx context.Context, change func(ctx context.Context, now time.Time) (v1.Mute, error)) muteAnswer {
	if a.calledByWitness(ctx) {
		return refusedMute(api.ErrWitnessMute)
	}
	if !a.View().Leading {
		return muteAnswer{}
	}
	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout-time.Second)
	defer cancel()
	select {
	case a.muteTurn <- struct{}{}:
		defer func() { <-a.muteTurn }()
	case <-ctx.Done():
		return muteAnswer{}
	}
	m, err := change(ctx, muteClock())
	if err != nil {
		return refusedMute(err)
	}
	return muteAnswer{Mute: &m}
}

func (a *Actions) calledByWitness(ctx context.Context) bool {
	return !cluster.MayChangeSettings(a.Node.Members, rpc.Caller(ctx))
}

func muteClock() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

const (
	muteCall        rpc.Call[muteRequest, muteResponse] = "mute"
	endMuteCall     rpc.Call[muteRequest, muteResponse] = "end mute"
	extendMuteCall  rpc.Call[muteRequest, muteResponse] = "prolong mute"
	previewMuteCall rpc.Call[muteRequest, muteResponse] = "preview mute"
	computersCall   rpc.Call[muteRequest, muteResponse] = "computers"

	// A node of the previous release sends these calls for a mute with Hosts.
	listMuteCall        rpc.Call[muteRequest, muteResponse] = "list mute"
	previewListMuteCall rpc.Call[muteRequest, muteResponse] = "preview list mute"
)

// muteRequest is idempotent, so it may be repeated, even to the next leader.
type muteRequest struct {
	ID      string       `json:"id"` // of the mute, or of the preview's job
	Request v1.MuteOrder `json:"order,omitzero"`
	By      string       `json:"by,omitempty"`
}

// muteResponse has at most one field set. If none is, the node does not lead or has not finished,
// and the caller repeats the request.
type muteResponse struct {
	Mute      *v1.Mute         `json:"mute,omitempty"`
	Preview   *v1.MutePreview  `json:"preview,omitempty"`
	Computers *v1.ComputerList `json:"computers,omitempty"`
	Rejection *muteRejection   `json:"refusal,omitempty"`
}

// muteRejection carries an API error from the leader to the calling node.
type muteRejection struct {
	Code string `json:"code,omitempty"` // a key of muteErrorsByCode
	Text string `json:"text"`
	Hint string `json:"hint,omitempty"`
}

var muteErrorsByCode = map[string]error{
	"order":        api.ErrInvalidMute,
	"not extended": api.ErrNotExtended,
	"no mute":      api.ErrMuteNotFound,
	"window":       api.ErrMuteWindow,
	"witness":      api.ErrWitnessMute,
	"stalled":      api.ErrStalled,
	faultTermOver:  api.ErrNoLeader,
	faultUnknown:   api.ErrUnknownOutcome,
}

func (r *muteRejection) Error() string { return r.Text }
func (r *muteRejection) Unwrap() error { return muteErrorsByCode[r.Code] }

func muteRejectionResponse(err error) muteResponse {
	r := muteRejection{Text: err.Error()}
	for code, fault := range muteErrorsByCode {
		if errors.Is(err, fault) {
			r.Code = code
		}
	}
	if hinted, ok := errors.AsType[*api.HintedError](err); ok {
		r.Hint = hinted.Hint
	}
	return muteResponse{Rejection: &r}
}

// changeMute makes the leader add, extend or end a mute, and waits briefly for this node to apply
// the change.
func (a *Actions) changeMute(
	ctx context.Context, call rpc.Call[muteRequest, muteResponse], req muteRequest,
) (v1.Mute, error) {
	resp, err := a.callLeaderForMute(ctx, call, req)
	if err != nil {
		return v1.Mute{}, err
	}
	awaitBriefly(ctx, func() bool {
		m, found := a.State.Mute(resp.Mute.ID)
		return found && m.Until.Equal(resp.Mute.Until)
	})
	m := *resp.Mute
	m.Warning = a.partitionWarning(call)
	return m, nil
}

// partitionWarning names the members that have missed a change of a mute, and may be leading on
// their own. That is impossible with etcd, and for a voter, because the change reached a quorum
// without it.
func (a *Actions) partitionWarning(call rpc.Call[muteRequest, muteResponse]) string {
	if a.Node.Coordination == "etcd" {
		return ""
	}
	var unreachable []string
	for _, m := range a.View().Members {
		mayLeadAlone := m.Role != cluster.Witness && m.Retired == "" && !m.IsCandidate()
		if mayLeadAlone && m.NodeID != a.Node.NodeID && !m.InContact() {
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
	return fmt.Sprintf(
		"not received by %s, which is unreachable: if it leads too, it %s until the nodes are in contact again",
		human.List(unreachable, "and"), effect)
}

// callLeaderForMute repeats the call until the leader returns a result or a rejection, or ctx ends.
func (a *Actions) callLeaderForMute(
	ctx context.Context, call rpc.Call[muteRequest, muteResponse], req muteRequest,
) (muteResponse, error) {
	if a.Node.Role == cluster.Witness {
		return muteResponse{}, api.ErrWitnessMute
	}

	mayBeDone := false
	for {
		leader := a.View().Leader
		resp, err := call.RequestFromLeader(ctx, a.Peers, req)
		rejection := cmp.Or(resp.Rejection, &muteRejection{})
		switch {
		case err != nil:
			mayBeDone = mayBeDone || leader != ""
		case rejection.Code == faultUnknown:
			mayBeDone = true
		case rejection.Code == faultTermOver:
		case resp.Rejection != nil:
			return resp, &api.HintedError{Err: rejection, Hint: rejection.Hint}
		case resp.Mute != nil, resp.Preview != nil, resp.Computers != nil:
			return resp, nil
		}

		if retry.Sleep(ctx, jobPollInterval) {
			continue
		}
		if mayBeDone && call != previewMuteCall {
			return resp, &api.HintedError{
				Err:  fmt.Errorf("%w: the leader has not confirmed it", api.ErrUnknownOutcome),
				Hint: "see scomconnector mute list, or send the same request again at once: it is not done twice",
			}
		}
		return resp, api.ErrNoLeader
	}
}

// muteHandler returns a handler that runs change on the leader, one at a time and within rpc.Timeout.
func (a *Actions) muteHandler(
	change func(context.Context, muteRequest, time.Time) (v1.Mute, error),
) func(context.Context, muteRequest) (muteResponse, error) {
	return func(ctx context.Context, req muteRequest) (muteResponse, error) {
		if a.calledByWitness(ctx) {
			return muteRejectionResponse(api.ErrWitnessMute), nil
		}
		if !a.View().Leading {
			return muteResponse{}, nil
		}

		ctx, cancel := context.WithTimeout(ctx, rpc.Timeout-time.Second)
		defer cancel()
		select {
		case a.muteLock <- struct{}{}:
			defer func() { <-a.muteLock }()
		case <-ctx.Done():
			return muteResponse{}, nil
		}
		m, err := change(ctx, req, muteClock())
		if err != nil {
			return muteRejectionResponse(err), nil
		}
		return muteResponse{Mute: &m}, nil
	}
}

func (a *Actions) calledByWitness(ctx context.Context) bool {
	return !cluster.MayChangeSettings(a.Node.Members, rpc.Caller(ctx))
}

func muteClock() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

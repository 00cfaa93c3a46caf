package lead

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
)

// olderLeader is a backend whose leader, the secondary, runs the previous release.
type olderLeader struct{ fake }

func (*olderLeader) Leader() (string, bool) { return "secondary", true }

func (*olderLeader) Call(_ context.Context, nodeID string, r peer.Request) (peer.Response, error) {
	resp := peer.Response{Greeting: peer.Greeting{
		Protocol: peer.ProtocolVersion,
		NodeID:   nodeID,
		Version:  "v0.7.0",
		MaxKind:  state.PreviousMaxKind,
	}}
	command, err := state.Decode(r.Command)
	if state.KindOf(command.Op) > state.PreviousMaxKind {
		resp.Fault = "an unknown command"
	}
	return resp, err
}

func TestOnlyACloseRequestReachesAnOlderLeaderInAnEarlierKind(t *testing.T) {
	s, _ := server(&fake{})
	s.Backend = &olderLeader{}

	request := state.CloseRequest{ID: "a", Alert: [16]byte{1}, State: 255, Node: "primary", At: time.Now().UTC()}
	if _, err := s.Propose(t.Context(), state.Accept{Request: request, MaxEntries: 9, MaxBytes: 1 << 20}); err != nil {
		t.Errorf("a close request: %v", err)
	}

	_, err := s.Propose(t.Context(), state.Rewind{Pipeline: "alerts/default", KeepDelivered: true, At: time.Now().UTC()})
	if !errors.Is(err, cluster.ErrOldMember) || !strings.Contains(err.Error(), "secondary runs v0.7.0") {
		t.Errorf("a rewind: got %v, want a refusal that names the leader", err)
	}
}

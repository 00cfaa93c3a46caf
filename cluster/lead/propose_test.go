package lead

import (
	"context"
	"errors"
	"strings"
	"testing"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
)

// olderLeader is a backend whose leader, the secondary, lacks the command for a mute.
type olderLeader struct{ fake }

func (*olderLeader) Leader() (string, bool) { return "secondary", true }

func (*olderLeader) Call(_ context.Context, nodeID string, _ peer.Request) (peer.Response, error) {
	greeting := peer.Greeting{
		Protocol: peer.ProtocolVersion,
		NodeID:   nodeID,
		Version:  "v1.0.0",
		MaxKind:  state.KindOf(state.SetMute{}) - 1,
	}
	return peer.Response{Greeting: greeting, Fault: "an unknown command"}, nil
}

func TestACommandThatAnOlderLeaderLacksIsRefusedWithItsRelease(t *testing.T) {
	s, _ := server(&fake{})
	s.Backend = &olderLeader{}
	_, err := s.Propose(t.Context(), state.SetMute{})
	if !errors.Is(err, cluster.ErrOldMember) || !strings.Contains(err.Error(), "secondary runs v1.0.0") {
		t.Errorf("got %v, want a refusal that names the leader", err)
	}
}

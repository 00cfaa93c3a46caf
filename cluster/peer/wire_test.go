package peer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

const releasedGreeting = `{"Protocol":1,"ClusterID":"c1","NodeID":"primary","Incarnation":"i1","Start":7,"Epoch":{"Number":2,"Node":"secondary"},` +
	`"Version":"v0.1.0","Empty":false,"Ready":true,"Members":"m1","Applied":4711,"LastIndex":4520,"Process":"p1","Leader":"secondary","Forcing":false,"Knows":20,"Coordination":"etcd"}`

func greeting() Greeting {
	return Greeting{
		Protocol: 1, ClusterID: "c1", NodeID: "primary", Incarnation: "i1", StartCount: 7, Epoch: state.Epoch{Number: 2, Node: "secondary"},
		Version: "v0.1.0", Ready: true, MembersHash: "m1", Applied: 4711, LastIndex: 4520, Process: "p1", Leader: "secondary", MaxKind: 20, Coordination: "etcd",
	}
}

// Nodes of a released version and of this one work together, so what crosses the wire stays as it is.
func TestWhatAReleasedVersionSendsIsReadAndWrittenAsItWas(t *testing.T) {
	for released, now := range map[string]any{
		releasedGreeting: greeting(),
		`{"Greeting":` + releasedGreeting + `,"Refusal":"no"}`: handshakeReply{greeting(), "no"},
		`{"Op":"transfer","Command":null,"Target":"secondary","Reason":{"Cause":"transfer","Text":"asked for by alice"},"Body":null,"Timeout":5000000000}`: Request{
			Op: OpTransfer, Target: "secondary", Reason: cluster.Reason{Cause: cluster.CauseTransfer, Text: "asked for by alice"}, Timeout: 5 * time.Second},
		`{"Op":"propose","Command":"AQI=","Target":"","Reason":{"Cause":"","Text":""},"Body":null,"Timeout":1}`: Request{Op: OpPropose, Command: []byte{1, 2}, Timeout: 1},
		`{"Greeting":` + releasedGreeting + `,"Fault":"not the leader","Refused":"r","Version":3,"ID":"x","Body":"AQI="}`: Response{
			Greeting: greeting(), Fault: FaultNotLeader, Rejection: "r", Version: 3, ID: "x", Body: []byte{1, 2}},
	} {
		var b bytes.Buffer
		if err := writeFrame(&b, nil, now); err != nil || b.String()[4:] != released {
			t.Errorf("got  %s, %v\nwant %s", b.Bytes(), err, released)
		}
		read := reflect.New(reflect.TypeOf(now))
		if err := ReadFrame(&b, read.Interface()); err != nil || !reflect.DeepEqual(read.Elem().Interface(), now) {
			t.Errorf("read %s: got %+v, %v", released, read.Elem(), err)
		}
	}
}

func TestOnlyThePreviousReleaseIsAcceptedBesideThisOne(t *testing.T) {
	const of070, of080 = 28, 33
	for maxKind, isRefused := range map[byte]bool{of070: true, of080: false} {
		theirs := Greeting{Protocol: ProtocolVersion, NodeID: "n1", MaxKind: maxKind}
		got := Greeting{NodeID: "n2"}.RejectionOf(theirs, true)
		if (got != "") != isRefused || strings.Contains(got, "0.8.0") != isRefused {
			t.Errorf("kind %d: got %q, want a refusal that names the release to install: %t", maxKind, got, isRefused)
		}
	}
}

// Frames are written and read by two libraries, which must agree on every kind of field.
func TestAFrameIsReadAsEncodingJSONReadsIt(t *testing.T) {
	g := greeting()
	g.Serial, g.SpaceWarning, g.OlderCopies, g.NoLeader = math.MaxUint64, "<\xff\u2028>", []string{"a"}, NoLeaderReason{"text", "do", "kind"}
	g.Slowness = cluster.Slowness{Text: "slow", Remedy: "wait"}
	var b bytes.Buffer
	err := writeFrame(&b, nil, struct {
		Response
		OfALaterVersion []int
	}{Response{Greeting: g, Body: make([]byte, 100_000), Term: 1, ResignedRevision: -1}, []int{1}})
	var got, want Response
	if err := errors.Join(err, json.Unmarshal(b.Bytes()[4:], &want), ReadFrame(&b, &got)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got.Greeting, err, want.Greeting)
	}
}

func TestARefusalCrossesTheWireAsReleasedWhateverItsText(t *testing.T) {
	for released, refusal := range map[string]error{
		"term is over": state.ErrTermOver, "the version has changed meanwhile": state.ErrStale, "the pipeline was rewound meanwhile": state.ErrRewound,
		"parked entries are at their limit": state.ErrParkedFull, "too many close requests wait already": state.ErrOutboxFull,
		"a limit of the replicated state is reached": state.ErrFull, "another node is in maintenance already": state.ErrMaintenance, "not found": state.ErrNotFound,
	} {
		if got := rejectionToWire(fmt.Errorf("in other words: %w", refusal)); got != released {
			t.Errorf("%v is sent as %q, want %q", refusal, got, released)
		}
		if got := RejectionFromWire(released); !errors.Is(got, refusal) {
			t.Errorf("%q is read as %v, want %v", released, got, refusal)
		}
	}
}

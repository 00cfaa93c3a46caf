package etcdnode

import (
	"os"
	"reflect"
	"testing"

	"scomconnector/cluster/state"
)

// An upgraded node is the one that it was.
func TestTheIdentityOfAReleasedVersionIsReadAndWrittenAsItWas(t *testing.T) {
	const released = `{"NodeID":"primary","Incarnation":"0f1e2d3c4b5a69788796a5b4c3d2e1f0","Start":7,"Clean":true,` +
		`"ClusterID":"00112233445566778899aabbccddeeff","Revision":4711,"Token":{"Epoch":{"Number":2,"Node":"secondary"},"Term":4520}}`
	dir := t.TempDir()
	requireNoError(t, os.WriteFile(identityPath(dir), []byte(released), 0o600))
	got, err := loadIdentity(dir, "primary")
	want := identity{
		NodeID: "primary", Incarnation: "0f1e2d3c4b5a69788796a5b4c3d2e1f0", StartCount: 7, CleanStop: true,
		ClusterID: "00112233445566778899aabbccddeeff", Revision: 4711,
		Token: state.Token{Epoch: state.Epoch{Number: 2, Node: "secondary"}, Term: 4520},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if written := string(encodeJSON(want)); written != released {
		t.Errorf("it is written as %s, want %s", written, released)
	}
}

package peer

import (
	"testing"

	"scomconnector/test/jsonformat"
)

func TestTheJSONNamesAreThoseOfEarlierReleases(t *testing.T) {
	jsonformat.Check(t, map[string]any{
		"greeting":    Greeting{},
		"reply":       handshakeReply{},
		"request":     Request{},
		"response":    Response{},
		"machineFile": machineFile{},
	})
}

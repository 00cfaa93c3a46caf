package explain

import (
	"testing"

	"scomconnector/test/jsonformat"
)

func TestTheJSONNamesAreThoseOfEarlierReleases(t *testing.T) {
	jsonformat.Check(t, map[string]any{
		"lookup":  LookupResult{},
		"waiting": QueuedChange{},
	})
}

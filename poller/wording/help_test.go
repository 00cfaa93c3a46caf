package wording_test

import (
	"testing"

	"scomconnector/poller/wording"
)

func TestEachCauseHasAnAnchorOfItsOwn(t *testing.T) {
	if got, want := wording.Anchor("LAM: certificate's name"), "lam-certificates-name"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	owners := map[string]string{}
	for _, row := range wording.All() {
		anchor := wording.Anchor(row.Name)
		if other, taken := owners[anchor]; taken {
			t.Errorf("%q and %q both have the anchor %q", other, row.Name, anchor)
		}
		owners[anchor] = row.Name
	}
}

package failover

import "testing"

func TestAStandbyNeedsSettingsButNoDestinationToTakeOver(t *testing.T) {
	if with, without := (Ability{Version: 1}).Any(), (Ability{}).Any(); !with || without {
		t.Errorf("got %v with settings and %v without, want true and false", with, without)
	}
}

package openalerts

import (
	"reflect"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

func TestTheMuteOfAnAlertCoversNoOtherHost(t *testing.T) {
	for _, c := range []struct {
		host, name, object string
		want               *v1.MuteSelection
	}{
		{"web01.contoso.com", "Disk full", "C:", &v1.MuteSelection{Host: "web01.contoso.com", Alert: "Disk full", Object: "C:"}},
		{"2001:db8::7", "Down", "", &v1.MuteSelection{Host: "2001:db8::7", Alert: "Down"}},
		{"Order Processing", "Slow", "", &v1.MuteSelection{Alert: "Slow", Object: "Order Processing"}},
		{"web01", "Disk full", "Bell \uFFFD", &v1.MuteSelection{Host: "web01", Alert: "Disk full"}},
		{"web*", "Disk full", "C:", nil},
		{"unknown", "Disk full", "", &v1.MuteSelection{Host: "unknown", Alert: "Disk full"}},
		{"web01", strings.Repeat("語", 257), "", nil},
		{"web01", " ", "", nil},
	} {
		a := &alert.Alert{Name: c.name, Host: c.host, ObjectDisplayName: c.object}
		got := narrowestMute(a)
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q on %q: %q: got %v, want %v", c.name, c.host, c.object, got, c.want)
		} else if got != nil && !mute.NewMatcher(settings.MuteSelection(*got)).Matches(a) {
			t.Errorf("%v does not match its own alert", got)
		}
	}
}

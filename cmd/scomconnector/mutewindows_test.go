package main

import (
	"context"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

func TestThePreviewOfSettingsSaysWhatEachNewWindowMutes(t *testing.T) {
	window := func(s settings.MuteSelection) settings.MuteWindow {
		return settings.MuteWindow{MuteSelection: s, Days: "Sun", Hours: "02:00-06:00", TimeZone: "UTC"}
	}
	kept := window(settings.MuteSelection{Host: "sql07"})
	next := []settings.MuteWindow{
		kept, window(settings.MuteSelection{Destination: "pager", Alarms: true}), window(settings.MuteSelection{Host: "wbe01"}),
		window(settings.MuteSelection{Host: "web01", Destination: "pager"}),
	}
	var out strings.Builder
	printNewWindows(&out, []settings.MuteWindow{kept}, next, func(_ context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
		return v1.MutePreview{Mute: v1.Mute{MuteSelection: o.MuteSelection}, Open: strings.Count(o.Host, "web")}, nil
	})
	want := `The window Sun 02:00-06:00 UTC mutes the alarms about SCOM and the leader at pager.
The window Sun 02:00-06:00 UTC mutes alerts on wbe01.
Warning: No alert matches, neither an open one nor one closed in the last 24 hours. Check the spelling of the host.
The window Sun 02:00-06:00 UTC mutes alerts on web01 at pager.
It matches 1 open alert.
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestStatusShowsAMuteOfAlarmsFirstAmong500(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s := v1.Status{Time: now, Verdict: v1.Verdict{Level: v1.Stopped, Headline: "SCOM unreachable"}}
	for i := range 499 {
		host := v1.MuteSelection{Host: fmt.Sprint("web", i)}
		s.Mutes = append(s.Mutes, v1.Mute{ID: fmt.Sprint("m", i), MuteSelection: host, Active: true, Until: now.Add(time.Hour), HeldBack: new(1)})
	}
	s.Mutes[300].HeldBack = new(7)
	s.Mutes = append(s.Mutes,
		v1.Mute{ID: "patch", MuteSelection: v1.MuteSelection{Alarms: true}, Active: true, Until: now.Add(3 * time.Hour)},
		v1.Mute{ID: "planned", MuteSelection: v1.MuteSelection{All: true}, Until: now.Add(9 * time.Hour)})
	out := briefStatus(t, s)
	for _, want := range []string{
		"\nmute patch: the alarms about outages, until 2026-03-01 15:00:00Z (in 3 h)\n" +
			"mute m300: alerts on web300, until 2026-03-01 13:00:00Z (in 1 h); 7 alerts held back\n",
		"498 more active mutes; 498 alerts held back: scomconnector mute list\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("got\n%s\nwant\n%s", out, want)
		}
	}
}

package cli

import (
	"fmt"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// printActiveMutes lists the active mutes. They are shown even if the status is OK, because a mute
// may be the reason why nobody was notified of a fault.
func printActiveMutes(t terminal, s *v1.Status, limit int) {
	active := v1.ActiveMutes(s.Mutes)
	listed := min(len(active), limit)
	for _, m := range active[:listed] {
		until := fmt.Sprintf("%s, until %s (%s)", m.MuteSelection, formatTime(m.Until), human.Ago(s.Time, m.Until))
		fmt.Fprintf(t.out, "mute %s: %s\n", v1.OneLine(m.ID), human.Join("; ", until, v1.HeldBackText(m)))
	}
	if others := active[listed:]; len(others) > 0 {
		more := human.Count(len(others), "more active mute", "more active mutes")
		fmt.Fprintf(t.out, "%s: scomconnector mute list\n", human.Join("; ", more, v1.HeldBackText(others...)))
	}
}

package cli

import (
	"fmt"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/typedtime"
)

func parseMuteSeconds(text string) (int64, error) {
	length, err := typedtime.Length(text)
	if err != nil || length < time.Second {
		return 0, typedtime.ErrNoLength
	}
	return int64(length / time.Second), nil
}

// formatMuteTime formats t in this machine's zone, which is also the default for typed times.
func formatMuteTime(t time.Time) string { return t.Local().Format("Mon 2006-01-02 15:04:05 MST") }

// mutePeriod returns the mute's period as "until ..." or "from ... until ...", for use in a
// sentence.
func mutePeriod(m v1.Mute) string {
	if m.Active {
		return "until " + formatMuteTime(m.Until)
	}
	return fmt.Sprintf("from %s until %s", formatMuteTime(m.From), formatMuteTime(m.Until))
}

// muteLength formats the mute's length. Unlike human.Duration, it keeps the hours of a length of
// several days.
func muteLength(m v1.Mute) string {
	const day = 24 * time.Hour
	length := m.Until.Sub(m.From)
	if hours := (length % day).Truncate(time.Hour); length >= 2*day && hours > 0 {
		return human.Duration(length) + " " + human.Duration(hours)
	}
	return human.Duration(length)
}

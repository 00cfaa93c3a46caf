package record

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func mutedEntry(at alert.Millis, mute string, lasts time.Duration) *Entry {
	version := alert.Version{ID: alert.ID{1}, LastModified: 1000}
	return &Entry{Pipeline: "alerts/default", Change: alert.Change{Version: version, Outcome: alert.OutcomeMuted, At: at, Detail: mute, Delay: lasts}}
}

func TestAMutedChangeIsNotedWheneverItsMuteOrEndDiffers(t *testing.T) {
	m := NewCache()
	for i, step := range []struct {
		name, mute string
		lasts      time.Duration
		want       bool
	}{
		{"the first read", "short", time.Hour, true},
		{"the next read", "short", time.Hour + 700*time.Millisecond, false},
		{"a longer mute", "long", 2 * time.Hour, true},
		{"that one is removed", "short", time.Hour, true},
		{"the same one ends later, as a window does in the next week", "short", 169 * time.Hour, true},
	} {
		if got := m.MarkIfNew(mutedEntry(alert.Millis(2000+i), step.mute, step.lasts)); got != step.want {
			t.Errorf("%s: got %v, want %v", step.name, got, step.want)
		}
	}
}

func TestTheNewestMuteIsRememberedFromARecordThatIsReadBackwards(t *testing.T) {
	m := NewCache()
	m.restore(mutedEntry(3000, "newer", time.Hour))
	m.restore(mutedEntry(2000, "older", time.Hour))
	if m.MarkIfNew(mutedEntry(4000, "newer", time.Hour)) {
		t.Error("the newest mute is noted again")
	}
	if !m.MarkIfNew(mutedEntry(5000, "older", time.Hour)) {
		t.Error("the return to the older mute is not noted")
	}
}

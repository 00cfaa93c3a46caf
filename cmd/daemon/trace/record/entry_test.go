package record

import (
	"testing"

	"scomconnector/poller/alert"
)

func TestABlockKeepsTheCauseOfARepeatBesideTheFlags(t *testing.T) {
	entries := make([]Entry, 3)
	entries[0].RepeatCause = alert.RepeatOverQuota
	entries[1].IsMonitorAlert = true
	entries[2].Reminder = true

	block := new(blockEncoder).encode(nil, entries, 0)
	head, err := parseHeader(block)
	must(t, err)
	got, err := new(blockDecoder).decode(&head, block)
	must(t, err)
	for i := range entries {
		if got[i].Change != entries[i].Change {
			t.Errorf("entry %d: got %+v, want %+v", i, got[i].Change, entries[i].Change)
		}
	}
}

package ledger

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

func TestABaselineSurvivesItsEncodingAndRewinds(t *testing.T) {
	after := alert.MillisOf(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	all := []decide.Baseline{
		{Kind: decide.BaselineVoid},
		{Kind: decide.BaselineResolved, Repeats: 1},
		{Kind: decide.BaselineResolved, Repeats: 255},
		{Kind: decide.BaselineReopened},
	}
	for kind := decide.BaselineOlder; kind <= decide.BaselineAcknowledged; kind++ {
		for severity := alert.SeverityUnknown; severity <= alert.Error; severity++ {
			for _, repeats := range []uint8{0, 1, 255} {
				all = append(all, decide.Baseline{Kind: kind, Severity: severity, Repeats: repeats})
			}
		}
	}
	for _, want := range all {
		entry := alert.Version{LastModified: EncodeBaseline(want, after), State: alert.StateClosed}
		if entry.LastModified <= after {
			t.Errorf("the entry of %+v does not supersede the one before", want)
		}
		after = entry.LastModified
		for range baselineSpareBits {
			entry = entry.AsResend()
		}
		if got := DecodeBaseline(entry.LastModified); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestADroppedBaselineAndItsLastRepeatAreReadBack(t *testing.T) {
	id := alert.ID{1}
	want := decide.Baseline{Kind: decide.BaselineDropped, Severity: alert.Error, Repeats: 3, RepeatedAt: 1 << 39}
	entries := map[alert.ID]alert.Millis{BaselineKey(id): EncodeBaseline(want, 1<<40), BaselineRepeatKey(id): EncodeBaselineRepeat(want.RepeatedAt)}
	sent := func(key alert.ID) (alert.Version, bool) {
		at, found := entries[key]
		return alert.Version{LastModified: at}, found
	}
	if got := ReadBaseline(id, sent); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if packed := entries[BaselineKey(id)]; packed != 1<<40|0b1_00_11_00000011_111111 {
		t.Errorf("the baseline is stored as %b, which is not its stored form", packed)
	}
	if key := BaselineRepeatKey(alert.ID{}).String(); key != "6c617374-2072-6570-6561-742074696d65" {
		t.Errorf("got the key %s", key)
	}
}

func TestASentRepeatSurvivesItsEncodingAndRewinds(t *testing.T) {
	id := alert.ID{1}
	for _, count := range []uint8{0, 1, decide.RepeatCountModulus - 1} {
		want := decide.Repeat{At: 1<<40 + 700, Count: count}
		entry := alert.Version{LastModified: EncodeSentRepeat(want), State: alert.StateClosed}
		for range sentRepeatSpareBits {
			entry = entry.AsResend()
		}
		got := ReadSentRepeat(id, func(key alert.ID) (alert.Version, bool) { return entry, key == SentRepeatKey(id) })
		if got.Count != want.Count || got.At.Sub(want.At).Abs() > 1024*time.Millisecond {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if key := SentRepeatKey(alert.ID{}).String(); key != "72657065-6174-2077-6865-6e2073656e74" {
		t.Errorf("got the key %s", key)
	}
}

// Later releases must find the baselines that this one has stored.
func TestTheStoredFormOfABaselineStays(t *testing.T) {
	packed := EncodeBaseline(decide.Baseline{Kind: decide.BaselineOlder, Severity: alert.Warning, Repeats: 3}, 1<<40)
	if key := BaselineKey(alert.ID{}).String(); key != "62617365-6c69-6e65-206f-662074686973" || packed != 1<<40|0b1_01_10_00000011_111111 {
		t.Errorf("got the key %s and the time %b", key, packed)
	}
}

func TestTheKeyOfTheLookUpsStays(t *testing.T) {
	if got, want := EvaluatedUpToKey.String(), "66696c74-6572-6564-2d74-68726f756768"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

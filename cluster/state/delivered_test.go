package state

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Ids are mostly random, but those that a database makes one after the other differ in a few bytes only.
func TestFindInIDsOfAnyKind(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for kind, next := range map[string]func(i int) alert.ID{
		"random": func(int) (id alert.ID) {
			binary.BigEndian.PutUint64(id[:8], r.Uint64()>>4)
			binary.BigEndian.PutUint64(id[8:], r.Uint64())
			return id
		},
		"counted at the end":       func(i int) alert.ID { return alert.ID{0: 7, 1: 200, 14: byte(i >> 8), 15: byte(i)} },
		"counted at the beginning": func(i int) alert.ID { return alert.ID{2: byte(i >> 8), 3: byte(i), 9: 4} },
		"all at the top":           func(i int) alert.ID { return alert.ID{0x0F, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, byte(i >> 8), byte(i)} },
	} {
		for _, n := range []int{0, 1, 2, 3, 5, 17, 500} {
			var list []deliveredEntry
			for i := range 2 * n {
				list = append(list, deliveredEntry{id: next(i)})
			}
			slices.SortFunc(list, func(a, b deliveredEntry) int { return compareIDs(a.id, b.id) })
			var there []deliveredEntry
			for i, e := range list {
				if i%2 == 0 {
					there = append(there, e)
				}
			}
			for i, e := range list {
				if at, found := searchEntries(there, e.id); at != (i+1)/2 || found != (i%2 == 0) {
					t.Fatalf("%s, number %d of %d: got %d, %v", kind, i, len(list), at, found)
				}
			}
			if at, found := searchEntries(there, next(3000)); found || at > len(there) {
				t.Fatalf("%s: got %d, %v for an id that is not there", kind, at, found)
			}
		}
	}
}

func TestShardsAreEvenForSequentialIDs(t *testing.T) {
	for _, at := range []int{0, 3, 7, 8, 10, 15} { // where SQL Server and others count
		var count [256]int
		const n = 256 * 64
		for i := range n {
			id := testID(42)
			id[at] += byte(i)
			id[(at+15)%16] += byte(i >> 8)
			count[shardOf(id)]++
		}
		if most := slices.Max(count[:]); most > 64*3 {
			t.Errorf("counting at byte %d: a shard has %d of %d ids, want about 64", at, most, n)
		}
	}
}

func TestDeliveredSinceCountsWhatARewindForgets(t *testing.T) {
	c := Commit{Pipeline: "alerts/default", Sent: asSent(versionOf(99, 9000, alert.StateClosed))}
	for i := range 10 {
		c.Sent = append(c.Sent, sentAs(versionOf(i, alert.Millis(1000*i), 0)))
	}
	c.Handled = []ledger.Last{{Version: versionOf(98, 9000, 0), Delivery: ledger.Attempted}}
	s := started(t)
	mustApply(t, s, 1, c)
	for to, want := range map[alert.Millis]int{0: 10, 1: 9, 5000: 5, 9000: 1, 9001: 0} {
		if got := s.CountDeliveredSince("alerts/default", to); got != want {
			t.Errorf("since %d: got %d, want %d", to, got, want)
		}
	}
	if got := s.CountDeliveredSince("alerts/old", 0); got != 0 {
		t.Errorf("of a pipeline that is not there: got %d, want 0", got)
	}
}

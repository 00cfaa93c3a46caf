package record

import (
	"math/rand/v2"
	"slices"
	"testing"

	"scomconnector/poller/alert"
)

func foundIDs(f SearchResult) (all []alert.ID) {
	for _, a := range f.Alerts {
		all = append(all, a.ID)
	}
	return all
}

func TestAnAlertIsFoundByItsObjectInBlocksTailsAndCopies(t *testing.T) {
	all := some(rand.New(rand.NewPCG(1, 2)), entriesPerBlock+10, noon())
	inBlock, inTail := &all[5], &all[entriesPerBlock+5]
	inBlock.Object = "Löhne HR"
	inTail.Object = "Löhne HR"
	own := Open(config(t.TempDir()))
	own.appendAndSave(all)
	other := config(t.TempDir())
	other.Node = "scomc2"
	copied := Open(other)
	copied.fetch(t, own)
	for name, r := range map[string]*Record{"own": own, "copy": copied} {
		for _, word := range []string{"hr", "LÖHNE", "lö*hr"} {
			if got, want := foundIDs(r.Search(t.Context(), Query{Words: []string{word}})), []alert.ID{inTail.ID, inBlock.ID}; !slices.Equal(got, want) {
				t.Errorf("%s, %s: got %v, want %v", name, word, got, want)
			}
		}
		if got := foundIDs(r.Search(t.Context(), Query{Words: []string{"hr", inBlock.Host}})); !slices.Equal(got, []alert.ID{inBlock.ID}) {
			t.Errorf("%s, with the host: got %v, want %v", name, got, inBlock.ID)
		}
	}
}

func TestClosedAlertsDoNotCrowdOutOlderOpenOnes(t *testing.T) {
	r, at := Open(config(t.TempDir())), alert.MillisOf(noon())
	note := func(id alert.ID, states ...uint8) {
		for _, state := range states {
			at++
			r.Append(Entry{Change: alert.Change{Version: alert.Version{ID: id, LastModified: at, State: state}, Outcome: alert.OutcomeDelivered, At: at}})
		}
	}
	open, reopened := alert.ID{1}, alert.ID{2}
	note(open, 0)
	note(reopened, 0, alert.StateClosed, 0)
	for i := range 2 * maxAlerts {
		note(alert.ID{3, byte(i), byte(i >> 8)}, 0, alert.StateResolved+uint8(i%2))
	}
	r.save()
	f := r.Search(t.Context(), Query{OnlyOpen: true})
	if got, want := foundIDs(f), []alert.ID{reopened, open}; !slices.Equal(got, want) || f.Truncated || len(f.Alerts[0].Entries) != 3 {
		t.Errorf("got %d alerts and more: %t, want %v with all their entries", len(got), f.Truncated, want)
	}
}

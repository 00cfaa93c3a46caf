package lists

import (
	"slices"
	"strconv"
	"testing"
)

func isEven(n int) bool { return n%2 == 0 }

func TestResultsKeepTheOrder(t *testing.T) {
	all := []int{3, 4, 3, 2}
	if got := Map(all, strconv.Itoa); !slices.Equal(got, []string{"3", "4", "3", "2"}) {
		t.Errorf("Map: %q", got)
	}
	if got := Filter(all, isEven); !slices.Equal(got, []int{4, 2}) {
		t.Errorf("Filter: %v", got)
	}
	if got := Unique(all); !slices.Equal(got, []int{3, 4, 2}) {
		t.Errorf("Unique: %v", got)
	}
	if got, found := Find(all, isEven); got != 4 || !found {
		t.Errorf("Find: %v, %v", got, found)
	}
	if got := Count(all, isEven); got != 2 {
		t.Errorf("Count: %v", got)
	}
}

func TestEmptyResultsAreZero(t *testing.T) {
	if Map([]int{}, strconv.Itoa) != nil || Filter([]int{1}, isEven) != nil || Unique([]int{}) != nil {
		t.Error("an empty result is not nil")
	}
	if got, found := Find([]int{1}, isEven); got != 0 || found {
		t.Errorf("Find: %v, %v", got, found)
	}
}

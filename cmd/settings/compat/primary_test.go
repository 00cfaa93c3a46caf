package compat

import (
	"testing"

	v1 "scomconnector/api/v1"
)

func TestGoingBackNeedsAPrimary(t *testing.T) {
	for name, c := range map[string]struct {
		other     v1.Member
		to        string
		obstacles int
	}{
		"with a Primary":      {v1.Member{Role: "Primary"}, release04, 0},
		"without one":         {v1.Member{Role: "Secondary"}, release04, 1},
		"with a removed one":  {v1.Member{Role: "Primary", Retired: "removed"}, release04, 1},
		"to the fifth":        {v1.Member{Role: "Secondary"}, release05, 0},
		"to this one, always": {v1.Member{Role: "Secondary"}, "next", 0},
	} {
		c.other.Version = c.to
		members := []v1.Member{{Node: "b", Role: "Secondary", Version: c.to}, c.other}
		if got := Evaluate(ClusterInfo{Status: v1.Status{Members: members}}, c.to, "next").Blockers; len(got) != c.obstacles {
			t.Errorf("%s: got %+v, want %d obstacles", name, got, c.obstacles)
		}
	}
}

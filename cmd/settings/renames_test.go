package settings

import (
	"slices"
	"testing"
)

func TestOtherNames(t *testing.T) {
	version := func(name, previous, url string) *Cluster {
		return &Cluster{Destinations: []DestinationEntry{{Name: name, PreviousName: previous, Type: TypeWebhook, Url: url}}}
	}
	a, b, c := version("a", "", "https://one"), version("b", "a", "https://one"), version("c", "b", "https://two")
	for what, tc := range map[string]struct {
		now     *Cluster
		earlier []*Cluster
		want    []string
	}{
		"a rename":                      {b, []*Cluster{a}, []string{"a"}},
		"a rename of a rename":          {c, []*Cluster{b, a}, []string{"b", "a"}},
		"a rollback":                    {a, []*Cluster{b}, []string{"b"}},
		"a rollback of two renames":     {a, []*Cluster{c, b, a}, []string{"b", "c"}},
		"an old name for a new address": {version("a", "", "https://three"), []*Cluster{b, a}, nil},
	} {
		if got := OtherNames(tc.now.AllDestinations()[0], tc.earlier); !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %q, want %q", what, got, tc.want)
		}
	}
}

package site_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cmd/demo/site"
	"scomconnector/poller/scom/scomtest"
)

// Whatever a visitor closes, the site keeps a few alerts open, none of them twice, and every fault comes back.
func TestTheSiteKeepsAFewDifferentAlertsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group := scomtest.New(scomtest.Options{})
		s := site.New(group)
		for _, f := range site.InitialFaults {
			group.SetState(s.Raise(f), scomtest.Closed, "a visitor")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		s.Run(ctx)

		raised, open := map[string]int{}, map[string]int{}
		for _, a := range group.Snapshot() {
			fault := a.Name + " " + a.ObjectPath + " " + a.ObjectDisplayName
			raised[fault]++
			if a.ResolutionState != scomtest.Closed {
				open[fault]++
			}
			if !slices.Contains(site.Servers(), a.PrincipalName) && !slices.Contains(site.Servers(), a.ObjectDisplayName) {
				t.Errorf("%s is on none of %v", fault, site.Servers())
			}
		}
		if len(open) < 5 || len(open) > 10 || len(raised) <= len(open) {
			t.Errorf("%d of %d faults are open, want 5 to 10, and not all", len(open), len(raised))
		}
		for fault, n := range raised {
			if n < 2 || open[fault] > 1 {
				t.Errorf("%s was raised %d times, and is open %d times", fault, n, open[fault])
			}
		}
	})
}

func TestTheStormComesOnceAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group := scomtest.New(scomtest.Options{})
		site.New(group).RunStorm(t.Context())

		alerts := group.Snapshot()
		for _, a := range alerts {
			if !strings.HasPrefix(a.ObjectDisplayName, "branch") || a.ResolutionState != scomtest.Closed || !slices.Contains(site.Servers(), a.ObjectDisplayName) {
				t.Errorf("want a closed alert on a branch server of the site, got %+v", a)
			}
		}
		if len(alerts) != 2*25 {
			t.Errorf("the demo announces 25 dead servers, and raises %d alerts", len(alerts))
		}
	})
}

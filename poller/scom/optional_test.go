package scom

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func TestAQueryForWatchersKeepsItsOtherConditions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPrinters(), single, nil)
		old := time.Now().Add(-time.Hour)
		var all []string
		for _, path := range []string{alert.WatchersPath, "prn1.contoso.com"} {
			all = append(all, w.group.RaiseAll([]scomtest.Alert{
				{Name: "old open", ObjectPath: path, LastModified: old},
				{Name: "old closed", ObjectPath: path, LastModified: old, ResolutionState: scomtest.Closed},
				{Name: "new open", ObjectPath: path},
				{Name: "new closed", ObjectPath: path, ResolutionState: scomtest.Closed},
			})...)
		}
		from := since(time.Minute).From
		for _, c := range []struct {
			q    alert.Query
			want []string
		}{
			{alert.Query{}, all[:4]},
			{alert.Query{Group: "Print Servers"}, all[:4]},
			{alert.Query{From: from}, all[2:4]},
			{alert.Query{To: from}, all[:2]},
			{alert.Query{Open: true}, []string{all[0], all[2]}},
			{alert.Query{Open: true, From: from}, all[2:3]},
			{alert.Query{Open: true, OpenOr: true, From: from}, []string{all[0], all[2], all[3]}},
			{alert.Query{IDs: ids(t, all[1], all[5])}, all[1:2]},
		} {
			c.q.Watchers = true
			rows, _, err := w.poll(c.q)
			if got := slices.Sorted(maps.Keys(rows)); err != nil || !slices.Equal(got, slices.Sorted(slices.Values(c.want))) {
				t.Errorf("%+v: got %v, %v, want %v", c.q, got, err, c.want)
			}
		}
	})
}

package scom

import (
	"strings"
	"testing"
	"unicode/utf8"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestAlertsWithHugeTextsArriveThroughAPoll_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withOneConsole(t, func(t *testing.T, w *world) {
		want := map[string]bool{}
		for i := range 5 {
			a := scomtest.Alert{Name: "huge", Description: strings.Repeat("ü\n", 400_000)}
			if i > 2 {
				a.Category = strings.Repeat(`<x a="1"/>`, 500_000)
			}
			want[w.group.Raise(a)] = true
		}
		small := w.group.Raise(scomtest.Alert{Name: "small"})
		rows, answer := w.mustPoll()
		if answer.Rows != len(want)+1 || rows[small].Name != "small" {
			t.Errorf("%d rows came, small is %+v", answer.Rows, rows[small])
		}
		for id := range want {
			a := rows[id]
			if a.Name != "huge" || !strings.HasSuffix(a.Description, " ... (shortened)") || !utf8.ValidString(a.Description) || len(a.Description) < 40_000 {
				t.Errorf("%s: got %q and a description of %d bytes", id, a.Name, len(a.Description))
			}
		}
	})
}

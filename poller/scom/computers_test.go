package scom

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func withPrinters() scomtest.Options {
	return scomtest.Options{
		Computers:         []string{"sql07.contoso.com"},
		GroupComputers:    map[string][]string{"Contoso.Print": {"prn2.contoso.com", "prn1.contoso.com"}, "Contoso.Empty": nil},
		GroupDisplayNames: map[string]string{"Contoso.Print": "Print Servers"},
	}
}

var (
	printers      = []string{"prn1.contoso.com", "prn2.contoso.com"}
	everyComputer = []string{"prn1.contoso.com", "prn2.contoso.com", scomtest.ManagementServer, "sql07.contoso.com"}
)

func (w *world) wantComputers(group string, want []string) {
	w.t.Helper()
	if got, err := w.client.Computers(w.t.Context(), group); err != nil || !slices.Equal(got, want) {
		w.t.Errorf("group %q: got %q, %v, want %q", group, got, err, want)
	}
}

func TestComputersAreListedInAllAndByGroup(t *testing.T) {
	for _, form := range []scomtest.ComputersForm{scomtest.ComputersDocumented, scomtest.ComputersOtherForm} {
		for _, silent := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				opt := withPrinters()
				opt.ComputersForm = form
				opt.UnknownGroupIsEmpty = silent
				opt.GroupsByIDOnly = true
				opt.DateForms = "space"
				w := newWorld(t, opt, single, nil)
				w.group.Raise(scomtest.Alert{Name: "any"})
				w.wantComputers("", everyComputer)
				for _, name := range []string{"Contoso.Print", "print servers", scomtest.GroupID("Contoso.Print")} {
					w.wantComputers(name, printers)
				}
				w.wantComputers("Contoso.Empty", nil)
				if _, err := w.client.Computers(t.Context(), "Nobody"); alert.AsFault(err).Cause != alert.CauseUnknownGroup {
					t.Errorf("an unknown group: got %v", err)
				}
				if n := w.consoles[0].Counters().Logons; n != 1 {
					t.Errorf("got %d logons, want 1", n)
				}
			})
		}
	}
}

func TestAConsoleThatIgnoresTheGroupGivesItNoComputers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt := withPrinters()
		opt.ComputersForm = scomtest.ComputersAnyGroup
		w := newWorld(t, opt, single, nil)
		if got, err := w.client.Computers(t.Context(), "Print Servers"); err == nil || !strings.Contains(err.Error(), "computers of all groups") {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

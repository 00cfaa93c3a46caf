package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

func hourOfQuiet(s v1.MuteSelection) v1.MuteOrder {
	return v1.MuteOrder{MuteSelection: s, Seconds: 3600, Comment: "disk swap"}
}

func (w *world) previewedMute(node string, s v1.MuteSelection) v1.MutePreview {
	w.t.Helper()
	p, err := w.operator(node).PreviewMute(w.t.Context(), hourOfQuiet(s))
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func (w *world) orderedMute(node string, s v1.MuteSelection) v1.Mute {
	w.t.Helper()
	m, err := w.operator(node).Mute(w.t.Context(), hourOfQuiet(s))
	if err != nil {
		w.t.Fatal(err)
	}
	return m
}

func (w *world) listedMutes(node string) []v1.Mute {
	w.t.Helper()
	all, err := w.operator(node).Mutes(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	return all
}

func TestARefusedMuteChangesNothing(t *testing.T) {
	const window = `"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Host": "sql07"}],`
	inWorld(t, site{nodes: 3, settings: window + quick}, func(w *world) {
		w.formed()
		standby := w.operator("secondary")
		_, err := standby.Mute(w.t.Context(), hourOfQuiet(v1.MuteSelection{Destination: "pager"}))
		w.refusedWith(err, 422, `"pager" is not a destination of alerts: choose default`)
		_, err = standby.PreviewMute(w.t.Context(), hourOfQuiet(v1.MuteSelection{Destination: "default"}))
		w.refusedWith(err, 422, "default is the only destination")
		_, err = w.operator("witness").Mute(w.t.Context(), hourOfQuiet(v1.MuteSelection{All: true}))
		w.refusedWith(err, 403, "a witness cannot change mutes")
		_, err = standby.EndMute(w.t.Context(), "window-1")
		w.refusedWith(err, 409, "entry 1 of MuteWindows (Sun 02:00-06:00 UTC)")
		_, err = standby.EndMute(w.t.Context(), "window-2")
		w.refusedWith(err, 404, "there is no such mute")
		if all := w.listedMutes("primary"); len(all) != 1 || all[0].ID != "window-1" {
			w.t.Errorf("got %+v, want only the window", all)
		}
	})
}

func TestAMuteOrderedDuringAFailoverIsSetOnce(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		w.crash("primary")
		m := w.orderedMute("secondary", v1.MuteSelection{Host: "web01"})
		if all := w.listedMutes("secondary"); len(all) != 1 || all[0].ID != m.ID {
			w.t.Errorf("got %+v, want only %s", all, m.ID)
		}
	})
}

func TestThePreviewOfAMuteShowsOpenAndRecentAlerts(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		old := disk("web01.contoso.com")
		old.LastModified = time.Now().Add(-25 * time.Hour)
		for range 11 {
			w.group.Raise(old)
		}
		old.ResolutionState = scomtest.Closed
		w.group.Raise(old)
		recent := w.group.Raise(disk("web01.contoso.com"))
		w.group.SetState(recent, scomtest.Closed, "System")
		w.group.Raise(disk("web02.contoso.com"))
		w.pass(time.Minute)

		p := w.previewedMute("primary", v1.MuteSelection{Host: "WEB01"})
		if p.Open != 11 || p.Closed != 1 || len(p.Alerts) != 10 || !p.Alerts[9].Open || len(p.Warnings()) > 0 {
			w.t.Errorf("got %+v, want 11 open and 1 closed, and 10 open ones listed", p)
		}
		if p = w.previewedMute("primary", v1.MuteSelection{Host: "wbe01"}); !strings.Contains(fmt.Sprint(p.Warnings()), "No alert matches") {
			w.t.Errorf("a typo: got %q", p.Warnings())
		}
		if all := w.listedMutes("primary"); len(all) != 0 {
			w.t.Errorf("got %+v, want no mute", all)
		}
	})
}

func TestThePreviewOfAMuteSuggestsTheNameWithoutTheDomain(t *testing.T) {
	inWorld(t, site{nodes: 2, settings: quick}, func(w *world) {
		w.group.Raise(disk("web02.contoso.com"))
		w.group.Raise(disk("web02.fabrikam.com"))
		w.group.Raise(scomtest.Alert{Name: "Service stopped", Severity: scomtest.Error, NetbiosComputer: "WEB02"})
		w.awaitDelivered(time.Minute)
		p := w.previewedMute("secondary", v1.MuteSelection{Host: "web02.contoso.com"})
		if p.Open != 1 || p.Missed != 1 || !strings.Contains(fmt.Sprint(p.Warnings()), "give the host as web02.") {
			w.t.Errorf("got %+v and %q, want one match, and one missed", p, p.Warnings())
		}
		if p = w.previewedMute("secondary", v1.MuteSelection{Host: "*.contoso.com"}); p.Missed != 0 {
			w.t.Errorf("got %+v, want no advice to mute every host", p)
		}
	})
}

func TestThePreviewOfAMuteDoubtsOnlyAHostThatSCOMDoesNotList(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.group.SetComputers("WEB01.contoso.com", "web02.contoso.com")
		w.raise(1)
		w.awaitDelivered(time.Minute)

		for host, listed := range map[string]bool{"web02": true, "web02.contoso.com.": true, "*02": true, "wbe02": false, "web02.fabrikam.com": false} {
			p := w.previewedMute("primary", v1.MuteSelection{Host: host})
			if p.HostListed != listed || (len(p.Warnings()) == 0) != listed {
				w.t.Errorf("%s: got %+v and %q, want listed to be %t", host, p, p.Warnings(), listed)
			}
		}

		p := w.previewedMute("primary", v1.MuteSelection{Host: "web02", Alert: "Disk"})
		if warnings := fmt.Sprint(p.Warnings()); !strings.Contains(warnings, "An alert's name") || strings.Contains(warnings, "host") {
			w.t.Errorf("got %s, want advice about the name alone", warnings)
		}
	})
}

func TestThePreviewOfAMuteSuggestsObjects(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		for _, database := range []string{"Billing", "Orders", "Orders"} {
			w.group.Raise(scomtest.Alert{
				Name: "Log is full", Severity: scomtest.Error, ObjectDisplayName: database, ObjectPath: "sql07.contoso.com;SALES",
			})
		}
		w.awaitDelivered(time.Minute)

		for selection, want := range map[v1.MuteSelection]string{
			{Host: "sql07", Object: "orders"}:         "[Orders (SALES) Billing (SALES)]",
			{Host: "sql07", Object: "orders (sales)"}: "[]",
			{Host: "sql08", Object: "Orders"}:         "[]",
			{Object: "Odrers"}:                        "[Orders (SALES)]",
		} {
			p := w.previewedMute("primary", selection)
			advised := strings.Contains(fmt.Sprint(p.Warnings()), `Did you mean "Orders (SALES)"`)
			if got := fmt.Sprint(p.Objects); got != want || advised != (want != "[]") {
				w.t.Errorf("%v: got %s and %q, want %s", selection, got, p.Warnings(), want)
			}
		}
	})
}

func TestAMuteIsSetWhileSCOMCannotBeRead(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]scomtest.Faults{"down": {Down: true}, "hanging": {Hang: true}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
				w.formed()
				w.consoles[0].SetFaults(fault)
				start := time.Now()
				p := w.previewedMute("secondary", v1.MuteSelection{Host: "web01"})
				if took := time.Since(start); took > 9*time.Second || !strings.Contains(fmt.Sprint(p.Warnings()), "It is not known which alerts match") {
					w.t.Errorf("got %q after %v, want to read soon that the matches are unknown", p.Warnings(), took)
				}
				start = time.Now()
				if p = w.previewedMute("secondary", v1.MuteSelection{Alarms: true}); time.Since(start) > time.Second || len(p.Warnings()) > 0 {
					w.t.Errorf("alarms alone: got %q after %v, want no wait for SCOM", p.Warnings(), time.Since(start))
				}
				if m := w.orderedMute("secondary", v1.MuteSelection{Host: "web01", Alarms: true}); !m.Active {
					w.t.Errorf("got %+v, want it active", m)
				}
			})
		})
	}
}

package simulated

import (
	"fmt"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// raiseOldWarnings raises 3,000 warnings on 100 hosts, over the last 17 hours. The 30 of srv00 are
// about backups.
func (w *world) raiseOldWarnings() (backups []string) {
	for i := range 3000 {
		changed := time.Now().Add(-10*time.Minute - time.Duration(i)*20*time.Second)
		a := scomtest.Alert{
			Name:           "Slow",
			Severity:       scomtest.Warning,
			IsMonitorAlert: true,
			PrincipalName:  fmt.Sprintf("srv%02d.contoso.com", i%100),
			TimeAdded:      changed,
			LastModified:   changed,
		}
		if i%100 != 0 {
			w.group.Raise(a)
			continue
		}
		a.Name = "Backup"
		backups = append(backups, w.group.Raise(a))
	}
	return backups
}

// wantRowsUnder checks how many rows SCOM serves for a command, and for the work that follows it.
func (w *world) wantRowsUnder(limit int, what string, command func()) {
	w.t.Helper()
	before := w.consoles[0].Counters().Rows
	command()
	w.pass(2 * time.Minute)
	rows := int(w.consoles[0].Counters().Rows - before)
	w.t.Logf("%s: %d rows", what, rows)
	if rows >= limit {
		w.t.Errorf("%s: SCOM has served %d rows, want under %d", what, rows, limit)
	}
}

// setMaintenanceMode keeps LastModified, as SCOM does.
func (w *world) setMaintenanceMode(isOn bool, ids []string) {
	for _, id := range ids {
		a, _ := w.group.Get(id)
		a.InMaintenance = isOn
		w.group.Raise(a)
	}
}

func TestCommandsDoNotReadTheOpenAlertsAgain(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const filter = "severity == 'Error'"
	entry := fmt.Sprintf(`{"Name": "pager", "Type": "pagerduty", "Url": "http://127.0.4.1", "RoutingKey": "plain:%s",
		"SummariseAfter": 0, "Filter": "(%s) and !inMaintenance"}`, recipeSecrets["pagerduty-key"], filter)
	atTerminal(t, site{settings: quick + `"Destinations": [` + entry + `],`}, func(w *world) {
		pager := publishertest.NewPagerDuty(recipeSecrets["pagerduty-key"])
		w.serveAt("127.0.4.1:80", pager)
		backups := w.raiseOldWarnings()
		w.setMaintenanceMode(true, backups[:10])
		w.keygen("primary")
		w.startNodes()
		w.pass(3 * time.Minute)
		w.raise(1) // so that no poll returns an old alert
		w.pass(2 * time.Minute)

		w.wantRowsUnder(300, "a mute", func() {
			w.group.SetState(w.group.Raise(scomtest.Alert{Name: "Slow", PrincipalName: "srv01.contoso.com"}), scomtest.Closed, onCall)
			w.group.Raise(scomtest.Alert{Name: "Not polled yet", PrincipalName: "srv01.contoso.com"})
			w.runs("mute --host srv01 --for 1h --yes", 0, "31 open alerts", "Not polled yet")
		})
		w.wantRowsUnder(300, "the end of a mute", func() {
			mutes := decoded[v1.MuteList](w, w.runs("mute list --json", 0)).Mutes
			w.runs("mute remove --yes "+mutes[0].ID, 0, "It held back 1 open alert.")
		})

		paged := len(pager.Incidents())
		w.wantRowsUnder(1000, "a wider Filter", func() {
			w.setMaintenanceMode(false, backups[:10])
			w.setMaintenanceMode(true, backups[10:13])
			file := w.writeFile("new.json", w.runs("config show", 0), filter, filter+" or name == 'Backup'")
			w.runs("config apply --yes "+file, 0, "pager: 27 open alerts")
		})
		if got := len(pager.Incidents()) - paged; got != 27 {
			t.Errorf("the wider Filter has paged %d times, want 27", got)
		}

		w.wantRowsUnder(1000, "a new pager", func() { w.addPagerDuty("127.0.4.2", "--name second --force") })

		// A Filter that begins to test maintenance mode depends on the mode of every alert.
		w.setMaintenanceMode(true, backups)
		file := w.writeFile("new.json", w.runs("config show", 0), `"Destinations"`, `"Filter": "!inMaintenance", "Destinations"`)
		simulation := decoded[v1.Simulation](w, w.runs("simulate --json "+file, 0))
		if lam := simulation.Destinations[0]; lam.Held != len(backups) {
			t.Errorf("%s would lose %d alerts, want %d", lam.Name, lam.Held, len(backups))
		}
	})
}

func TestAPreviewReadsSCOMIfTheCacheIsFull(t *testing.T) {
	atTerminal(t, site{settings: quick}, func(w *world) {
		adjust := w.adjust
		w.adjust = func(o *daemon.Options) {
			adjust(o)
			o.StoreBytes = 2000
		}
		w.raiseWarnings(20)
		w.startNodes()
		w.pass(5 * time.Minute)
		w.runs("mute --host srv --for 1h --yes", 0, "20 open alerts")
	})
}

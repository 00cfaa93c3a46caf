package simulated

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// Any node says what other settings would do with SCOM's alerts, and nothing is sent or changed by that.
func TestSettingsAreTriedOnSCOMsAlerts(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed() // with five alerts
		for i := range 30 {
			a := disk("sql07.contoso.com")
			a.Priority = i % 3
			id := w.group.Raise(a)
			if i%5 == 0 {
				w.group.SetState(id, scomtest.Closed, "System")
			}
		}
		w.awaitDelivered(time.Minute)
		before, version := len(w.lams[0].Received()), w.status("primary").Config.Version
		text := strings.Replace(w.settingsOf("witness").Text, "{", `{"Filter": "priority != 'Low'",`, 1)
		s, err := w.operator("witness").Simulate(context.Background(), []byte(text), v1.SimulateQuery{})
		if err != nil {
			t.Fatal(err)
		}
		if d := s.Destinations[0]; s.Tried != 35 || s.Open != 29 || d.SentNow != 35 || d.SentThen != 25 || len(d.Reasons) != 1 || d.Reasons[0].Part != `priority != "Low"` {
			t.Errorf("got %+v", s)
		}
		renamed := strings.Replace(text, `"MoogServers": [{`, `"MoogServers": [{"Destination": "noc", "PreviousName": "default",`, 1)
		if s, err = w.operator("witness").Simulate(context.Background(), []byte(renamed), v1.SimulateQuery{}); err != nil {
			t.Fatal(err)
		}
		if d := s.Destinations[0]; d.Name != "noc" || d.SentNow != 35 {
			t.Errorf("a renamed destination: got %+v, want it compared with its predecessor", d)
		}
		listed, err := w.operator("secondary").Simulate(context.Background(), []byte(text), v1.SimulateQuery{List: true})
		if err != nil {
			t.Fatal(err)
		}
		if d := listed.Destinations[0]; len(d.Alerts) != 35 || d.More != 0 || d.Alerts[9].SentThen || d.Alerts[9].Part != `priority != "Low"` || !d.Alerts[10].SentThen {
			t.Errorf("listed are %+v", d.Alerts)
		}
		mapped := strings.Replace(text, "{", `{"Mapping": {"source": "'other'"},`, 1)
		one, err := w.operator("witness").Simulate(context.Background(), []byte(mapped), v1.SimulateQuery{Alert: listed.Destinations[0].Alerts[0].Alert})
		if err != nil {
			t.Fatal(err)
		}
		if d := one.Destinations[0]; one.Tried != 1 || len(d.Alerts) != 1 || !strings.Contains(d.Alerts[0].EventNow, `"source":"sql07.contoso.com"`) || !strings.Contains(d.Alerts[0].EventThen, `"source":"other"`) {
			t.Errorf("the single alert: %+v", one)
		}
		events, err := w.operator("witness").Simulate(context.Background(), []byte(strings.Replace(text, "{", `{"IsActiveEventPolling": true,`, 1)), v1.SimulateQuery{})
		if err != nil || events.Tried != 35 || events.Events == nil || !strings.Contains(events.Events.Fault, "no events") && !strings.Contains(events.Events.Fault, "SDK") {
			t.Errorf("a web console has no events, but the alerts are tried: %+v, %v", events, err)
		}
		_, err = w.operator("witness").Simulate(context.Background(), []byte(strings.Replace(text, "{", `{"Filtr": "true",`, 1)), v1.SimulateQuery{})
		if refusal, is := errors.AsType[*client.Error](err); !is || refusal.Cause != v1.CauseInvalidSettings {
			t.Errorf("with an unknown key: got %#v, want the cause %q", err, v1.CauseInvalidSettings)
		}
		_, err = w.operator("witness").Simulate(context.Background(), []byte(text), v1.SimulateQuery{Alert: "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"})
		w.refusedWith(err, 503, "SCOM shows no alert with the id 5d0c")
		w.pass(10 * time.Second)
		if after := len(w.lams[0].Received()); after != before || w.status("primary").Config.Version != version {
			t.Errorf("the LAM has got %d events by that", after-before)
		}
		w.consoles[0].SetFaults(scomtest.Faults{Status: 503})
		_, err = w.operator("primary").Simulate(context.Background(), []byte(text), v1.SimulateQuery{})
		w.refusedWith(err, 503, "the settings could not be simulated with SCOM's alerts: SCOM does not respond")
		w.consoles[0].Heal()
	})
}

// A full disk costs what could be looked up, and no alert; the page says so.
func TestARecordThatCannotBeWrittenStopsNothing(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.raise(5)
		w.awaitDelivered(time.Minute)
		w.loseRecord("primary")
		w.raise(50)
		w.awaitDelivered(time.Minute)
		w.await("the page says that the record cannot be written", time.Minute, func() bool {
			return strings.Contains(w.page("primary"), "The record of alerts cannot be written (") && strings.Contains(w.page("primary"), "cannot be searched.")
		})
	})
}

// loseRecord has a file in the place of the folder of a node's record.
func (w *world) loseRecord(id string) {
	w.t.Helper()
	dir := filepath.Join(w.records, id)
	w.await("the folder is gone, although the node writes into it", time.Minute, func() bool {
		return errors.Join(os.RemoveAll(dir), os.WriteFile(dir, nil, 0o600)) == nil
	})
}

func TestEveryNodeListsAllSimulatedAlerts(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed() // with five alerts
		for range 1200 {
			w.group.Raise(disk("sql07.contoso.com"))
		}
		w.awaitDelivered(time.Minute)
		for _, node := range []string{w.leader(), "witness"} {
			s, err := w.operator(node).Simulate(context.Background(), []byte(w.settingsOf(node).Text), v1.SimulateQuery{List: true})
			if err != nil {
				t.Fatal(err)
			}
			if d := s.Destinations[0]; len(d.Alerts) != 1205 || d.More != 0 {
				t.Errorf("%s: got %d alerts and %d more, want 1205", node, len(d.Alerts), d.More)
			}
		}
	})
}

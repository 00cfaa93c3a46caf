package record

import (
	"fmt"
	"testing"

	"scomconnector/poller/alert"
)

func TestDestinationsThatExcludeAChangeShareOneEntry(t *testing.T) {
	dir := t.TempDir()
	r := Open(config(dir))
	reasons := map[string]string{}
	e := Entry{SettingsVersion: 3}
	e.Version = alert.Version{ID: alert.ID{7}, LastModified: alert.MillisOf(noon())}
	e.Facts = alert.Facts{Host: "sql07", Name: "Disk is full"}
	e.Outcome = alert.OutcomeFiltered
	e.At = e.LastModified
	for team := range 30 {
		e.Pipeline = fmt.Sprint("alerts/team", team)
		e.FilterReason = fmt.Sprintf("\"Computers\"\n\"host == 'web%d'\" host=\"sql07\" name=\"Disk is full\"", team)
		reasons[e.Pipeline] = e.FilterReason
		r.Append(e)
	}
	r.save()

	r = Open(config(dir))
	if stored := everything(r); len(stored) != 1 {
		t.Errorf("%d entries are stored, want 1", len(stored))
	}
	found := r.Search(t.Context(), Query{Where: func(e *Entry) bool { return e.Pipeline == "alerts/team17" }})
	if len(found.Alerts) != 1 || len(found.Alerts[0].Entries) != len(reasons) {
		t.Fatalf("got %+v, want an entry for each destination", found.Alerts)
	}
	r.fillCache(t.Context())
	for _, got := range found.Alerts[0].Entries {
		if got.FilterReason != reasons[got.Pipeline] || r.cfg.Cache.MarkIfNew(&got) {
			t.Errorf("%s: got %q, or it is new again; want %q", got.Pipeline, got.FilterReason, reasons[got.Pipeline])
		}
	}
}

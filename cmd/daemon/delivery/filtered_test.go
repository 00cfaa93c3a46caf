package delivery

import (
	"testing"
	"testing/synctest"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

func TestTheNewestFilteredAlertsAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full, err := normalise.Compile(normalise.Config{Filter: "severity != 'Warning'"})
		if err != nil {
			t.Fatal(err)
		}
		g := &pipelineEncoder{}
		filtered := recentFiltered{encoder: g, recorder: newSite(t, "").Recorder.ForPipeline(settings.Destination{Name: "default"}, 1)}
		g.alertNormaliser.Store(full)
		one := func(id byte, severity alert.Severity) bool {
			a := &alert.Alert{ID: alert.ID{id}, Name: "alert " + string(rune('a'+id)), PrincipalName: "sql07.contoso.com", Severity: severity}
			if !g.Wants(a) {
				filtered.onFiltered(a)
			}
			return g.Wants(a)
		}
		if !one(0, alert.Error) || one(1, alert.Warning) || one(1, alert.Warning) || one(2, alert.Warning) {
			t.Error("the Filter decides otherwise")
		}
		if got := filtered.list(); len(got) != 2 || got[0] != (v1.HeldAlert{
			Alert:    alert.ID{2}.String(),
			Name:     "alert c",
			Host:     "sql07.contoso.com",
			Severity: "Warning",
		}) {
			t.Errorf("got %+v", got)
		}
		for i := range 200 { // a storm
			one(byte(10+i), alert.Warning)
		}
		first := filtered.list()[0].Name
		synctest.Sleep(recentFilteredInterval)
		one(250, alert.Warning)
		if got := filtered.list(); len(got) != maxRecentFiltered || got[0].Name == first || got[1].Name != first {
			t.Errorf("after a storm: got %+v", got)
		}
	})
}

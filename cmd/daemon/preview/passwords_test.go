package preview

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/publisher/graze"
	"scomconnector/publisher/normalise"
)

// The password is longer than a shown value, so that it must be hidden before the value is shortened.
var portalWithPassword = "'https://svc:" + strings.Repeat("s3cret", 30) + "@portal/'"

func wantHiddenPassword(t *testing.T, result any) {
	t.Helper()
	shown, err := json.Marshal(result)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(shown), "s3cret") || !strings.Contains(string(shown), "https://(hidden)@portal/") {
		t.Errorf("got %s, want the address without its password", shown)
	}
}

func TestATrialShowsNoPasswordOfAnExpression(t *testing.T) {
	plain := compile(t, "", nil)
	for name, secret := range map[string]*normalise.Normaliser{
		"Mapping": compile(t, "", map[string]string{"custom_info.portal": portalWithPassword}),
		"Filter":  compile(t, "description contains "+portalWithPassword, nil),
		"error":   compile(t, "", map[string]string{"custom_info.number": "int(" + portalWithPassword + " + owner)"}),
	} {
		t.Run(name, func(t *testing.T) {
			for _, trial := range []*Trial{NewTrial("added", plain, secret), NewTrial("removed", secret, plain)} {
				trial.EnableListing(true, true, 1)
				trial.Add(&alert.Alert{ID: alert.ID{1}, Name: "disk"})
				wantHiddenPassword(t, trial.Result())
			}
		})
	}
}

func TestAComparisonShowsNoPasswordOfAMapping(t *testing.T) {
	a := alert.Alert{ID: alert.ID{1}, Name: "disk"}
	stored := graze.Alert{Fields: map[string]string{"external_id": a.ID.String(), "class": "https://old:s3cret@portal/"}}
	ours := compile(t, "", map[string]string{"class": portalWithPassword})
	comparison := NewComparison([]graze.Alert{stored}, false, func(text string) string { return text }, ours)
	comparison.Add(&a, "")
	wantHiddenPassword(t, comparison.Result())
}

func TestANoiseReportShowsNoPasswordOfAFilter(t *testing.T) {
	selection := Selection{Filter: "description contains " + portalWithPassword, Policy: decide.Policy{Filter: everything{}}}
	wantHiddenPassword(t, NewNoiseCounter(time.Time{}, []Selection{selection}).Result())
}

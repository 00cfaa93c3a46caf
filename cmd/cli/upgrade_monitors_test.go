package cli

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom"
)

func TestUpgradeCheckSaysWhereClosesOfMonitorsAlertsWillBeParked(t *testing.T) {
	for _, c := range []struct {
		features scom.Features
		want     int
	}{
		{scom.Features{CSRF: scom.Unsupported}, 1},
		{scom.Features{CSRF: scom.Supported}, 0},
		{scom.Features{CSRF: scom.SupportUnknown, SDKVersion: "7.2.11719.0"}, 1},
		{scom.Features{CSRF: scom.SupportUnknown, SDKVersion: "10.19.10050.0"}, 0},
	} {
		c.features.LoggedOnAt = time.Now()
		features := &v1.ConsoleFeatures{CSRF: string(c.features.CSRF), Version: c.features.Version()}
		site := &upgradeSite{status: v1.Status{SCOM: []v1.Console{{Name: "unused"}, {Name: "scom1", Features: features}}}}
		if got := findParkedMonitorCloses(t.Context(), site); len(got) != c.want || firstBlockingEffect(got) != "" {
			t.Errorf("%s: got %+v, want %d effects that do not block", features.Version, got, c.want)
		}
	}
}

package cli

import (
	"context"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
)

// parseWindows reads the entries of MuteWindows, which may be for the destination "default".
func parseWindows(t *testing.T, entries string) []settings.MuteWindow {
	t.Helper()
	const servers = `"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogUrl": "https://m/e"}]`
	c, faults := settings.ParseCluster("f", []byte(`{`+servers+`, "MuteWindows": [`+entries+`]}`), settings.Options{})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return c.MuteWindows
}

func TestThePreviewOfSettingsShowsThePeriodsOfChangedWindows(t *testing.T) {
	const (
		sunday   = `{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", `
		saturday = `{"Days": "Sat", "Hours": "18:00-02:00", "TimeZone": "UTC", `
		kept     = sunday + `"Host": "sql07"},`

		sundayPeriod = ", each week in the zone UTC:\n  Sun 02:00 to Sun 06:00 (4 h)\n"
	)
	wrapped := func(text string) string { return human.Wrap(text, 0, helpWidth) + "\n" }
	endsWithAll := wrapped(v1.AtEndAll.Effect())
	endsWithMonitors := wrapped(v1.AtEndMonitors.Effect())
	preview := func(_ context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
		p := v1.MutePreview{Mute: v1.Mute{MuteSelection: o.MuteSelection}, HostListed: o.Host == "sql07"}
		if o.Host == "sql07" && o.Object == "" {
			p.Open = 1
		}
		return p, nil
	}

	for _, c := range []struct{ name, inUse, next, want string }{
		{name: "no change", inUse: kept, next: sunday + `"Host": "sql07", "AtEnd": "all", "Comment": "backup"}`},
		{
			name: "alarms", inUse: kept, next: kept + sunday + `"Alarms": true, "Destination": "default"}`,
			want: "A window mutes the alarms about outages at default" + sundayPeriod,
		},
		{
			name: "a typing error", next: sunday + `"Host": "wbe01"}`,
			want: "A window mutes alerts on wbe01" + sundayPeriod + endsWithAll +
				"Warning: No alert matches, neither an open one nor one closed in the last 24 hours. Check the spelling of the host.\n",
		},
		{
			name: "a host that the node would refuse", next: sunday + `"Host": "a|b"}`,
			want: "A window mutes alerts on a|b" + sundayPeriod + endsWithAll,
		},
		{
			name: "only AtEnd", inUse: kept, next: sunday + `"Host": "sql07", "AtEnd": "monitors"}`,
			want: "A window mutes alerts on sql07" + sundayPeriod + endsWithMonitors + "It matches 1 open alert.\n",
		},
		{
			name: "only Object", inUse: kept, next: sunday + `"Host": "sql07", "Object": "C"}`,
			want: `A window mutes alerts of "C" on sql07` + sundayPeriod + endsWithAll +
				"Warning: No alert matches, neither an open one nor one closed in the last 24 hours. " +
				"An object must be given as an alert's title shows it, with any part in brackets, and has no wildcards.\n",
		},
		{
			name: "a window that joins another", inUse: kept, next: kept + saturday + `"Host": "SQL07", "AtEnd": "monitors"}`,
			want: "2 windows mute alerts on sql07, each week in the zone UTC:\n  Sat 18:00 to Sun 06:00 (12 h)\n" +
				wrapped(v1.AtEndAll.Effect()+" But a rule that fails during Sat 18:00-02:00 pages only at its next failure.") +
				"It matches 1 open alert.\n",
		},
		{
			name: "a removal", inUse: kept + saturday + `"Host": "sql07"}`, next: kept,
			want: "A window mutes alerts on sql07" + sundayPeriod + endsWithAll + "It matches 1 open alert.\n",
		},
	} {
		var out strings.Builder
		printNewWindows(t.Context(), &out, parseWindows(t, c.inUse), parseWindows(t, c.next), preview)
		if out.String() != c.want {
			t.Errorf("%s: got\n%swant\n%s", c.name, &out, c.want)
		}
	}
}

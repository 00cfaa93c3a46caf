package mute

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/publisher/normalise"
)

// noon is on a Monday.
var noon = time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)

func hour(n int) time.Time { return noon.Add(time.Duration(n-12) * time.Hour) }

// history has a version of the settings for each of these further keys, oldest first. Version n is from n o'clock.
func history(t *testing.T, keys ...string) (h settings.History) {
	t.Helper()
	for i, more := range keys {
		text := `{"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}], ` + more + `}`
		c, faults := settings.ParseCluster("f", []byte(text), settings.Options{})
		if err := faults.Err(); err != nil {
			t.Fatal(err)
		}
		h = h.With(c)
		h[0].At = hour(i + 1)
	}
	return h
}

func hooks(first, second string) string {
	return fmt.Sprintf(`"Destinations": [{"Name": %q, "Type": "webhook", "Url": "https://one"}, {"Name": %q, "Type": "webhook", "Url": "https://two"}]`,
		first, second)
}

func tonight(m state.Mute) state.Mute {
	m.ID, m.From, m.Until = "m", noon, hour(20)
	return m
}

func isMuted(s *Set, a alert.Alert, t time.Time) bool {
	return s != nil && s.LastPeriod(&a, t).End.After(t)
}

var diskFull = alert.Alert{Name: "Disk full", PrincipalName: "WEB01.contoso.com", NetbiosComputer: "WEB01"}

func TestAMuteSelectsByHostNameAndDestination(t *testing.T) {
	h := history(t, hooks("a", "b"))
	for m, want := range map[state.Mute]bool{
		{Host: "web01"}:                     true,
		{Host: "web01.CONTOSO.com"}:         true,
		{Host: "web*"}:                      true,
		{Host: "web0"}:                      false,
		{Host: "web01.fabrikam.com"}:        false,
		{Alert: "DISK FULL"}:                true,
		{Alert: "Disk"}:                     false,
		{Host: "web01", Alert: "Other"}:     false,
		{Host: "web01", Destination: "b"}:   false,
		{Destination: "a"}:                  true,
		{All: true}:                         true,
		{Alarms: true}:                      false,
		{Alarms: true, Destination: "a"}:    false,
		{Alarms: true, Host: "web01"}:       true,
		{Host: "a later release's pattern"}: false,
	} {
		set := NewList([]state.Mute{tonight(m)}, h).ForDestination("a", 1)
		if got := isMuted(set, diskFull, noon); got != want {
			t.Errorf("%+v: got %t, want %t", m, got, want)
		}
		if got := noon.Before(set.AlarmsMutedUntil(noon)); got != m.Alarms {
			t.Errorf("%+v: the alarms are muted: %t", m, got)
		}
	}
}

func TestTheIndexOfHostsFindsWhatTheRulesMatch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	names := []string{
		"", "web01", "WEB01", "web01.contoso.com", "Web01.Contoso.com", "web01.contoso.com.HR", "sql01.contoso.com", "büro1", "BÜRO1.contoso.com", "web*",
	}
	name := func() string { return names[random.IntN(len(names))] }
	matches := 0
	for range 2000 {
		list := NewList([]state.Mute{tonight(state.Mute{Host: name(), Hosts: hostname.NewList(name(), name()), Alert: "x"})}, nil)
		a := alert.Alert{Name: "x", PrincipalName: name(), NetbiosComputer: name(), ObjectPath: name()}
		want := slices.ContainsFunc(list.Rules[0].hosts, func(c normalise.Computer) bool {
			return c.MatchesAnyName(normalise.ComputerNamesOf(&a))
		})
		if got := isMuted(list.ForDestination("a", 1), a, noon); got != want {
			t.Fatalf("%q and %+v: got %t, want %t", list.Rules[0].HostNames(), a, got, want)
		}
		if want {
			matches++
		}
	}
	if matches < 200 || matches > 1800 {
		t.Errorf("%d pairs match: the draws prove little", matches)
	}
}

func TestDestinationsThatShareTheIndexKeepTheirOwnMutes(t *testing.T) {
	list := NewList([]state.Mute{
		tonight(state.Mute{Host: "web*", Destination: "a"}),
		tonight(state.Mute{Host: "*01", Alert: "Other", Destination: "b"}),
	}, history(t, hooks("a", "b")))
	other := diskFull
	other.Name = "Other"
	elsewhere := alert.Alert{Name: diskFull.Name, PrincipalName: "sql02.contoso.com"}

	for range 2 { // the second round finds the hosts in the cache
		for destination, want := range map[string][3]bool{"a": {true, true, false}, "b": {false, true, false}} {
			set := list.ForDestination(destination, 1)
			got := [3]bool{isMuted(set, diskFull, noon), isMuted(set, other, noon), isMuted(set, elsewhere, noon)}
			if got != want {
				t.Errorf("at %s: got %v, want %v", destination, got, want)
			}
		}
	}
}

func TestThePastKeepsItsAnswers(t *testing.T) {
	set := NewList([]state.Mute{
		{ID: "short", All: true, From: hour(1), Until: hour(3)},
		{ID: "long", Host: "web01", From: hour(2), Until: hour(5)},
		{ID: "removed before it began", All: true, From: hour(7), Until: hour(6)},
		{ID: "later", All: true, From: hour(8), Until: hour(9)},
	}, nil).ForDestination("a", 1)
	for at, want := range map[int]struct {
		last string
		next time.Time
	}{0: {"", hour(1)}, 1: {"short", hour(2)}, 2: {"long", hour(3)}, 5: {"long", hour(8)}, 7: {"long", hour(8)}, 9: {"later", time.Time{}}} {
		a := diskFull
		if last, next := set.LastPeriod(&a, hour(at)).ID, set.NextChange(hour(at)); last != want.last || !next.Equal(want.next) {
			t.Errorf("at %d: got %q and %v, want %v", at, last, next, want)
		}
	}
}

func TestAMuteFollowsItsDestinationThroughRenames(t *testing.T) {
	h := history(t, hooks("a", "b"), hooks("c", "b"), hooks("c", "a"))
	list := NewList([]state.Mute{tonight(state.Mute{Destination: "a", SettingsVersion: 1})}, h)
	for _, c := range []struct {
		name    string
		version uint64
		want    bool
	}{{"c", 3, true}, {"a", 3, false}, {"a", 1, true}, {"b", 1, false}} {
		if got := isMuted(list.ForDestination(c.name, c.version), diskFull, noon); got != c.want {
			t.Errorf("%s of version %d: got %t, want %t", c.name, c.version, got, c.want)
		}
	}
	if got := list.Summaries(noon, nil); len(got) != 1 || got[0].Destination != "c" {
		t.Errorf("got %+v, want the present name", got)
	}
}

func TestAWindowEndsWithItsRemoval(t *testing.T) {
	window := `, "MuteWindows": [{"Days": "Sun,Mon", "Hours": "00:00-06:00", "TimeZone": "UTC", "Host": "web01"}]`
	without := hooks("a", "b")
	kept := NewList(nil, history(t, without+window, without+window))
	removed := NewList(nil, history(t, without+window, without+window, without))
	for at, want := range map[int][2]bool{-20: {true, true}, -10: {false, false}, 2: {true, true}, 3: {true, false}, 6: {false, false}, 145: {true, false}} {
		if got := [2]bool{isMuted(kept.ForDestination("a", 2), diskFull, hour(at)), isMuted(removed.ForDestination("a", 3), diskFull, hour(at))}; got != want {
			t.Errorf("at %d: got %v, want %v", at, got, want)
		}
	}
	shown := kept.Summaries(noon, map[string]int{})
	if len(shown) != 1 || shown[0].ID != "window-1" || shown[0].Active || !shown[0].From.Equal(hour(144)) {
		t.Errorf("got %+v, want one window with its next period", shown)
	}
	if shown := removed.Summaries(hour(4), nil); len(shown) > 0 {
		t.Errorf("got %+v after its removal", shown)
	}
}

func TestWindowsThatAreOneMinuteApartAreJoined(t *testing.T) {
	const web01, lastMinute = `"Host": "web01"`, 24*time.Hour - time.Minute
	window := func(days, hours, keys string) string {
		return fmt.Sprintf(`{"Days": %q, "Hours": %q, "TimeZone": "UTC", %s},`, days, hours, keys)
	}
	evening := window("Mon", "18:00-23:59", web01)
	for _, c := range []struct {
		name, windows string
		until         time.Duration // of the period that includes Monday 23:00, counted from that day's start
	}{
		{"alone", evening, lastMinute},
		{"before a morning", evening + window("Tue", "00:00-08:00", web01), 24 * time.Hour},
		{"before another selection", evening + window("Tue", "00:00-08:00", `"All": true`), 24 * time.Hour},
		{"before another day's morning", evening + window("Wed", "00:00-08:00", web01), lastMinute},
		{"two minutes apart", evening + window("Tue", "00:01-08:00", web01), lastMinute},
		{"past midnight", window("Mon", "18:00-05:59", web01) + window("Tue", "06:00-08:00", web01), 30 * time.Hour},
		{"whole days", window("Sun-Tue", "00:00-23:59", web01), 24*time.Hour + lastMinute},
		{"the whole week", window("Mon-Sun", "00:00-23:59", web01), 24 * time.Hour},
	} {
		list := NewList(nil, history(t, hooks("a", "b")+`, "MuteWindows": [`+c.windows+`]`))
		want := hour(0).Add(c.until)
		if got := list.ForDestination("a", 1).LastPeriod(&diskFull, hour(23)).End; !got.Equal(want) {
			t.Errorf("%s: mutes until %v, want %v", c.name, got, want)
		}
		if shown := list.Summaries(hour(23), nil)[0]; !shown.Until.Equal(want) {
			t.Errorf("%s: shows the end %v, want %v", c.name, shown.Until, want)
		}
	}
}

package alarm

import (
	"errors"
	"slices"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

var (
	raise = []alarm{{SelfEvent: alert.SelfEvent{Kind: "k", Severity: critical}}}
	end   = []alarm{{SelfEvent: alert.SelfEvent{Kind: "k"}}}
)

// renamed are settings with one destination, which has been renamed.
func renamed(t *testing.T) Settings {
	t.Helper()
	cfg, faults := settings.ParseCluster(settings.InUseName, []byte(`{
		"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}], "ConnectorName": "test",
		"Destinations": [{"Name": "new", "PreviousName": "old", "Type": "webhook", "Url": "https://example.com/"}]
	}`), settings.Options{})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return Settings{Cluster: cfg}
}

func TestAClearFollowsTheSettings(t *testing.T) {
	for name, c := range map[string]struct{ saved, want []open }{
		"renamed":     {saved: []open{{"old", "prod", "k"}}, want: []open{{"new", "prod", "k"}}},
		"removed":     {saved: []open{{"gone", "prod", "k"}}},
		"everywhere":  {saved: []open{{"", "", "k"}}, want: []open{{"new", "test", "k"}}},
		"saved twice": {saved: []open{{"", "prod", "k"}, {"new", "prod", "k"}}, want: []open{{"new", "prod", "k"}}},
	} {
		s := senderIn(t.TempDir())
		for _, o := range c.saved {
			s.add(entry{open: o})
		}
		var got []open
		for _, p := range s.plan(renamed(t), slices.Concat(end, end)) {
			got = append(got, p.key)
			s.recordResult(p, time.Now(), nil)
		}
		if !slices.Equal(got, c.want) || len(s.entries()) > 0 {
			t.Errorf("%s: got the clears %v, and %v is left; want %v", name, got, s.entries(), c.want)
		}
	}
}

func TestAChatGetsTheClearOnlyOfAnAlarmThatIsKnownToBeRaised(t *testing.T) {
	cfg, faults := settings.ParseCluster(settings.InUseName, []byte(`{
		"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
		"Destinations": [{"Name": "chat", "Type": "webhook", "Url": "https://example.com/", "Changes": "open-close"}]
	}`), settings.Options{})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	for name, c := range map[string]struct {
		saved entry
		want  int
	}{
		"saved in advance":         {saved: entry{open: open{Kind: "k"}}},
		"reported by another node": {saved: entry{open: open{Kind: "k"}, RaisedAt: time.Now()}, want: 1},
		"attempted":                {saved: entry{open: open{Destination: "chat", Kind: "k"}}, want: 1},
	} {
		s := senderIn(t.TempDir())
		s.add(c.saved)
		if got := s.plan(Settings{Cluster: cfg}, end); len(got) != c.want || len(s.entries()) != c.want {
			t.Errorf("%s: got %d clears of %v, want %d", name, len(got), s.entries(), c.want)
		}
	}
}

func TestAClearDoesNotOvertakeItsAlarm(t *testing.T) {
	s, in := senderIn(t.TempDir()), renamed(t)
	inFlight := s.plan(in, raise)
	if got := s.plan(in, end); len(got) > 0 {
		t.Fatalf("got %d clears while the alarm is in flight", len(got))
	}
	s.recordResult(inFlight[0], time.Now(), nil)
	if got := s.plan(in, end); len(got) != 1 {
		t.Errorf("got %d clears after the alarm, want 1", len(got))
	}
}

func TestAnAlarmDoesNotWaitForAnEarlierClear(t *testing.T) {
	s, in := senderIn(t.TempDir()), renamed(t)
	s.recordResult(s.plan(in, raise)[0], time.Now(), nil)
	inFlight := s.plan(in, end)
	if got := s.plan(in, raise); len(got) != 1 {
		t.Fatalf("got %d alarms while a clear is in flight, want 1", len(got))
	}
	s.recordResult(inFlight[0], time.Now(), nil)
	if got := s.entries(); len(got) != 1 {
		t.Errorf("got %v, want the second alarm to be remembered", got)
	}
}

func TestAnUrgentAlarmDoesNotWaitForARetry(t *testing.T) {
	s, in := senderIn(t.TempDir()), renamed(t)
	s.recordResult(s.plan(in, raise)[0], time.Now(), errors.New("refused"))
	if got := s.plan(in, raise); len(got) > 0 {
		t.Errorf("got %d retries at once, want none", len(got))
	}
	if got := s.plan(in, []alarm{{SelfEvent: raise[0].SelfEvent, isUrgent: true}}); len(got) != 1 {
		t.Errorf("got %d urgent alarms, want 1", len(got))
	}
}

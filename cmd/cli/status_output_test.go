package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func printedStatus(t *testing.T, s v1.Status) string {
	t.Helper()
	var out strings.Builder
	must(t, printStatus(terminal{out: &out}, &s, true))
	return out.String()
}

// Somebody who reads about refused closes finds below how many there are and the command that shows them, and a server that has
// done nothing yet is not called connected.
func TestStatusNamesWhatWaitsForAPerson(t *testing.T) {
	s := v1.Status{
		Outbox: v1.OutboxList{Pending: 3, Oldest: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)},
		Parked: v1.Parked{Count: 4}, Refused: v1.ParkedRequestList{Count: 2},
		LAMs: []v1.LAM{{Name: "moog1", Type: "lam", State: "unknown", InUse: true}},
	}
	out := printedStatus(t, s)
	for _, want := range []string{
		"close requests waiting: 3, the oldest since 2026-01-02 03:04:05Z: scomconnector outbox",
		"parked: 2 close requests, 4 alerts: scomconnector parked list",
		"moog1        Unknown  yes     none known yet",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("it lacks %q:\n%s", want, out)
		}
	}
	if out := printedStatus(t, v1.Status{}); strings.Contains(out, "parked list") {
		t.Errorf("with nothing open:\n%s", out)
	}
}

// What the page says is said as it is true in a terminal: there is no page there, and a refused log-on is tried with a word only.
func TestStatusNamesTheCommandThatIsTaken(t *testing.T) {
	s := v1.Status{
		Verdict:   v1.Verdict{Level: v1.Degraded, Text: "The Filter has let nothing through.", Do: "look at what it holds back; roll back"},
		NextTries: []v1.NextTry{{What: v1.TryLAM, Name: "lam1"}, {What: v1.TrySCOM, Name: "scom1", Account: `CONTOSO\svc-moogsoft`, LogOn: 2}},
	}
	out := printedStatus(t, s)
	for _, want := range []string{
		"holds back; roll back\n", " To retry now: scomconnector try lam\n", " Once the account is unlocked: scomconnector try scom --unlocked\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("got\n%s\nwant %q", out, want)
		}
	}
}

func TestStatusEndsWithHeadlineCauseAndAction(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	since := now.Add(-4 * time.Minute)
	for want, v := range map[string]v1.Verdict{
		"STOPPED: hook is down (not delivering for 4 min, since 2026-01-02 03:00:05Z)\nIt returns HTTP 503.\nAction: check it\n": {
			Level: v1.Stopped, Text: "the sentence", Headline: "hook is down", Explanation: "It returns HTTP 503.", Do: "check it", Since: since,
		},
		"OK: Delivering\nAll is sent.\n": {Level: v1.OK, Text: "the sentence", Headline: "Delivering", Explanation: "All is sent.", Since: since},
	} {
		headline, _, _ := strings.Cut(want, "\n")
		if out := briefStatus(t, v1.Status{Time: now, Verdict: v}); !strings.HasPrefix(out, headline) || !strings.HasSuffix(out, want) {
			t.Errorf("got\n%s\nwant it to begin with the first line of this, and to end with all:\n%s", out, want)
		}
	}
}

func briefStatus(t *testing.T, s v1.Status) string {
	t.Helper()
	var out strings.Builder
	must(t, printStatus(terminal{out: &out}, &s, false))
	return out.String()
}

func TestTheStatusOfEightDestinationsFits30RowsOnABadNight(t *testing.T) {
	s := wholeStatus("")
	s.Verdict = v1.Verdict{Level: v1.Stopped, Headline: "All is down", Explanation: "Nothing responds.", Do: "look"}
	s.Outbox.Pending, s.Parked.Count, s.Maintenance = 3, 4, []string{"secondary"}
	s.Destinations = nil
	for i := range 8 {
		name := fmt.Sprint("team", i)
		s.Destinations = append(s.Destinations, v1.Destination{Name: name})
		s.Warnings = append(s.Warnings, name+" has no alarms")
		s.NextTries = append(s.NextTries, v1.NextTry{What: v1.TryLAM, Name: name})
		s.Mutes = append(s.Mutes, v1.Mute{ID: name, MuteSelection: v1.MuteSelection{Host: name}, Active: true})
	}
	if out := briefStatus(t, s); strings.Count(out, "\n") > 30 || !strings.Contains(out, "\nteam7 ") {
		t.Errorf("got\n%s\nwant every destination, in 30 rows", out)
	}
}

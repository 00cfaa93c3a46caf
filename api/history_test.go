package api

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

// night is a history with an outage of each kind, up to the time of the fixtures.
func night() v1.History {
	minute := func(back int) time.Time { return now.Truncate(time.Minute).Add(-time.Duration(back) * time.Minute) }
	h := v1.History{Time: now, Since: minute(6 * 24 * 60)}
	span := func(from, to int, level v1.Level, leaders ...string) {
		h.Spans = append(h.Spans, v1.HistorySpan{From: minute(from), To: minute(to), Level: level, Leaders: leaders})
	}
	span(6*24*60, 4000, v1.OK, "scomc1")
	span(4000, 3900, v1.NoNode)
	span(3900, 900, v1.OK, "scomc1")
	span(900, 899, v1.Stopped, "scomc1", "scomc2")
	span(899, 600, v1.OK, "scomc2")
	span(600, 560, v1.Degraded, "scomc1")
	span(560, 80, v1.OK, "scomc1")
	span(80, 53, v1.Stopped, "scomc1")
	span(53, 0, v1.OK, "scomc1")
	first := now.Truncate(15 * time.Minute).Add(15*time.Minute - 24*time.Hour)
	for i := range 96 {
		s := v1.HistorySlot{From: first.Add(time.Duration(i) * 15 * time.Minute), Level: v1.OK, Delivered: 90 + i*37%200, HeldBack: 20 + i*13%30, DelaySeconds: float64(2 + i%5), Settings: 13}
		if i > 50 {
			s.Settings, s.HeldBack = 14, 3*s.HeldBack
		}
		if s.From.After(minute(100)) && s.From.Before(minute(53)) {
			s.Level, s.Delivered, s.DelaySeconds = v1.Stopped, 0, 0
		}
		h.Slots = append(h.Slots, s)
	}
	h.Slots[93].DelaySeconds, h.Slots[93].Late, h.Slots[93].Delivered = 1620, 214, 3000
	h.Faults = []v1.HistoryFault{
		{From: minute(80), To: minute(53), Level: v1.Stopped, Seconds: 27 * 60, Why: "LAM lam1 could not serve (HTTP 502 Bad Gateway)", Late: 214, DelaySeconds: 1620, CaughtUp: true},
		{From: minute(900), To: minute(899), Level: v1.Stopped, Seconds: 3, Why: "No leader: scomc1 was lost", CaughtUp: true},
		{From: minute(4000), To: minute(3900), Level: v1.NoNode, Seconds: 6000, Why: "No node was running", CaughtUp: true},
		{From: minute(600), To: minute(560), Level: v1.Degraded, Seconds: 2400, Why: "SCOM console scom1 was too slow", Late: 31, DelaySeconds: 91},
	}
	h.Faults[0].Causes = []v1.HistoryCause{{From: minute(80), Why: h.Faults[0].Why}, {From: minute(70), Why: "Authentication to SCOM failed"}}
	return h
}

func TestHistoryPageGolden(t *testing.T) {
	for name, path := range map[string]string{"page-night.html": "/", "history-night.html": "/history"} {
		w := ask((&node{status: healthy(), past: night()}).handler(""), "GET", path)
		file := filepath.Join("testdata", name)
		if *update {
			if err := os.WriteFile(file, w.Body.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		want, err := os.ReadFile(file)
		if err != nil || w.Code != 200 || w.Body.String() != string(want) {
			t.Errorf("%s differs from %s (%v); look at the page, then run with -update", path, file, err)
		}
	}
}

func TestThePastIsToldInTheReadersTime(t *testing.T) {
	h := (&node{status: healthy(), past: night()}).handler("")
	outage := now.Truncate(time.Minute).Add(-80 * time.Minute)
	for zone, hours := range map[string]int{"": 1, "?as=part&zone=EST&offset=-300": -5, "?zone=IST&offset=330": 5} {
		w := ask(h, "GET", "/history"+zone)
		want := outage.In(time.FixedZone("", hours*3600+map[int]int{5: 1800}[hours])).Format("15:04")
		got := text("<main>" + w.Body.String())
		if !strings.Contains(got, "Uptime 98.1 %. 2 outages, the longest at "+want) || strings.Contains(got, "No alert") {
			t.Errorf("%s: got %s, want the outage from %s on", zone, got, want)
		}
	}
	for _, bad := range []string{"?format=xls", "?offset=x", "?offset=99999"} {
		if w := ask(h, "GET", "/history"+bad); w.Code != http.StatusBadRequest {
			t.Errorf("%s: got %d", bad, w.Code)
		}
	}
}

// young is a healthy history that began so many minutes before the present one.
func young(minutes int) v1.History {
	since := now.Truncate(time.Minute).Add(-time.Duration(minutes) * time.Minute)
	h := v1.History{Time: now, Since: since, FineMinutes: 1}
	h.Spans = []v1.HistorySpan{{From: since, To: now.Truncate(time.Minute).Add(time.Minute), Level: v1.OK, Leaders: []string{"primary"}}}
	for i := range minutes + 1 {
		h.FineSlots = append(h.FineSlots, v1.HistorySlot{From: since.Add(time.Duration(i) * time.Minute), Level: v1.OK, Delivered: 20 + i*7%11})
	}
	return h
}

func TestTheHistoryFitsItsAgeAndAgreesWithTheStatus(t *testing.T) {
	stopped, degraded := healthy(), healthy()
	stopped.Verdict = v1.Verdict{Level: v1.Stopped, Headline: "SCOM is unreachable", Since: before(30 * time.Second)}
	degraded.Verdict = v1.Verdict{Level: v1.Degraded, Headline: "chat is down", Since: before(2 * time.Minute)}
	outage := young(5) // which was still going on two seconds ago
	outage.Time = before(2 * time.Second)
	outage.Faults = []v1.HistoryFault{{From: before(125 * time.Second), To: outage.Spans[0].To, Level: v1.Stopped, Seconds: 95, Why: "lam1 is down", Now: true}}
	storm := young(20)
	storm.FineSlots[3].Delivered = 5000
	for _, c := range []struct {
		name              string
		status            v1.Status
		past              v1.History
		overview, history string
		edge              string // the class of the strip's right end
	}{
		{"healthy", healthy(), young(5), "last 6 min · 100 % uptime History", "Last 6 min Uptime 100 %. No outage.", "ok1"},
		{"just stopped", stopped, young(5), "90.1 % uptime, 1 outage", "30 s, ongoing Not delivering SCOM is unreachable", "bad1"},
		{"still stopped", stopped, outage, "68 % uptime, 1 outage",
			"Uptime 68 %. Outage since 03:02. Total outage time: 1 min 37 s.", "bad1"},
		{"just recovered", healthy(), outage, "68 % uptime, 1 outage", "Uptime 68 %. Outage at 03:02.", "ok1"},
		{"degraded", degraded, young(5), "100 % uptime, degraded for 2 min", "Uptime 100 %. Degraded now.", "warn1"},
		{"a storm", healthy(), storm, "Peak 5,000, 02:47–02:48", "Peak 5,000, 02:47–02:48", "ok1"},
		{"a night", healthy(), night(), "last 24 hours · 98.1 % uptime, 2 outages", "Also at 01:54: Authentication to SCOM failed", "ok1"},
	} {
		h := (&node{status: c.status, past: c.past}).handler("")
		for path, want := range map[string]string{"/": c.overview, "/history": c.history} {
			page := ask(h, "GET", path+"?zone=UTC&offset=0").Body.String()
			if got := text(page); !strings.Contains(got, want) {
				t.Errorf("%s: %s says %s\nwant %q", c.name, path, got, want)
			}
			if ends := stripEnd.FindAllStringSubmatch(page, -1); len(ends) == 0 || ends[0][1] != c.edge {
				t.Errorf("%s: the strip of %s ends with %q, want %s", c.name, path, ends, c.edge)
			}
		}
	}
}

var stripEnd = regexp.MustCompile(`<path class="(\w+)" d="[^"]*H1000.0V24z"`)

// Names and causes are strangers' texts: they stay text in pages, drawings and spreadsheets.
func TestTheHistoryShowsTextsAsTexts(t *testing.T) {
	past := night()
	const evil = `"><script>alert(1)</script>` + "\u202e"
	for i := range past.Spans {
		past.Spans[i].Leaders = []string{evil}
	}
	for i := range past.Faults {
		past.Faults[i].Why, past.Faults[i].Causes = evil, []v1.HistoryCause{{Why: evil}, {Why: evil}}[:i%3]
	}
	h := (&node{status: healthy(), past: past}).handler("")
	for _, path := range []string{"/", "/history", "/history?as=part"} {
		if page := ask(h, "GET", path).Body.String(); strings.Contains(page, "<script>") || strings.Contains(page, "\u202e") || strings.Contains(page, " style=") {
			t.Errorf("%s has a stranger's tag or direction, or a style of its own", path)
		}
	}
	if table := ask(h, "GET", "/history?format=csv").Body.String(); !strings.Contains(table, ",'=1+1") || strings.Count(table, "\n") != 2 {
		t.Errorf("the table is %q", table)
	}
	if page := ask((&node{status: healthy()}).handler(""), "GET", "/history").Body.String(); !strings.Contains(page, "There is no history yet") {
		t.Error("an empty history is not explained")
	}
	if size := len(fmt.Sprint(ask(h, "GET", "/history?as=part").Body)); size > 60_000 {
		t.Errorf("the part has %d bytes", size)
	}
}

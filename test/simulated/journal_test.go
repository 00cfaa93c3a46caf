package simulated

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// journalLabels returns the entries of a node's journal, each as its label with its destination and author.
func (w *world) journalLabels(node string) (labels []string, missing []v1.JournalGap) {
	w.t.Helper()
	listed, err := w.operator(node).Journal(w.t.Context(), v1.JournalQuery{})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, e := range listed.Entries {
		labels = append(labels, strings.Join(strings.Fields(e.Label()+" "+e.Destination+" "+e.By), " "))
	}
	return labels, listed.Missing
}

func TestTheJournalTellsANightOnEveryNode(t *testing.T) {
	atTerminal(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.keygen("primary")
		w.keygen("secondary")
		w.startNodes()
		w.formed()
		w.addPagerDuty("127.0.4.1", "--name dba")
		alice := w.addPerson("alice", "secondary")
		broken := disk("sql07.contoso.com")
		broken.Name = "=<b>Disk</b>"
		id := w.group.Raise(broken)
		w.pass(4 * time.Minute)
		alice.press(origin("secondary")+"/alerts/"+id, "acknowledge")
		muteID := regexp.MustCompile(`Mute (\w+) is set`).FindStringSubmatch(w.runs("mute --host web01,web02 --for 1h --yes", 0))[1]
		w.group.Raise(disk("web01.contoso.com"))
		w.pass(time.Minute)
		w.consoles[0].SetFaults(scomtest.Faults{Status: 503})
		w.pass(2 * time.Minute)

		w.crash("primary")
		w.awaitLeader("secondary", time.Minute)
		w.consoles[0].SetFaults(scomtest.Faults{})
		w.pass(3 * time.Minute)
		if _, missing := w.journalLabels("witness"); len(missing) != 1 || !strings.Contains(missing[0].Text, "node primary since") {
			w.t.Errorf("got the gaps %+v, want that of the lost node", missing)
		}
		if err := os.RemoveAll(filepath.Join(w.folder("primary"), "data", "record")); err != nil {
			w.t.Fatal(err)
		}
		w.start("primary")
		w.pass(time.Minute)

		got, missing := w.journalLabels("primary")
		rest := got
		for _, want := range []string{"failover", "settings dba", "person: added", "page: new dba", "acknowledge alice", "mute: set",
			"fault: began (outage)", "failover", "fault: ended (outage)"} {
			i := slices.IndexFunc(rest, func(label string) bool { return strings.HasPrefix(label, want) })
			if i < 0 || len(missing) != 1 || !strings.Contains(missing[0].Text, "Node primary led from") {
				w.t.Fatalf("got %q and the gaps %+v, want %q in its place, and the gap of the lost disk", got, missing, want)
			}
			rest = rest[i+1:]
		}
		for _, node := range []string{"secondary", "witness"} {
			if other, _ := w.journalLabels(node); !slices.Equal(other, got) {
				w.t.Errorf("%s has %q, and primary %q", node, other, got)
			}
		}

		w.runs("journal "+muteID, 0, "web01 and web02", "held: mute")
		w.runs("journal --csv --destination dba", 0, ",page,new,,dba,,'=<b>Disk</b>,sql07.contoso.com,", ",acknowledge,,,,alice,'=<b>Disk</b>,")
		w.runs("journal --destination default", 0, "Only programs read destination default")
		w.textHas(w.get("witness", "/api/v1/journal?format=csv"), ",page,new,,dba,")
		w.textHas(w.get("witness", "/journal?q=sql07"), "=&lt;b&gt;Disk&lt;/b&gt; on sql07")
		w.textHas(w.get("witness", "/history"), "Most pages for dba", "=&lt;b&gt;Disk")

		var listed v1.Journal
		if err := json.Unmarshal([]byte(w.runs("journal --json", 0)), &listed); err != nil || len(listed.Entries) != len(got) {
			w.t.Errorf("got %d entries and %v, want %d", len(listed.Entries), err, len(got))
		}
		var report v1.Report
		if err := json.Unmarshal([]byte(w.runs("journal --report --month this --json", 0)), &report); err != nil {
			w.t.Fatal(err)
		}
		total := report.Total
		if total.Pages != 1 || total.SavedByMutes != 0 || (total.Acknowledged.MedianSeconds+30)/60 != 4 { // the muted alert still waits
			w.t.Errorf("got %+v", total)
		}
		if total.UndeliveredSeconds < 100 || total.UndeliveredSeconds > 200 {
			w.t.Errorf("got %d seconds without delivery, want about two minutes", total.UndeliveredSeconds)
		}
	})
}

func TestTheReportCountsTheTimeInWhichNoNodeRan(t *testing.T) {
	inWorld(t, site{}, func(w *world) {
		w.pass(2 * time.Minute)
		w.stop("primary")
		w.pass(3 * time.Hour)
		w.start("primary")
		w.pass(time.Minute)
		report, err := w.operator("primary").Report(w.t.Context(), v1.JournalQuery{})
		if lasted := time.Duration(report.Total.UndeliveredSeconds) * time.Second; err != nil || (lasted-3*time.Hour).Abs() > time.Minute {
			w.t.Errorf("got %v without delivery and %v, want 3 hours", lasted, err)
		}
	})
}

func TestTheJournalNamesAWindowAndATimeWithoutAJournal(t *testing.T) {
	inWorld(t, site{settings: `"MuteWindows": [{"Host": "web*", "Days": "Sat", "Hours": "00:05-00:10", "TimeZone": "UTC"}],`}, func(w *world) {
		w.pass(time.Minute)
		w.orderedMute("primary", v1.MuteSelection{Host: "sql07"})
		w.stop("primary")
		if err := os.RemoveAll(filepath.Join(w.records, "primary", "journal", "actions")); err != nil {
			w.t.Fatal(err)
		}
		w.start("primary")
		w.pass(15 * time.Minute)
		got, missing := w.journalLabels("primary")
		text := strings.Join(got, "; ")
		w.textHas(text, "mute: set somebody", "mute: began; mute: expired")
		if len(missing) != 1 || !strings.Contains(missing[0].Text, "kept no journal") {
			w.t.Errorf("got the gaps %+v, want the first term", missing)
		}
	})
}

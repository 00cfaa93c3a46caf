package record

import (
	"archive/zip"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
)

var keepRecord = flag.String("keep-record", "", "write testdata/frozen/`VERSION`.zip, once for each release")

// The record of each release is read field by field: a compressed block, an uncompressed block of a storm, and a tail.
// The files in testdata/frozen are never written again.
func TestRecordsOfEveryReleaseOpenWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // its clock always starts at the same time, so the entries never expire
		start := time.Now()
		synctest.Sleep(time.Hour)
		if *keepRecord != "" {
			freezeRecord(t, filepath.Join("testdata", "frozen", *keepRecord+".zip"), withSummariesAndCauses(withObjectsAndReminders(frozenEntries(start))))
		}
		paths, err := filepath.Glob(filepath.Join("testdata", "frozen", "*.zip"))
		if err != nil || len(paths) == 0 {
			t.Fatalf("there is no record of any release: %v", err)
		}
		for _, path := range paths {
			archive, err := zip.OpenReader(path)
			if err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			if err := errors.Join(os.CopyFS(dir, archive), archive.Close()); err != nil {
				t.Fatal(err)
			}
			want := frozenEntries(start)
			switch name := filepath.Base(path); {
			case name == "v0.5.0.zip", strings.HasPrefix(name, "v0-"):
			case name == "v0.6.0.zip", name == "v0.7.0.zip":
				want = withObjectsAndReminders(want)
			default:
				want = withSummariesAndCauses(withObjectsAndReminders(want))
			}
			r := Open(config(dir))
			if found := r.Search(t.Context(), Query{Words: []string{"sql01."}}).Alerts; len(found) != 1 {
				t.Errorf("%s: a search by host finds %d alerts, want 1", path, len(found))
			}
			got := everything(r)
			if len(got) != len(want) {
				t.Fatalf("%s: got %d entries, want %d", path, len(got), len(want))
			}
			for i := range want {
				if !reflect.DeepEqual(got[i], want[i]) {
					t.Fatalf("%s, entry %d:\n got %#v\nwant %#v", path, i, got[i], want[i])
				}
			}
		}
	})
}

// frozenEntries are what the frozen records hold, so they must not change.
func frozenEntries(start time.Time) []Entry {
	fates := []alert.Outcome{
		alert.OutcomeDelivered, alert.OutcomeFiltered, alert.OutcomeRepeat, alert.OutcomeEcho, alert.OutcomeRejected, alert.OutcomeParked, alert.OutcomeClosed,
		alert.OutcomeCloseRejected, alert.OutcomeOverCapacity, alert.OutcomeDestinationDown, alert.OutcomeSCOMDown,
		alert.OutcomeNoLeader, alert.OutcomeReconciled, alert.OutcomeSendRequested,
	}
	all := make([]Entry, 3*len(fates))
	for i := range all {
		e, at := &all[i], alert.MillisOf(start.Add(time.Duration(i+1)*time.Minute))
		e.ID, e.Outcome, e.State = alert.ID{0xf0, 15: byte(i)}, fates[i%len(fates)], uint8(255-i)
		e.At, e.LastModified, e.ReadAt, e.RaisedAt = at, at-1500, at-20, at-6000
		e.Host, e.Name, e.ChangedBy = fmt.Sprintf("SQL%02d.contoso.com", i), "Größe", `CONTOSO\ann`
		e.Severity, e.Priority, e.InMaintenance, e.Vanished, e.InFirstRead = alert.Severity(i%4), alert.Priority(i%3-1), i%2 == 0, i%3 == 0, i%5 == 0
		e.Delay, e.Lateness = time.Duration(i)*time.Second, 700*time.Millisecond
		e.RepeatCount, e.EventSeverity, e.Status, e.Tries, e.SettingsVersion = int64(i), i%7, 400+i, i%4, uint64(1+i)
		e.Endpoint, e.Pipeline, e.Detail, e.FilterReason = "lam1", "alerts/default", "no", `"priority != \"Low\"" priority="Low"`
	}
	return all
}

// withObjectsAndReminders adds the fields that the records have from 0.6.0 on. It must not change either.
func withObjectsAndReminders(entries []Entry) []Entry {
	for i := range entries {
		entries[i].Object = []string{"", "C:", "Verkäufe"}[i%3]
		entries[i].Reminder = entries[i].Outcome == alert.OutcomeDelivered && i > 0
	}
	return entries
}

// withSummariesAndCauses adds the outcomes and fields that the samples have from 0.8.0 on. It must not change either.
func withSummariesAndCauses(entries []Entry) []Entry {
	summary := alert.SummaryNumber(300).ID()
	for outcome := alert.OutcomeUnchanged; outcome <= alert.OutcomeSummarised; outcome++ {
		e := entries[len(entries)-1]
		e.ID[15]++
		e.At += 60_000
		e.Outcome, e.Detail = outcome, summary.String()
		entries = append(entries, e)
	}
	entries[0].ID = summary
	for i := range entries {
		e := &entries[i]
		e.RepeatCause = alert.RepeatCause(i) % (alert.RepeatOverQuota + 1)
		e.IsMonitorAlert, e.NoWorkflow, e.Written, e.WriteUnneeded, e.FieldsOnly = i&1 != 0, i&2 != 0, i&4 != 0, i&8 != 0, i&16 != 0
	}
	return entries
}

func freezeRecord(t *testing.T, path string, entries []Entry) {
	dir, third := t.TempDir(), len(entries)/3
	r := Open(config(dir))
	note := func(entries []Entry) {
		for _, e := range entries {
			r.Append(e)
		}
		r.save()
	}
	note(entries[:third])
	if left := r.local.writeBulk(entries[third:2*third], 0); len(left) > 0 { // which first makes a block of the tail
		t.Fatalf("%d entries were not written", len(left))
	}
	note(entries[2*third:])
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	archive := zip.NewWriter(file)
	if err := errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
}

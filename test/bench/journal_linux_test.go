package bench

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/test/rig"
)

// BenchmarkJournal reports the processor time of reading a year of 200 pages a day, in milliseconds
// of the node plus the command.
func BenchmarkJournal(b *testing.B) {
	for range b.N {
		site := newEmptyTeamSite(b, usualDestinations)
		site.journalAYear()
		startProfiled(site.node)
		rig.Await(b, "a leader", time.Minute, site.node.IsLeader)
		site.awaitIdle()

		night := time.Now().AddDate(0, 0, -100).Format(time.DateOnly) + "T22:00"
		for name, command := range map[string]string{
			"night": "journal --from " + night + " --to 07:00", "search": "journal srv0123", "export": "journal --from 365d --csv",
			"report of a month": "journal --report --month last", "report of a year": "journal --report --from 365d",
		} {
			site.measure(name, func() { site.run(strings.Fields(command)...) })
		}
		for name, path := range map[string]string{"/journal": "/journal?from=" + night + "&to=07:00", "/history": "/history?from=365d"} {
			site.measure(name, func() {
				if code, _, err := site.node.GetWithin(path, time.Minute); code != http.StatusOK {
					b.Fatalf("GET %s: HTTP %d, %v", path, code, err)
				}
			})
		}
		b.ReportMetric(site.recordMB(), "record-MB")
		b.ReportMetric(0, "ns/op")
		site.Close()
	}
}

// journalAYear gives each page a chat message, an acknowledgement and two ends, and each day three mutes.
func (s *teamSite) journalAYear() {
	year := journal.Open(record.Config{Dir: filepath.Join(s.node.Dir, "data", "record"), Node: s.node.ID, Log: hclog.NewNullLogger()})
	ctx, stop := context.WithCancel(s.b.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for _, shelf := range year.Shelves() {
		writers.Go(func() { shelf.Run(ctx) })
	}

	const pagesPerDay = 200
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 365 * pagesPerDay {
		at := time.Now().AddDate(0, 0, -365).Add(time.Duration(i) * (24 * time.Hour / pagesPerDay))
		e := journal.Entry{
			At:   alert.MillisOf(at),
			Name: fmt.Sprintf("Service %d is not running", random.IntN(400)),
			Host: fmt.Sprintf("srv%04d.contoso.com", random.IntN(4000)),
		}
		for k := range e.Alert {
			e.Alert[k] = byte(random.Uint32())
		}
		add := func(kind v1.JournalKind, why alert.Purpose, destination string, state uint8) {
			e.At = e.At.Add(time.Duration(random.IntN(60_000)) * time.Millisecond)
			e.From, e.Kind, e.Why, e.Destination, e.State = e.At, kind, string(why), destination, state
			year.Add(e)
		}
		team := teamName(random.IntN(5))
		add(v1.KindPage, alert.PurposeNew, team, alert.StateNew)
		add(v1.KindMessage, alert.PurposeNew, "chat", alert.StateNew)
		add(v1.KindAcknowledge, "", "", alert.StateAcknowledged)
		add(v1.KindSeen, "", team, alert.StateAcknowledged)
		add(v1.KindPage, alert.PurposeEnd, team, alert.StateClosed)
		add(v1.KindMessage, alert.PurposeEnd, "chat", alert.StateClosed)

		if i%(pagesPerDay/3) == 0 {
			year.Add(journal.MuteEntry(v1.Mute{ID: fmt.Sprint(i), From: at, Until: at.Add(time.Hour)}, v1.WhySet, "alice", at))
			for _, shelf := range year.Shelves() {
				if err := shelf.Flush(ctx); err != nil {
					s.b.Fatal(err)
				}
			}
		}
	}
}

// recordMB returns the size of the node's record, with its journal.
func (s *teamSite) recordMB() (megabytes float64) {
	err := filepath.Walk(filepath.Join(s.node.Dir, "data", "record"), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			megabytes += float64(info.Size()) / 1e6
		}
		return err
	})
	if err != nil {
		s.b.Fatal(err)
	}
	return megabytes
}

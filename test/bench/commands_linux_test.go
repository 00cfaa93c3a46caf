package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// The usual size of a site with several teams.
const (
	usualOpen         = 2000
	usualClosed       = 7000 // in one week
	usualHosts        = 400
	usualMutes        = 50
	usualDestinations = 3
)

// BenchmarkCommandsAndPages reports the processor time of each command and page, in milliseconds of
// the node plus the command. It measures a site of the usual size, and one with ten times the
// alerts, hosts, mutes and destinations.
func BenchmarkCommandsAndPages(b *testing.B) {
	for _, scale := range []int{1, 10} {
		b.Run(fmt.Sprint("times=", scale), func(b *testing.B) {
			for range b.N {
				site := newTeamSite(b, scale)
				site.measureIdle()
				site.measurePages()
				site.measureCommands()
				site.measureChanges()
				b.ReportMetric(peakMB(b, site.node), "peak-MB")
				b.ReportMetric(site.recordMB(), "record-MB")
				b.ReportMetric(0, "ns/op")
				site.Close()
			}
		})
	}
}

// teamSite is one node that has read a week of alerts. Moogsoft gets all of them, and each other
// destination has a Filter for the hosts of one team.
type teamSite struct {
	*rig.Testbed
	b            *testing.B
	node         *rig.Process
	teams        int
	alertID      string // of an open alert
	muteIDs      []string
	settingsFile string // a copy of the settings, for changes
}

// pollingOff keeps a new site from reading SCOM until its mutes are set.
const pollingOff = `"IsActiveAlertPolling": false,`

func newTeamSite(b *testing.B, scale int) *teamSite {
	site := newEmptyTeamSite(b, usualDestinations*scale)
	site.raiseWeek(usualClosed*scale, usualHosts*scale, scomtest.Closed)
	site.recordClosedAlerts()
	site.alertID = site.raiseWeek(usualOpen*scale, usualHosts*scale, 0)[0]

	startProfiled(site.node)
	rig.Await(b, "a leader", time.Minute, site.node.IsLeader)
	site.setMutes(usualMutes * scale)
	site.startPolling()
	if err := awaitIDs([]*publishertest.Receiver{site.Receiver}, usualOpen*scale/2); err != nil {
		b.Fatal(err)
	}
	site.awaitIdle()

	// The end of a mute brings the first reconcile forward, which would otherwise disturb a measurement.
	site.run("mute", "remove", site.muteIDs[0], "--yes")
	site.awaitIdle()
	return site
}

// newEmptyTeamSite returns a site whose node has not started, and does not poll until startPolling.
func newEmptyTeamSite(b *testing.B, destinations int) *teamSite {
	site := &teamSite{b: b, teams: destinations - 1}
	site.Testbed = rig.NewTestbed(b, rig.TestbedOptions{
		NodeSettings:    rig.DefaultTiming,
		SCOM:            scomtest.Options{NoVersionLog: true, DuplicateEvery: -1},
		Receiver:        publishertest.Options{Lightweight: true},
		ClusterSettings: pollingOff + `"InitialLookback": 0, "Destinations": [` + site.teamDestinations() + "],",
	})
	site.node = site.Procs[0]
	site.settingsFile = site.Path("settings.json")
	return site
}

// teamDestinations returns the settings of a webhook for each team.
func (s *teamSite) teamDestinations() string {
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
	}))
	s.b.Cleanup(receiver.Close)

	const format = `{"Name": %[1]q, "Type": "webhook", "Url": "%[2]s/%[1]s",
		"Filter": "host endsWith '.%[1]s.contoso.com' and severity != 'Information'"}`
	var entries []string
	for team := range s.teams {
		entries = append(entries, fmt.Sprintf(format, teamName(team), receiver.URL))
	}
	return strings.Join(entries, ", ")
}

func teamName(number int) string { return fmt.Sprintf("team%02d", number) }

// raiseWeek adds alerts in the given resolution state, spread over the hosts and over the last
// week. It returns their IDs.
func (s *teamSite) raiseWeek(count, hosts, state int) []string {
	const period = 167 * time.Hour
	start := time.Now().Add(-period - 10*time.Minute) // polls read the last minutes repeatedly
	alerts := make([]scomtest.Alert, count)
	for i := range alerts {
		host := fmt.Sprintf("srv%04d.%s.contoso.com", i%hosts, teamName(i%hosts%s.teams))
		changed := start.Add(period / time.Duration(count) * time.Duration(i))
		alerts[i] = scomtest.Alert{
			Name:              fmt.Sprintf("Service %d is not running", i%97),
			Description:       "The service has stopped on " + host + ", and was not restarted.",
			Severity:          scomtest.Warning + i%2,
			Priority:          1,
			ResolutionState:   state,
			IsMonitorAlert:    i%3 != 0,
			PrincipalName:     host,
			ObjectDisplayName: host,
			LastModified:      changed,
			TimeAdded:         changed.Add(-time.Minute),
		}
	}
	return s.Group.RaiseAll(alerts)
}

// recordClosedAlerts writes the record that the node would have of SCOM's alerts so far, each raised
// and closed. Delivering them in minutes would take long, and leave the uncompressed blocks of a storm.
func (s *teamSite) recordClosedAlerts() {
	week := record.Open(record.Config{
		Dir:       filepath.Join(s.node.Dir, "data", "record"),
		Node:      s.node.ID,
		Retention: 14 * 24 * time.Hour,
		MaxBytes:  1 << 30,
		Cache:     record.NewCache(),
		Log:       hclog.NewNullLogger(),
	})
	ctx, stop := context.WithCancel(s.b.Context())
	var writer sync.WaitGroup
	writer.Go(func() { week.Run(ctx) })

	alerts := s.Group.Snapshot()
	slices.SortFunc(alerts, func(a, b scomtest.Alert) int { return a.LastModified.Compare(b.LastModified) })
	for batch := range slices.Chunk(alerts, 1024/(s.teams+1)) { // half a block
		for i := range batch {
			s.recordChange(week, &batch[i], batch[i].TimeAdded, alert.StateNew)
			s.recordChange(week, &batch[i], batch[i].LastModified, alert.StateClosed)
		}
		if err := week.Flush(ctx); err != nil {
			s.b.Fatal(err)
		}
	}
	stop()
	writer.Wait()
}

// recordChange appends an entry for each destination.
func (s *teamSite) recordChange(week *record.Record, a *scomtest.Alert, at time.Time, state uint8) {
	id, err := alert.ParseID(a.ID)
	if err != nil {
		s.b.Fatal(err)
	}
	delivered := record.Entry{Pipeline: "alerts/default", SettingsVersion: 1}
	delivered.Version = alert.Version{ID: id, LastModified: alert.MillisOf(at), State: state}
	delivered.Facts = alert.Facts{Name: a.Name, Host: a.PrincipalName}
	delivered.Outcome = alert.OutcomeDelivered
	delivered.At = delivered.LastModified
	week.Append(delivered)

	for number := range s.teams {
		team := teamName(number)
		entry := delivered
		entry.Pipeline = "alerts/" + team
		if !strings.Contains(entry.Host, team) {
			entry.Outcome = alert.OutcomeFiltered
			entry.FilterReason = `"host endsWith \".` + team + `.contoso.com\"" host="` + entry.Host + `"`
		}
		week.Append(entry)
	}
}

// setMutes mutes every eighth host. A third of the mutes have a wildcard.
func (s *teamSite) setMutes(count int) {
	api := client.New(s.node.URL, "")
	for i := range count {
		order := v1.MuteOrder{Seconds: 3600}
		order.Host = fmt.Sprintf("srv%04d", 8*i)
		if i%3 == 0 {
			order.Host = fmt.Sprintf("*%04d.*", 8*i)
		}
		rig.Await(s.b, "the mute of "+order.Host, time.Minute, func() bool { // a new leader has no settings yet
			added, err := api.Mute(s.b.Context(), order)
			if err == nil {
				s.muteIDs = append(s.muteIDs, added.ID)
			}
			return err == nil
		})
	}
}

func (s *teamSite) startPolling() {
	s.WriteFile(s.settingsFile, string(s.ReadFile(filepath.Join(s.node.Dir, settings.ClusterFileName))))
	s.EditFile(s.settingsFile, pollingOff, "")
	if _, err := client.New(s.node.URL, "").ApplySettings(s.b.Context(), s.ReadFile(s.settingsFile), 1, 0); err != nil {
		s.b.Fatal(err)
	}
}

func (s *teamSite) measureIdle() {
	const period = 20 * time.Second
	before := cpuOf(s.b, s.node)
	<-time.After(period)
	s.b.ReportMetric(100*(cpuOf(s.b, s.node)-before).Seconds()/period.Seconds(), "idle-%core")
}

// measurePages requests each page once, because a second request could be served from a cache.
func (s *teamSite) measurePages() {
	paths := []string{
		"/", "/alerts", "/alerts?text=srv0123", "/alerts?what=muted", "/alerts?what=held", "/alerts?q=srv0123",
		"/alerts/" + s.alertID, "/destinations", "/mutes", "/history", "/system", "/settings", "/metrics",
	}
	for _, path := range paths {
		s.measure(strings.Replace(path, s.alertID, "ID", 1), func() {
			if code, _, err := s.node.GetWithin(path, time.Minute); code != http.StatusOK {
				s.b.Fatalf("GET %s: HTTP %d, %v", path, code, err)
			}
		})
	}
}

func (s *teamSite) measureCommands() {
	commands := []string{
		"status", "trace srv0123", "trace " + s.alertID, "mute list", "destination list", "cursors", "parked list",
		"config show", "check", "doctor", "simulate --noise",
	}
	for _, command := range commands {
		s.measure(strings.Replace(command, s.alertID, "ID", 1), func() { s.run(strings.Fields(command)...) })
	}
}

// measureChanges measures previews and changes. A change includes the work that it causes.
func (s *teamSite) measureChanges() {
	changed := s.settingsFile
	s.EditFile(changed, `"InitialLookback"`, `"GlobalFilter": "name != 'Service 7 is not running' or severity == 'Error'", "InitialLookback"`)
	s.measure("config diff", func() { s.run("config", "diff", changed) })
	s.measure("simulate", func() { s.run("simulate", changed) })

	changes := []struct {
		name string
		args []string
	}{
		{name: "mute", args: []string{"mute", "--host", "srv0001", "--for", "1h", "--yes"}},
		{name: "mute remove", args: []string{"mute", "remove", s.muteIDs[1], "--yes"}},
		{name: "config apply", args: []string{"config", "apply", changed, "--yes"}},
	}
	for _, change := range changes {
		s.measure(change.name, func() {
			s.run(change.args...)
			s.awaitIdle()
		})
	}
}

// measure reports the processor time that the node and any commands use during the action.
func (s *teamSite) measure(name string, action func()) {
	used := func() time.Duration {
		commands := ticksOf(s.b, "self", 4) - ticksOf(s.b, "self", 2)
		return cpuOf(s.b, s.node) + commands
	}
	before := used()
	action()
	s.b.ReportMetric(float64((used() - before).Milliseconds()), strings.ReplaceAll(name, " ", "_")+"-ms")
}

// run runs a command on the node's machine.
func (s *teamSite) run(args ...string) {
	s.RunCommand(append(args, "--node", filepath.Join(s.node.Dir, "node.json"))...)
}

// awaitIdle waits until the node has used less than a tenth of a core for three seconds.
func (s *teamSite) awaitIdle() {
	const period = 3 * time.Second
	rig.Await(s.b, "an idle node", 5*time.Minute, func() bool {
		before := cpuOf(s.b, s.node)
		<-time.After(period)
		return cpuOf(s.b, s.node)-before < period/10
	})
}

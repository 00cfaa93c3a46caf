package processes

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// lived is an alert that was raised some time ago, and closed by its owner after life. With 0 it is still open.
func lived(a scomtest.Alert, ago, life time.Duration) scomtest.Alert {
	a.TimeAdded = time.Now().Add(-ago).Truncate(time.Second)
	a.TimeRaised, a.LastModified = a.TimeAdded, a.TimeAdded.Add(life)
	if life > 0 {
		a.ResolutionState, a.TimeResolved, a.Owner = scomtest.Closed, a.LastModified, "tom"
	}
	return a
}

// printed decodes what a command prints with --json.
func printed[T any](s *oldSite, line string) (result T) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(s.run(line+" --json", 0)), &result); err != nil {
		s.t.Fatal(err)
	}
	return result
}

func TestEachSuggestionOfTheNoiseReportRemovesWhatItSays(t *testing.T) {
	rig.ParallelLong(t)
	// This Filter has an or, a variable and a comment, and fails for every warning, which is therefore sent.
	const filter = `"Filter": "let s = severity; s == \"Error\" and owner == '' or s == 'Warning' and int(name) > 0 // ours"`
	s := newOldSite(t, rig.TestbedOptions{
		SCOM:            scomtest.Options{DuplicateEvery: 1},
		ClusterSettings: `"Destinations": [{"Name": "default", ` + filter + `}],`,
	}, nil)
	long := strings.Repeat("長", 3000)
	names := []string{
		`it's "full"`, `C:\temp\new\`, "two\r\nlines\tand a tab", "Größe\u00a0🔥 <&>", "\x1b[2J\u202e\u009b\U000e0001", "", long + "a", long + "b", long[:255],
		strings.Repeat("\x01", 5000),
	}
	hosts := []string{"SQL07.contoso.com", "sql07.contoso.com", "MÜNCHEN.contoso.com"}
	for i, name := range names {
		for j := range 9 + i {
			a := scomtest.Alert{Name: name, ObjectDisplayName: name, PrincipalName: hosts[i%3], Severity: j % 3}
			s.Group.Raise(lived(a, 2*time.Hour, time.Duration(j*j)*15*time.Second))
		}
		s.Group.Raise(scomtest.Alert{Name: name, ObjectDisplayName: "another", PrincipalName: hosts[i%3], Severity: scomtest.Error})
	}
	out := s.run("simulate --noise", 0)
	if v1.Harmless(out) != out {
		t.Error("an alert's text controls the terminal")
	}
	template := regexp.MustCompile(`"Filter": .*`).FindString(out)
	lines := regexp.MustCompile(`(?m)^ +(\d+) +(\d+)  ("HoldSeconds": \d+|.*)`).FindAllStringSubmatch(out, -1)
	if want := 9 + 2 + 9 + 3; len(lines) != want {
		t.Fatalf("got %d suggestions, want %d", len(lines), want)
	}
	own, pasted := filepath.Join(s.Procs[0].Dir, "SCOMConnectorConfig.json"), s.Path("pasted.json")
	sent := func(keys string) int { // by the ordinary simulate, which shares no counting with the report
		s.WriteFile(pasted, strings.Replace(string(s.ReadFile(own)), filter, keys, 1))
		// The exit code is 3 if a suggestion takes Critical alerts from Moogsoft.
		code, text := rig.RunProgram(t, nil, "simulate", pasted, "--json", "--node", filepath.Join(s.Procs[0].Dir, "node.json"))
		var result v1.Simulation
		if err := json.Unmarshal([]byte(text), &result); err != nil || code != 0 && code != 3 {
			t.Fatalf("simulate %s: exit code %d, %v\n%s", keys, code, err, text)
		}
		d := result.Destinations[0]
		return d.SentThen - d.Spared
	}
	onlyErrors := strings.NewReplacer("int(name) > 0", "false").Replace
	all, allErrors := sent(filter), sent(onlyErrors(filter))
	for _, line := range lines {
		keys := strings.Replace(template, "CLAUSE", line[3], 1)
		if strings.HasPrefix(line[3], `"HoldSeconds"`) {
			keys = filter + ", " + line[3]
		}
		if got, want := fmt.Sprint(all-sent(keys), allErrors-sent(onlyErrors(keys))), line[1]+" "+line[2]; got != want {
			t.Errorf("%s removes %s alerts and errors, want %s", keys, got, want)
		}
	}

	// The GlobalFilter removes as many, although the Filter fails for these alerts.
	globalTemplate := regexp.MustCompile(`"GlobalFilter": .*`).FindString(out)
	s.EditFile(own, `"Destinations"`, strings.Replace(globalTemplate, "CLAUSE", lines[0][3], 1)+`, "Destinations"`)
	s.Procs[0].Start()
	rig.Await(t, "the LAM has the predicted alerts", time.Minute, func() bool {
		return fmt.Sprint(all-s.arrived()) == lines[0][1]
	})
}

// arrived counts SCOM's alerts that the LAM has.
func (s *oldSite) arrived() (n int) {
	for _, a := range s.Group.Snapshot() {
		if _, has := s.Receiver.Latest(a.ID); has {
			n++
		}
	}
	return n
}

func TestTheNoiseReportCountsWhatEachDestinationSelects(t *testing.T) {
	rig.Parallel(t)
	const member, day = "11111111-0000-0000-0000-000000000001", 24 * time.Hour
	s := newOldSite(t, rig.TestbedOptions{SCOM: scomtest.Options{DuplicateEvery: 1, Groups: map[string][]string{"SQL": {member}, "EMEA": {member}}}}, nil)
	s.run("simulate --noise", 0, "Read 0 alerts", "not for --filter")
	sql := scomtest.Alert{Name: "log full", PrincipalName: "sql07.contoso.com", ObjectID: member, Severity: scomtest.Error}
	web := scomtest.Alert{Name: "slow", PrincipalName: "web01.contoso.com", Severity: scomtest.Warning}
	s.Group.RaiseAll([]scomtest.Alert{
		lived(sql, 8*day, 3*day), lived(sql, 6*day, 30*time.Second), lived(sql, 3*day, 4*time.Minute), lived(sql, time.Hour, 0),
		lived(web, 2*day, 10*time.Minute), lived(web, 6*time.Hour, 0),
	})
	own, file := filepath.Join(s.Procs[0].Dir, "SCOMConnectorConfig.json"), s.Path("new.json")
	with := func(keys string) string {
		s.WriteFile(file, strings.Replace(string(s.ReadFile(own)), `"ConnectorName"`,
			`"Destinations": [{"Name": "team", "Type": "webhook", "Url": "`+s.oldURL+`", `+keys+`}], "ConnectorName"`, 1))
		return "simulate --noise " + file
	}
	check := s.unchanged()
	for keys, want := range map[string]preview.Tally{
		`"Groups": ["SQL", "EMEA"]`:              {Alerts: 3, Errors: 3},
		`"Computers": ["web*"]`:                  {Alerts: 2},
		`"HoldSeconds": 120`:                     {Alerts: 4, Errors: 2},
		`"Filter": "not closed and owner == ''"`: {Alerts: 5, Errors: 3},
	} {
		if got := printed[preview.NoiseReport](s, with(keys)); got.Read != 5 || got.Destinations[0].Sent.Alerts != 5 || got.Destinations[1].Sent != want {
			t.Errorf("%s: got %+v, want %+v of 5", keys, got, want)
		}
	}
	s.run(with(`"HoldSeconds": 120`), 0, "already removes 1 more", "2 2 name != 'log full'", "0 0 (held already) 20.0%", `1 1 "HoldSeconds": 300 40.0%`)
	s.run(with(`"Groups": ["Nobody"]`), 1, "Nobody")
	s.run("simulate --noise --days 1", 0, "Read 2 alerts")
	for _, flags := range []string{"--noise --days 0", "--noise --days 8", "--days 1", "--noise --list", "--noise --url " + s.Procs[0].URL} {
		s.run("simulate "+flags, 2)
	}
	check()

	want := printed[preview.NoiseReport](s, "simulate --noise").Destinations
	s.Procs[0].Start()
	rig.Await(t, "the node delivers", time.Minute, func() bool { return s.arrived() > 0 })
	if got := printed[preview.NoiseReport](s, "simulate --noise").Destinations; !reflect.DeepEqual(got, want) {
		t.Errorf("beside a running node: got %+v, want %+v", got, want)
	}
	s.Group.Raise(scomtest.Alert{Name: "broken", Broken: scomtest.BadDate})
	s.run("simulate --noise", 0, "Read 5 alerts", "1 alert that cannot be decoded")
}

func TestTheNoiseReportLooksUpWhatAFilterNeeds(t *testing.T) {
	rig.Parallel(t)
	const filter = `"Filter": "managementPack == 'Contoso.SQL'"`
	s := newOldSite(t, rig.TestbedOptions{SCOM: scomtest.Options{DuplicateEvery: 1}, ClusterSettings: filter + ","}, nil)
	for _, pack := range []string{"Contoso.SQL", "Contoso.Web"} {
		rule := scomtest.Rule{Name: pack + ".Stopped", DisplayName: "Stopped", Pack: pack, Target: "Service"}
		s.Group.SetRule(rule)
		for i := range time.Duration(3) {
			s.Group.Raise(lived(rule.Alert(scomtest.Alert{Name: "stopped", Severity: scomtest.Error}), i*30*time.Hour, i*time.Minute))
		}
	}
	if out := s.run("simulate --noise", 0, "Read 6 alerts", "3 3 name != 'stopped'"); strings.Contains(out, "NOT EXACT") {
		t.Error("exact counts are called inexact")
	}
	s.Console.SetFaults(scomtest.Faults{Path: scomtest.LookUpsPath, Status: 500})
	s.run("simulate --noise", 0, "6 alerts would be sent", "NOT EXACT")

	before := s.Console.Counters().LookUps
	s.EditFile(filepath.Join(s.Procs[0].Dir, "SCOMConnectorConfig.json"), filter, `"Mapping": {"description": "knowledge"}`)
	if s.run("simulate --noise", 0); s.Console.Counters().LookUps != before {
		t.Error("a Mapping has cost look-ups")
	}
}

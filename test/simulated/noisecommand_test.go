package simulated

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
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

func TestEachSuggestionOfTheNoiseReportRemovesWhatItSays(t *testing.T) {
	testmain.SkipUnlessReal(t)
	// This Filter has an or, a variable and a comment, and fails for every warning, which is therefore sent.
	const filter = `"Filter": "let s = severity; s == \"Error\" and owner == '' or s == 'Warning' and int(name) > 0 // ours"`
	s := site{scom: scomtest.Options{DuplicateEvery: 1}, settings: `"Destinations": [{"Name": "default", ` + filter + `}],`}
	atTerminal(t, s, func(w *world) {
		long := strings.Repeat("長", 3000)
		names := []string{
			`it's "full"`, `C:\temp\new\`, "two\r\nlines\tand a tab", "Größe\u00a0🔥 <&>", "\x1b[2J\u202e\u009b\U000e0001", "", long + "a", long + "b", long[:255],
			strings.Repeat("\x01", 5000),
		}
		hosts := []string{"SQL07.contoso.com", "sql07.contoso.com", "MÜNCHEN.contoso.com"}
		for i, name := range names {
			for j := range 9 + i {
				a := scomtest.Alert{Name: name, ObjectDisplayName: name, PrincipalName: hosts[i%3], Severity: j % 3}
				w.group.Raise(lived(a, 2*time.Hour, time.Duration(j*j)*15*time.Second))
			}
			w.group.Raise(scomtest.Alert{Name: name, ObjectDisplayName: "another", PrincipalName: hosts[i%3], Severity: scomtest.Error})
		}
		out := w.runs("simulate --noise", 0)
		if v1.Harmless(out) != out {
			w.t.Error("an alert's text controls the terminal")
		}
		template := regexp.MustCompile(`"Filter": .*`).FindString(out)
		lines := regexp.MustCompile(`(?m)^ +(\d+) +(\d+)  ("HoldSeconds": \d+|.*)`).FindAllStringSubmatch(out, -1)
		if want := 9 + 2 + 9 + 3; len(lines) != want {
			w.t.Fatalf("got %d suggestions, want %d", len(lines), want)
		}
		sent := func(keys string) int { // by the ordinary simulate, which shares no counting with the report
			out, _, _ := w.typed("", "simulate", w.writeFile("pasted.json", w.clusterText(), filter, keys), "--json")
			d := decoded[v1.Simulation](w, out).Destinations[0]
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
				w.t.Errorf("%s removes %s alerts and errors, want %s", keys, got, want)
			}
		}

		// The GlobalFilter removes as many, although the Filter fails for these alerts.
		global := strings.Replace(regexp.MustCompile(`"GlobalFilter": .*`).FindString(out), "CLAUSE", lines[0][3], 1)
		w.writeFile(settings.ClusterFileName, w.clusterText(), `"Destinations"`, global+`, "Destinations"`)
		w.startNodes()
		w.pass(5 * time.Second)
		if got := fmt.Sprint(all - w.lams[0].IDCount()); got != lines[0][1] {
			w.t.Errorf("the GlobalFilter removes %s alerts, want %s", got, lines[0][1])
		}
	})
}

func TestTheNoiseReportCountsWhatEachDestinationSelects(t *testing.T) {
	const member, day = "11111111-0000-0000-0000-000000000001", 24 * time.Hour
	atTerminal(t, site{scom: scomtest.Options{DuplicateEvery: 1, Groups: map[string][]string{"SQL": {member}, "EMEA": {member}}}}, func(w *world) {
		w.runs("simulate --noise", 0, "Read 0 alerts", "not for --filter")
		sql := scomtest.Alert{Name: "log full", PrincipalName: "sql07.contoso.com", ObjectID: member, Severity: scomtest.Error}
		web := scomtest.Alert{Name: "slow", PrincipalName: "web01.contoso.com", Severity: scomtest.Warning}
		w.group.RaiseAll([]scomtest.Alert{
			lived(sql, 8*day, 3*day), lived(sql, 6*day, 30*time.Second), lived(sql, 3*day, 4*time.Minute), lived(sql, time.Hour, 0),
			lived(web, 2*day, 10*time.Minute), lived(web, 6*time.Hour, 0),
		})
		report := func(line string) preview.NoiseReport {
			return decoded[preview.NoiseReport](w, w.runs(line+" --json", 0))
		}
		with := func(keys string) string {
			return "simulate --noise " + w.writeFile("../new.json", w.clusterText(), `"ConnectorName"`,
				`"Destinations": [{"Name": "team", "Type": "webhook", "Url": "http://127.0.4.1", `+keys+`}], "ConnectorName"`)
		}
		before := w.footprint()
		for keys, want := range map[string]preview.Tally{
			`"Groups": ["SQL", "EMEA"]`:              {Alerts: 3, Errors: 3},
			`"Computers": ["web*"]`:                  {Alerts: 2},
			`"HoldSeconds": 120`:                     {Alerts: 4, Errors: 2},
			`"Filter": "not closed and owner == ''"`: {Alerts: 5, Errors: 3},
		} {
			if got := report(with(keys)); got.Read != 5 || got.Destinations[0].Sent.Alerts != 5 || got.Destinations[1].Sent != want {
				w.t.Errorf("%s: got %+v, want %+v of 5", keys, got, want)
			}
		}
		w.runs(with(`"HoldSeconds": 120`), 0, "already removes 1 more", "2 2 name != 'log full'", "0 0 (held already) 20.0%", `1 1 "HoldSeconds": 300 40.0%`)
		w.runs(with(`"Groups": ["Nobody"]`), 1, "Nobody")
		w.runs("simulate --noise --days 1", 0, "Read 2 alerts")
		for _, flags := range []string{"--noise --days 0", "--noise --days 8", "--days 1", "--noise --list", "--noise --url http://127.0.0.1:8085"} {
			w.runs("simulate "+flags, 2)
		}
		w.expectFootprint(before)

		want := report("simulate --noise").Destinations
		w.startNodes()
		if got := report("simulate --noise").Destinations; !reflect.DeepEqual(got, want) {
			w.t.Errorf("beside a running node: got %+v, want %+v", got, want)
		}
		w.group.Raise(scomtest.Alert{Name: "broken", Broken: scomtest.BadDate})
		w.runs("simulate --noise", 0, "Read 5 alerts", "1 alert that cannot be decoded")
	})
}

func TestTheNoiseReportLooksUpWhatAFilterNeeds(t *testing.T) {
	const filter = `"Filter": "managementPack == 'Contoso.SQL'"`
	atTerminal(t, site{scom: scomtest.Options{DuplicateEvery: 1}, settings: filter + ","}, func(w *world) {
		for _, pack := range []string{"Contoso.SQL", "Contoso.Web"} {
			rule := scomtest.Rule{Name: pack + ".Stopped", DisplayName: "Stopped", Pack: pack, Target: "Service"}
			w.group.SetRule(rule)
			for i := range time.Duration(3) {
				w.group.Raise(lived(rule.Alert(scomtest.Alert{Name: "stopped", Severity: scomtest.Error}), i*30*time.Hour, i*time.Minute))
			}
		}
		w.runs("simulate --noise", 0, "Read 6 alerts", "3 3 name != 'stopped'", "!NOT EXACT")
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.LookUpsPath, Status: 500})
		w.runs("simulate --noise", 0, "6 alerts would be sent", "NOT EXACT")

		before := w.consoles[0].Counters().LookUps
		w.writeFile(settings.ClusterFileName, w.clusterText(), filter, `"Mapping": {"description": "knowledge"}`)
		w.runs("simulate --noise", 0)
		if w.consoles[0].Counters().LookUps != before {
			w.t.Error("a Mapping has cost look-ups")
		}
	})
}

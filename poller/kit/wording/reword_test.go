package wording_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
	"scomconnector/test/testmain"
)

var overlayDir = flag.String("reword", "", "write a reworded table into this folder, and overlay.json for go test -overlay")

var (
	tableField = regexp.MustCompile(`(?m)^([a-z]+: )(.*)$`)
	textPart   = regexp.MustCompile("{[^}]*}|`[^`]*`|[^{`]+") // an action of the template, a command, or words
	quoted     = regexp.MustCompile(`"[^"]*"`)
)

// reworded is the table with each text changed.
func reworded(change func(text string) string) string {
	return tableField.ReplaceAllStringFunc(wording.Source(), func(line string) string {
		parts := tableField.FindStringSubmatch(line)
		return parts[1] + change(parts[2])
	})
}

// scramble replaces every letter by ROT13 and keeps the facts and the commands, which some tests run.
func scramble(text string) string {
	rot13 := func(s string) string {
		return strings.Map(func(r rune) rune {
			if lower := r | 0x20; lower >= 'a' && lower <= 'z' {
				return r - lower + 'a' + (lower-'a'+13)%26
			}
			return r
		}, s)
	}
	return textPart.ReplaceAllStringFunc(text, func(part string) string {
		switch part[0] {
		case '{':
			return quoted.ReplaceAllStringFunc(part, rot13)
		case '`':
			return part
		}
		return rot13(part)
	})
}

func writeOverlay(t *testing.T, dir string) {
	original, err := filepath.Abs("table.txt")
	if err != nil {
		t.Fatal(err)
	}
	table := filepath.Join(dir, "table.txt")
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{original: table}})
	err = errors.Join(err, os.WriteFile(table, []byte(reworded(scramble)), 0o600), os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600))
	if err != nil {
		t.Fatal(err)
	}
}

// step is a state of a node, with the verdict and the number of log lines that ten minutes of it yield.
type step struct {
	name  string
	set   func(in *health.Snapshot, began time.Time)
	level v1.Level
	cause alert.Cause
	lines int
}

func lamDown(pipeline int, cause alert.Cause, status int) func(*health.Snapshot, time.Time) {
	return func(in *health.Snapshot, began time.Time) {
		p := &in.Pipelines[pipeline]
		p.Faults.Post = ledger.Fault{Since: began, Lasted: time.Second, Cause: cause, HTTPStatus: status, Server: cmp.Or(p.Receiver, "lam1")}
		p.Faults.Post.Summary = fmt.Sprintf("%s fails for %v", p.Faults.Post.Server, time.Since(began)) // changes each second
	}
}

func scomDown(cause alert.Cause, pipelines ...int) func(*health.Snapshot, time.Time) {
	return func(in *health.Snapshot, began time.Time) {
		for _, i := range pipelines {
			p := &in.Pipelines[i]
			p.ConsolesDown = true
			p.Faults.Poll = ledger.Fault{Since: began, Lasted: time.Second, Cause: cause, Server: "scom1", Summary: "scom1 fails"}
		}
	}
}

func well(*health.Snapshot, time.Time) {}

// The first pipeline delivers to a LAM, the second to a webhook.
var steps = []step{
	{"well", well, v1.OK, alert.CauseDelivering, 1},
	{"the LAM answers 503", lamDown(0, alert.CauseEndpointServerError, 503), v1.Stopped, alert.CauseDestinationDown, 1},
	{"the LAM answers 502", lamDown(0, alert.CauseEndpointServerError, 502), v1.Stopped, alert.CauseDestinationDown, 1},
	{"the LAM answers 401", lamDown(0, alert.CauseEndpointAccess, 401), v1.Stopped, alert.CauseDestinationDown, 1},
	{"the LAM is back", well, v1.OK, alert.CauseDelivering, 1},
	{"the webhook is down", lamDown(1, alert.CauseEndpointPortClosed.ForNonLAM(), 0), v1.Degraded, alert.CauseDestinationDown, 1},
	{"the webhook is back", well, v1.OK, alert.CauseDelivering, 1},
	{"SCOM cannot select the webhook's groups", scomDown(alert.CauseGroupsUnsupported, 1), v1.Degraded, alert.CauseSCOMDown, 1},
	{"SCOM fails for the webhook", scomDown(alert.CauseServerError, 1), v1.Stopped, alert.CauseSCOMDown, 1},
	{"SCOM fails for both", scomDown(alert.CauseServerError, 0, 1), v1.Stopped, alert.CauseSCOMDown, 0},
	{"SCOM refuses the log-on", scomDown(alert.CauseLogonRejected, 0, 1), v1.Stopped, alert.CauseSCOMDown, 1},
	{"SCOM is back", well, v1.OK, alert.CauseDelivering, 1},
	{"the disk fills", func(in *health.Snapshot, began time.Time) {
		in.FreeBytes = 500<<20 - int64(time.Since(began).Seconds())<<19
	}, v1.Degraded, alert.CauseDiskLow, 1},
	{"an alarm whose figures change", func(in *health.Snapshot, began time.Time) {
		in.View.RaiseAlarm(cluster.AlarmDiskSpace, fmt.Sprint("b has lacked space for ", time.Since(began)))
	}, v1.Degraded, alert.CauseClusterAlarm, 2},
	{"another alarm", func(in *health.Snapshot, _ time.Time) {
		in.View.RaiseAlarm(cluster.AlarmClone, "b runs twice")
	}, v1.Degraded, alert.CauseClusterAlarm, 1},
	{"no leader", func(in *health.Snapshot, _ time.Time) {
		in.View.Leader, in.View.Leading, in.Pipelines = "", false, nil
	}, v1.Stopped, alert.CauseNoLeader, 2},
	{"this node leads again", well, v1.OK, alert.CauseDelivering, 2},
}

// healthy returns a source of snapshots of a leader without a fault.
func healthy(t *testing.T) func() health.Snapshot {
	cfg, faults := settings.ParseCluster("", []byte(`{
		"ScomServers": [{"ScomAddressHost": "scom1", "Url": "http://scom1:80/OperationsManager", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
		"MoogServers": [{"MoogUrl": "http://lam:80/events"}], "Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://hook:80/"}]}`),
		settings.Options{})
	token := state.Token{Epoch: state.Epoch{Number: 1, Node: "a"}, Term: 1}
	start, err := state.Encode(state.Command{Token: token, Op: state.TermStart{Node: "a", ClusterID: "c", At: time.Now()}})
	st := state.New()
	if _, _, applied := st.Apply(1, 1, start); errors.Join(faults.Err(), err, applied) != nil {
		t.Fatal(faults, err, applied)
	}
	return func() health.Snapshot {
		in := health.Snapshot{Node: &settings.Node{NodeID: "a"}, Settings: cfg, FreeBytes: -1}
		in.View = cluster.View{NodeID: "a", Leader: "a", Leading: true, State: st}
		for _, p := range []pipeline.Status{{Name: "alerts/default"}, {Name: "alerts/hook", Receiver: "hook"}} {
			p.LastPoll, p.LastSent = time.Now(), time.Now()
			in.Pipelines = append(in.Pipelines, health.Pipeline{Status: p})
		}
		return in
	}
}

// walk leads a node through the steps, checks each, and returns the headlines and the log.
func walk(t *testing.T) (transcript string) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		snapshot, monitor := healthy(t), health.New(time.Now())
		log := health.NewFindingLogger(hclog.New(&hclog.LoggerOptions{Output: &out, DisableTime: true}))
		for _, s := range steps {
			out.Reset()
			var verdict v1.Verdict
			for began := time.Now(); time.Since(began) < 10*time.Minute; synctest.Sleep(time.Second) { // simulated time
				in := snapshot()
				s.set(&in, began)
				verdict = monitor.Status(in).Verdict
				log.Observe(time.Now(), monitor.Assessment())
			}
			found, lines := monitor.Assessment(), strings.Count(out.String(), "\n")
			if verdict.Level != s.level || found.Key.Cause != s.cause || lines != s.lines {
				t.Errorf("%s: got %s, %q and %d lines, want %s, %q and %d:\n%s", s.name, verdict.Level, found.Key.Cause, lines, s.level, s.cause, s.lines, &out)
			}
			transcript += fmt.Sprintf("# %s\n%s\n%s\n", s.name, found.Headline, &out)
		}
	})
	return transcript
}

func TestRewordingChangesNoLevelAndNoLogCount(t *testing.T) {
	testmain.SkipUnlessReal(t)
	if *overlayDir != "" {
		writeOverlay(t, *overlayDir)
	}
	transcripts := []string{walk(t)}
	for name, change := range map[string]func(string) string{
		"scrambled":          scramble,
		"all alike":          func(string) string { return "x" },
		"with varying facts": func(string) string { return "{.Time} {.Count} {.Detail} 404" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Cleanup(wording.ReplaceTable(reworded(change)))
			got := walk(t)
			if slices.Contains(transcripts, got) {
				t.Errorf("the texts have not changed:\n%s", got)
			}
			transcripts = append(transcripts, got)
		})
	}
}

// The golden file shows how the table's texts are put together.
func TestGoldenLog(t *testing.T) {
	defer func(zone *time.Location) { time.Local = zone }(time.Local)
	time.Local = time.UTC
	checkGolden(t, "testdata/log.golden", walk(t))
}

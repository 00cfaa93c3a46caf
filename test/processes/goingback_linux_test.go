package test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/compat"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
)

// A cluster of a release is upgraded, and uses all that the release does not know. upgrade-check --to names each obstacle, its cures
// remove them, and then the release runs on every node and loses nothing.
func TestTheCuresOpenTheWayBackToEachRelease(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		release, shape string
		causes         []compat.Cause
	}{
		{firstRelease, "witness", []compat.Cause{compat.CauseLog, compat.CauseNodeFile, compat.CauseSettings, compat.CauseState}},
		{firstRelease, "etcd", []compat.Cause{compat.CauseNodeFile, compat.CauseSettings, compat.CauseState}},
		{lastRelease, "pair", []compat.Cause{compat.CauseLog, compat.CauseSettings}},
		{lastRelease, "etcd", []compat.Cause{compat.CauseSettings}},
	} {
		t.Run(c.release+"/"+c.shape, func(t *testing.T) {
			long(t)
			older := releasedProgram(t, c.release)
			newer, err := binary()
			if err != nil {
				t.Fatal(err)
			}
			o := plantOptions{nodes: map[string]int{"pair": 2, "witness": 3}[c.shape], more: haste}
			if c.shape == "etcd" {
				o = etcdPair(etcdrig.Installed.Start(t, 1), 5)
			}
			o.more += `"SendOwnChanges": true,`
			p := newPlant(t, o)
			for _, pr := range p.procs {
				if c.shape == "etcd" { // TestARollingUpgradeOfEachReleaseIsNotNoticed upgrades the other shapes
					pr.runs = older
				}
			}
			p.works()
			closes := p.closesWait(5)
			if c.shape == "etcd" {
				p.roll(newer)
			}
			leader, last := p.assembled(), p.procs[len(p.procs)-1]
			nodeFile := filepath.Join(last.dir, "node.json")
			plain := string(p.read(nodeFile))
			p.put(nodeFile, strings.Replace(plain, "{", `{"RecordDays": 3,`, 1))
			p.useNewFeatures(leader)

			seen := map[compat.Cause]bool{}
			await(t, "upgrade-check allows going back", time.Minute, func() bool {
				code, found := p.obstacles(leader, c.release)
				if code == 0 && len(found) > 0 {
					t.Errorf("exit code 0 despite %v", found)
				}
				if found[compat.CauseSettings] {
					p.must("config", "rollback", "1", "--yes", "--url", leader.url)
				}
				if found[compat.CauseNodeFile] {
					p.put(nodeFile, plain)
				}
				if found[compat.CauseLog] || found[compat.CauseState] {
					p.must("compact", "--url", last.url)
				}
				maps.Copy(seen, found)
				return code == 0
			})
			if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, c.causes) {
				t.Errorf("the obstacles were %v, want %v", got, c.causes)
			}
			p.rollBy(older, newer, "--to", c.release)
			p.flowsBy(p.assembled())
			p.closesDone(closes)
			p.settled(math.MaxInt) // a rewind repeats
		})
	}
}

// useNewFeatures leaves new keys in the settings, a rewind in the log, and an order in the state that cannot be carried out.
func (p *plant) useNewFeatures(leader *process) {
	p.t.Helper()
	hook, ln := publishertest.New(publishertest.Options{}), listen(p.t)
	hook.Serve(ln)
	p.t.Cleanup(hook.Close)
	p.applyWith(leader, fmt.Sprintf(`"SdkLanguage": "DEU", "Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://%s/events/scom",
		"Body": "wrapped", "Filter": "name != 'held'", "SendOwnChanges": true}],`, ln.Addr()))
	c := client.New(leader.url, "")
	await(p.t, "the new destination has a position", time.Minute, func() bool {
		all, _ := c.Cursors(p.t.Context(), time.Time{})
		return len(all) == 2 && !slices.ContainsFunc(all, func(c v1.Cursor) bool { return c.Cursor.IsZero() })
	})
	if code, answer := leader.order("/api/v1/cursors/rewind", v1.RewindOrder{Pipeline: "alerts/default", To: time.Now()}); code != http.StatusOK {
		p.t.Fatalf("rewind: %d %s", code, answer)
	}
	hook.Set(publishertest.Faults{Down: true})
	ctx, hangUp := context.WithCancel(p.t.Context())
	defer hangUp()
	go c.Send(ctx, v1.SendOrder{Alert: p.group.Raise(alertOf("held")), Destination: "hook"}) // which waits for the delivery
	await(p.t, "the order waits", time.Minute, func() bool {
		stored, _ := c.Compatibility(ctx, "")
		return stored.Orders == 1
	})
}

// obstacles are the causes for which upgrade-check refuses to go to a version.
func (p *plant) obstacles(asked *process, to string) (code int, causes map[compat.Cause]bool) {
	p.t.Helper()
	code, out := scomconnector(p.t, nil, "upgrade-check", "--to", to, "--json", "--url", asked.url)
	var u struct{ Compatibility compat.Verdict }
	if err := json.Unmarshal([]byte(out), &u); err != nil || !u.Compatibility.Checked {
		p.t.Fatalf("upgrade-check: %v\n%s", err, out)
	}
	causes = map[compat.Cause]bool{}
	for _, o := range u.Compatibility.Obstacles {
		causes[o.Cause] = true
	}
	return code, causes
}

func (p *plant) must(args ...string) string {
	p.t.Helper()
	code, out := scomconnector(p.t, nil, args...)
	if code != 0 {
		p.t.Fatalf("%v: exit code %d\n%s", args, code, out)
	}
	return out
}

// The refusal is not just caution: the release ends on such a log. After compact it starts on the same folder.
func TestAReleaseStopsAtTheLogThatUpgradeCheckRefuses(t *testing.T) {
	forEachRelease(t, func(t *testing.T, older string) {
		p := newPlant(t, plantOptions{more: haste})
		node := p.works()
		await(t, "the cursor is put back", time.Minute, func() bool {
			code, _ := node.order("/api/v1/cursors/rewind", v1.RewindOrder{To: time.Now()})
			return code == http.StatusOK
		})
		if code, found := p.obstacles(node, commitOf(older)); code != 1 || !found[compat.CauseLog] {
			t.Errorf("exit code %d, obstacles %v: want the log", code, found)
		}
		p.replace(node.id, older)
		if code, log := node.exit(time.Minute); code == 0 {
			t.Fatalf("the release has ended without an error:\n%s", log)
		}
		node.runs = ""
		node.start()
		p.flowsBy(p.newLeader(nil))
		p.must("compact", "--url", node.url)
		p.must("upgrade-check", "--to", commitOf(older), "--url", node.url)
		p.replace(node.id, older)
		p.flowsBy(p.newLeader(nil))
		p.settled(math.MaxInt)
	})
}

// The last release keeps no term on the newest etcd.
func TestTheEtcdsVersionCanPreventGoingBack(t *testing.T) {
	onEachEtcd(t, func(t *testing.T, v etcdrig.Version) {
		p := newPlant(t, etcdPair(v.Start(t, 1), 5))
		leader := p.works()
		await(t, "the etcd's version is known", time.Minute, func() bool {
			s, err := leader.status()
			return err == nil && s.Etcd.Endpoints[0].Version != ""
		})
		if _, found := p.obstacles(leader, lastRelease); found[compat.CauseEtcd] != strings.HasSuffix(t.Name(), "newest") {
			t.Errorf("the obstacles are %v", found)
		}
	})
}

// A Filter that the first release has accepted, and that check refuses in new settings, blocks nothing while it is unchanged: also with
// a member that refuses it, and while the node is stopped.
func TestAnUnchangedValueIsOnlyWarnedOf(t *testing.T) {
	t.Parallel()
	const filter = `"Filter": "severity in ['Error', 'Warning', 'Fatal']",`
	for _, shape := range []string{"pair", "etcd"} {
		t.Run(shape, func(t *testing.T) {
			long(t)
			o := plantOptions{nodes: 2}
			if shape == "etcd" {
				o = etcdPair(etcdrig.Installed.Start(t, 1), 5)
			}
			o.more += filter
			p := newPlant(t, o)
			node := p.procs[0]
			p.procs[1].runs = releasedProgram(t, lastRelease)
			check := []string{"check", "--node", filepath.Join(node.dir, "node.json")}
			refused := func(args ...string) {
				t.Helper()
				if code, out := scomconnector(t, nil, args...); code != 1 || !strings.Contains(out, "Filter") {
					t.Errorf("%v: exit code %d, want a refusal of the Filter\n%s", args, code, out)
				}
			}
			warned := func(args ...string) {
				t.Helper()
				out := p.must(args...)
				if !slices.ContainsFunc(strings.Split(out, "\n"), func(l string) bool { return strings.HasPrefix(l, "warning:") && strings.Contains(l, "Fatal") }) {
					t.Errorf("%v does not warn of the Filter:\n%s", args, out)
				}
			}
			edited := func(with string) string {
				file := p.fileWith(node, "")
				p.put(file, strings.Replace(string(p.read(file)), filter, with, 1))
				return file
			}
			refused(check...) // nothing is stored yet
			p.works()
			warned(check...)
			warned("upgrade-check", "--url", node.url)
			warned("config", "apply", p.fileWith(node, `"OverlapSeconds": 90,`), "--yes", "--url", node.url)
			// So that check has to read a snapshot, too. The older member cannot compact.
			if code, out := scomconnector(t, nil, "compact", "--url", node.url); code != 1 || !strings.Contains(out, p.procs[1].id) {
				t.Errorf("compact: exit code %d, want 1\n%s", code, out)
			}
			p.must("config", "apply", edited(""), "--yes", "--url", node.url)
			warned("config", "rollback", "--yes", "--url", node.url)

			wrong := edited(`"Filter": "severity in ['Error', 'Fatal']",`)
			refused("config", "apply", wrong, "--yes", "--force", "--url", node.url)
			if _, err := client.New(node.url, "").ApplySettings(t.Context(), p.read(wrong), 4, 0); err == nil || !strings.Contains(err.Error(), "Fatal") {
				t.Errorf("the node answers a new wrong value with %v", err)
			}
			if err := node.stop(); err != nil {
				t.Error(err)
			}
			warned(check...)
			refused(append(check, "--config", wrong)...)
		})
	}
}

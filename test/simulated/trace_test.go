package simulated

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/memdisk"
	"scomconnector/test/testmain"
)

var (
	readTime = regexp.MustCompile(`\d\d:\d\d(:\d\d)?`)
	seconds  = regexp.MustCompile(`(less than )?\d+ s after`)
)

// timeless replaces clock times, which depend on polls, and the alert's id.
func timeless(text, id string) string {
	text = strings.ReplaceAll(seconds.ReplaceAllString(text, "N s after"), "min N s after", "min after")
	return readTime.ReplaceAllString(strings.ReplaceAll(text, id, "ID"), "TT")
}

// trace asks a node what became of alerts, as somebody does whose clock shows UTC.
func (w *world) trace(node, text string) v1.Trace {
	w.t.Helper()
	t, err := w.operator(node).Trace(context.Background(), v1.TraceQuery{Text: text, Zone: "UTC"})
	if err != nil {
		w.t.Fatalf("trace %s on %s: %v", text, node, err)
	}
	return t
}

// traced waits until the answer about a single alert has this word, and returns all that it says, without times.
func (w *world) traced(text, id, word string) string {
	w.t.Helper()
	var got v1.Trace
	w.await(fmt.Sprintf("%s is %q", text, word), 20*time.Minute, func() bool {
		got = w.trace("primary", text)
		return len(got.Alerts) == 1 && got.Alerts[0].Word == word
	})
	a := got.Alerts[0]
	out := strings.TrimSpace(a.Answer + " " + a.Why)
	if a.Do != "" {
		out += " Do: " + a.Do
	}
	return timeless(out, id)
}

func disk(host string) scomtest.Alert {
	return scomtest.Alert{Name: "Logical Disk Free Space is low", Severity: scomtest.Error, Priority: 1, PrincipalName: host, Category: "AvailabilityHealth"}
}

// The night on which somebody asks is the night on which the leader was lost: the others know what it did.
func TestAnotherNodeAnswersForALostLeader(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		id := w.group.Raise(disk("sql07.contoso.com"))
		w.awaitDelivered(time.Minute)
		w.pass(3 * time.Second)
		lost := w.leader()
		w.crash(lost)
		for _, node := range w.members {
			if node == lost {
				continue
			}
			w.await(node+" answers for "+lost, time.Minute, func() bool {
				found, err := w.operator(node).Trace(context.Background(), v1.TraceQuery{Text: id, Zone: "UTC"})
				return err == nil && len(found.Alerts) == 1 && found.Alerts[0].Word == "Delivered" &&
					strings.Contains(found.Alerts[0].Why, "It went to LAM lam1 (default)") &&
					strings.Contains(found.Searched, "Missing: the record of "+lost+" after ")
			})
		}
	})
}

// Every answer to "why was nobody woken?" comes from a running site and has its exact words.
func TestWhyWasNobodyWoken_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, c := range map[string]struct {
		settings string
		bring    func(w *world) (ask, id string)
		word     string
		want     string
	}{
		"1 held back by the Filter": {
			`"Filter": "priority != 'Low' && severity == 'Error'",`, func(w *world) (string, string) {
				a := disk("sql07.contoso.com")
				a.Priority = 0
				return "SQL07 disk", w.group.Raise(a)
			}, "Filtered out",
			"Not sent to Moogsoft: it was excluded by the Filter. " +
				"It did not match the Filter: `priority != \"Low\"` was false, since its priority was Low. " +
				"Do: to send such alerts, change the Filter; `scomconnector simulate new.json` previews the effect. To send this one now: `scomconnector send ID`",
		},
		"1 held back in maintenance": {
			`"Filter": "!inMaintenance",`, func(w *world) (string, string) {
				a := disk("sql07.contoso.com")
				a.InMaintenance = true
				return "sql07", w.group.Raise(a)
			}, "Filtered out",
			"Not sent to Moogsoft: it was excluded by the Filter. " +
				"It did not match the Filter: `not inMaintenance` was false, since SCOM had it in maintenance mode. Do: stop " +
				"maintenance mode in SCOM; the alert is then sent within two minutes. To send it now: `scomconnector send ID`",
		},
		"2 the account sees no such alert": {
			"", func(w *world) (string, string) {
				w.pass(3 * time.Minute) // the first reconcile
				return "sql99", "no id"
			}, "No match",
			"Every word must be part of the alert's host, name, object or ID. Do: use fewer words, or search for the alert's ID from the SCOM console, " +
				"which also queries SCOM",
		},
		"3 SCOM showed it late": {
			`"OverlapSeconds": 3600,`, func(w *world) (string, string) {
				return "sql07", w.group.RaiseLate(disk("sql07.contoso.com"), 15*time.Minute+30*time.Second) // far from where the text rounds
			}, "Delivered late",
			"Moogsoft accepted it at TT, 15 min after it was raised. It first appeared in a poll at TT, at least 15 min after its time in SCOM. " +
				"Do: compare the clocks of the management servers and of SCOM's database, and check the database's load.",
		},
		"4 the LAM was away": {
			quick, func(w *world) (string, string) {
				w.lams[0].SetFaults(publishertest.Faults{Status: 502})
				w.raise(1)
				w.pass(30 * time.Second)
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(10 * time.Minute)
				if got := timeless(w.trace("primary", "sql07").Now, id); !strings.Contains(got, "has been down since TT: LAM lam1 ") {
					w.t.Errorf("while it is away: %s", got)
				}
				w.lams[0].SetFaults(publishertest.Faults{})
				return "sql07", id
			}, "Delivered late",
			"Moogsoft accepted it at TT, 10 min after it was raised. Moogsoft was down from TT to TT. " +
				"Recorded at the time: LAM lam1 is unavailable (HTTP 502 " +
				"Bad Gateway).",
		},
		"5 parked": {
			quick, func(w *world) (string, string) {
				w.lams[0].SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{{If: func(b []byte) bool {
					return strings.Contains(string(b), "sql07")
				}, Status: 400, Body: "Invalid severity"}}})
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.traced("sql07", id, "Retrying")
				w.await("it is parked", 10*time.Minute, func() bool {
					w.raise(1)
					w.pass(5 * time.Second)
					return w.status("primary").Parked.Count == 1
				})
				return "sql07", id
			}, "Parked",
			"Not delivered to Moogsoft: it was rejected. " +
				"It was parked at TT: the request to LAM lam1 failed with HTTP 400 Bad Request, \"Invalid severity\". Do: check the " +
				"destination, and Mapping in the settings; then run `scomconnector parked retry alerts/default/KEY`",
		},
		"6 sent and accepted": {
			`"ManagementGroup": "CONTOSO-MG",`, func(w *world) (string, string) { return "sql07", w.group.Raise(disk("sql07.contoso.com")) }, "Delivered",
			"Moogsoft accepted it at TT, N s after it was raised. It went to LAM lam1 (default), as severity 4, Major. Do: if nobody was " +
				"notified, search Moogsoft for the signature `CONTOSO-MG::ID`",
		},
		"7 an echo of our own close": {
			`"SeverityMap": {"Closed": 1},`, func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.awaitDelivered(time.Minute)
				if p := w.ask("primary", id, ""); p.code != 200 {
					w.t.Fatalf("the close request: %+v", p)
				}
				return "sql07", id
			}, "Nothing new",
			"Moogsoft accepted it at TT, N s after it was raised. Its change of TT was the connector's own write to SCOM, and was not sent " +
				"to this destination. Last request: 127.0.0.20 asked at TT to close it; SCOM confirmed it at TT.",
		},
		"8 only the repeat count": {
			`"SendRepeatCounts": false,`, func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.awaitDelivered(time.Minute)
				w.pass(10 * time.Minute)
				w.group.Repeat(id)
				w.pass(time.Minute)
				return "sql07", id
			}, "Delivered",
			"Moogsoft accepted it at TT, N s after it was raised. At TT only its repeat count changed, to 1. That is not sent while " +
				"`SendRepeatCounts` is off. Do: to send each repeat, set `SendRepeatCounts` to true.",
		},
		"9 never in SCOM": {
			"", func(w *world) (string, string) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				return "{5D0C6C2E-8D0F-4A27-9C36-6A86B2EC7A01}", "no id"
			}, "Not in SCOM",
			"SCOM returned no alert with this ID to CONTOSO\\svc-moogsoft, open or closed, when queried within the last minute. Do: copy the ID from " +
				"the SCOM console again. If the console shows the alert, check the scope of the account's role. By default SCOM deletes a closed alert " +
				"after 7 days.",
		},
		"10 before the record begins": {
			"", func(*world) (string, string) { return "sql07 1999-12-24T02:10", "no id" }, "Not recorded",
			"The record begins on 1 January, TT UTC. Earlier alerts cannot be searched.",
		},
		"closed by a person": {
			"", func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.awaitDelivered(time.Minute)
				w.group.SetState(id, scomtest.Closed, `CONTOSO\jdoe`)
				w.awaitDelivered(time.Minute)
				w.pass(2 * time.Second)
				return "sql07", id
			}, "Delivered",
			"Moogsoft accepted it at TT, N s after it was raised. It went to LAM lam1 (default), as severity 4, Major. It was closed in SCOM, " +
				"last modified by CONTOSO\\jdoe; Moogsoft accepted the close at TT. Do: if nobody was notified, search Moogsoft for the signature " +
				"`CONTOSO-MG::ID`",
		},
		"4 a backlog": {
			`"MaxBatchEvents": 1,` + quick, func(w *world) (string, string) {
				w.lams[0].SetFaults(publishertest.Faults{Delay: 15 * time.Second})
				w.raise(6)
				w.pass(5 * time.Second) // these are sent first
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(4 * time.Minute)
				return id, id
			}, "Delivered late",
			"Moogsoft accepted it at TT, 1 min after it was raised. It was read at TT, and waited 30 s in this destination's queue. " +
				"Do: compare the number of alerts at that time with `MaxRequestsPerMinute`, and check how fast the destination responds.",
		},
		"4 the only LAM is away": {
			quick, func(w *world) (string, string) {
				w.lams[0].SetFaults(publishertest.Faults{Status: 502})
				w.raise(1)
				w.pass(30 * time.Second)
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(time.Minute)
				return "sql07", id
			}, "Waiting",
			"Not delivered to Moogsoft yet: the destination is down. It was read from SCOM, and is in this destination's queue. " +
				"Moogsoft has been down since TT: LAM lam1 is unavailable (HTTP 502 Bad Gateway).",
		},
		"9 in SCOM, and not read yet": {
			quick, func(w *world) (string, string) {
				w.lams[0].SetFaults(publishertest.Faults{Status: 502})
				w.raise(1)
				w.pass(30 * time.Second)
				id := w.group.Raise(disk("sql07.contoso.com"))
				return id, id
			}, "Waiting",
			"Not delivered to Moogsoft yet: the destination is down. " +
				"This destination's cursor has not reached its change of TT. Moogsoft has been down since TT: LAM" +
				" lam1 is unavailable (HTTP 502 Bad Gateway).",
		},
		"9 from before the first start": {
			`"FirstStart": "now",`, func(w *world) (string, string) {
				w.stop("primary")
				w.disks["primary"] = memdisk.New()
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(10 * time.Minute)
				w.start("primary") // for the first time
				w.await("it leads", time.Minute, func() bool { return w.leader() == "primary" })
				w.raise(1)
				w.pass(time.Minute)
				return id, id
			}, "Skipped",
			"Not sent to Moogsoft: it was raised before the destination was added. It was last changed " +
				"before TT, and `FirstStart` selects only later changes. Do: to send it now: `scomconnector send ID`",
		},
		"in maintenance, and from before the first start": {
			`"FirstStart": "now", "Filter": "!inMaintenance",`, func(w *world) (string, string) {
				a := disk("sql07.contoso.com")
				a.LastModified, a.InMaintenance = time.Now().Add(-time.Hour), true
				id := w.group.Raise(a)
				w.pass(35 * time.Minute)
				return id, id
			}, "Filtered out",
			"Not sent to Moogsoft: it was excluded by the Filter. It did not match the Filter: `not inMaintenance` was false, since SCOM " +
				"had it in maintenance mode. It has not changed since the destination's first start, so `FirstStart` skips it, too. " +
				"Do: to send it now: `scomconnector send ID`",
		},
		"10 the cluster remembers more than the record": {
			"", func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.awaitDelivered(time.Minute)
				w.stop("primary")
				if err := os.RemoveAll(filepath.Join(w.records, "primary")); err != nil {
					w.t.Fatal(err)
				}
				w.start("primary")
				w.await("it leads again", time.Minute, func() bool { return w.leader() == "primary" })
				w.pass(time.Second) // it may lead at the instant of its start, when the new record covers no time yet
				return id, id
			}, "Not recorded",
			"Delivery to Moogsoft is unconfirmed: no acceptance is recorded. The record has no entry for it at this destination. The cluster state " +
				"shows its change of TT as handled: delivered, parked or skipped. " +
				"The record begins only at TT.",
		},
		"SCOM refuses to close it": {
			"", func(w *world) (string, string) {
				a := disk("sql07.contoso.com")
				a.IsMonitorAlert, a.Unhealthy = true, true
				id := w.group.Raise(a)
				w.awaitDelivered(time.Minute)
				if p := w.post("primary", "/event_post/?wait=10s", `{"detail": "Closed", "id": "`+id+`"}`); p.code != 409 {
					w.t.Fatalf("the close request: %+v", p)
				}
				return "sql07", id
			}, "Delivered",
			"Moogsoft accepted it at TT, N s after it was raised. It went to LAM lam1 (default), as severity 4, Major. Last request: 127.0.0.20 " +
				"asked at TT to close it; the request was parked: The current alert cannot be closed as the monitor that has generated this alert is " +
				"still unhealthy. Do: if nobody was notified, search Moogsoft for the signature `CONTOSO-MG::ID`",
		},
		"SCOM shows it no longer": {
			"", func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.group.Delete(id)
				w.pass(2 * time.Hour)
				return "sql07", id
			}, "Delivered",
			"Moogsoft accepted it at TT, N s after it was raised. It went to LAM lam1 (default), as severity 4, Major. It was no longer in SCOM; " +
				"Moogsoft accepted the close at TT. Do: if nobody was notified, search Moogsoft for the signature `CONTOSO-MG::ID`",
		},
		"SCOM was away": {
			quick, func(w *world) (string, string) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.consoles[0].SetFaults(scomtest.Faults{Status: 503})
				w.pass(time.Minute)
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(5 * time.Minute)
				w.consoles[0].Heal()
				return "sql07", id
			}, "Delivered late",
			"Moogsoft accepted it at TT, 5 min after it was raised. SCOM could not be polled from TT to TT. " +
				"Recorded at the time: SCOM console scom1 returns 503 Service Unavailable.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: c.settings}, func(w *world) {
				w.await("it works", time.Minute, func() bool { return w.status("primary").Verdict.Level == v1.OK })
				w.pass(time.Second) // an alert from the very moment of the start might be older than the record
				ask, id := c.bring(w)
				got := w.traced(ask, id, c.word)
				if all, err := w.operator("primary").Parked(context.Background()); err == nil && len(all) > 0 {
					got = strings.ReplaceAll(got, all[0].Key, "KEY")
				}
				if got != c.want {
					t.Errorf("\n got %s\nwant %s", got, c.want)
				}
			})
		})
	}
}

// An alert that one destination has and another has not, since that one is away, is told as one that waits.
func TestAnAlertWaitsForADestinationThatIsAway(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: quick + hook}, func(w *world) {
		before := w.group.Raise(disk("sql06.contoso.com"))
		l := w.openHook()
		w.awaitDelivered(time.Minute)
		w.await("the webhook has it", time.Minute, func() bool { return l.IDCount() == 1 })
		w.pass(5 * time.Minute)
		l.Close()
		id := w.group.Raise(disk("sql07.contoso.com"))
		w.group.SetState(before, scomtest.Closed, "System")
		w.awaitDelivered(time.Minute)
		w.pass(10 * time.Minute)
		for id, delivery := range map[string]string{id: v1.DeliveryNone, before: v1.DeliveryConfirmed} {
			w.checkLine("primary", id, "default", v1.DeliveryConfirmed)
			a := w.checkLine("primary", id, "hook", delivery, "is unreachable")
			if a.Fate != v1.TracedWaiting || a.LatestDelivery != v1.DeliveryNone || a.Name != "Logical Disk Free Space is low" {
				t.Errorf("got %+v", a)
			}
		}
		waiting, err := w.operator("primary").Trace(context.Background(), v1.TraceQuery{What: v1.TracedWaiting, Zone: "UTC"})
		if err != nil || len(waiting.Alerts) != 2 || waiting.Alerts[0].Pipeline != "alerts/hook" {
			t.Errorf("what waits: %+v, %v", waiting, err)
		}
		l = w.openHook()
		defer l.Close()
		w.await("nothing waits any more", 10*time.Minute, func() bool {
			got := w.trace("primary", "sql07")
			return len(got.Alerts) == 2 && got.Alerts[0].Word == "Delivered late"
		})
	})
}

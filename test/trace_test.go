package test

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
)

var (
	readTime = regexp.MustCompile(`\d\d:\d\d(:\d\d)?`)
	seconds  = regexp.MustCompile(`(less than )?\d+ s after`)
)

// timeless replaces clock times, which depend on polls, and the alert's id.
func timeless(text, id string) string {
	text = seconds.ReplaceAllString(text, "N s after")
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
				return err == nil && len(found.Alerts) == 1 && found.Alerts[0].Word == "Delivered" && strings.Contains(found.Alerts[0].Why, "LAM lam1 (default) accepted it") &&
					strings.Contains(found.Searched, "Missing: what "+lost+" did after ")
			})
		}
	})
}

// Every answer to "why was nobody woken?" comes from a running site and has its exact words.
func TestWhyWasNobodyWoken(t *testing.T) {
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
			}, "Held back",
			"Moogsoft was never told of it. The Filter held it back: `priority != \"Low\"` was false, since its priority was Low. " +
				"Do: if it should wake somebody, change the Filter; `scomconnector simulate new.json` says first what that does. To send this one now: `scomconnector send ID`",
		},
		"1 held back in maintenance": {
			`"Filter": "!inMaintenance",`, func(w *world) (string, string) {
				a := disk("sql07.contoso.com")
				a.InMaintenance = true
				return "sql07", w.group.Raise(a)
			}, "Held back",
			"Moogsoft was never told of it. The Filter held it back: `not inMaintenance` was false, since SCOM has it in maintenance mode. " +
				"Do: end the maintenance mode in SCOM: then it is sent within 30 minutes. Or now: `scomconnector send ID`",
		},
		"2 the account sees no such alert": {
			"", func(w *world) (string, string) {
				w.pass(3 * time.Minute) // the first reconcile
				return "sql99", "no id"
			}, "Never seen",
			"Moogsoft was not told, because SCOM did not tell us. The record is complete from 1 January, TT UTC, until now. " +
				"All open alerts that SCOM shows to CONTOSO\\svc-moogsoft were last read at TT: none has \"sql99\" in its host or name. " +
				"Do: open the alert in SCOM's own console. If you see it there, the account may not: add a group with that machine to its role in SCOM. If you do not, it has another name there.",
		},
		"3 SCOM showed it late": {
			`"OverlapSeconds": 3600,`, func(w *world) (string, string) {
				return "sql07", w.group.RaiseLate(disk("sql07.contoso.com"), 15*time.Minute)
			}, "Delivered late",
			"Moogsoft has had it since TT, 15 min after its time. SCOM did not show it before TT, though it was asked every 1 s. " +
				"Do: compare the clocks of the management servers and of SCOM's database; if they agree, the database is busy.",
		},
		"4 the LAM was away": {
			quick, func(w *world) (string, string) {
				w.lams[0].Set(publishertest.Faults{Status: 502})
				w.raise(1)
				w.pass(30 * time.Second)
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(10 * time.Minute)
				if got := timeless(w.trace("primary", "sql07").Now, id); got != "No LAM has taken anything since TT, and SCOM is not read until one does: what was raised since then is not in this record yet. "+
					"It is safe in SCOM. LAM lam1 is tried again at TT." {
					w.t.Errorf("while it is away: %s", got)
				}
				w.lams[0].Set(publishertest.Faults{})
				return "sql07", id
			}, "Delivered late",
			"Moogsoft has had it since TT, 10 min after it was raised. No LAM took anything from TT to TT: LAM lam1 could not serve (HTTP 502 Bad Gateway).",
		},
		"5 parked": {
			quick, func(w *world) (string, string) {
				w.lams[0].Set(publishertest.Faults{Rejects: []publishertest.Reject{{If: func(b []byte) bool { return strings.Contains(string(b), "sql07") }, Status: 400, Body: "Invalid severity"}}})
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.await("it is parked", 10*time.Minute, func() bool {
					w.raise(1)
					w.pass(5 * time.Second)
					return w.status("primary").Parked.Count == 1
				})
				return "sql07", id
			}, "Parked",
			"Moogsoft does not have it. LAM lam1 refuses it, and takes others: HTTP 400 Bad Request, \"Invalid severity\". Do: fix the LAM's mapping, or Mapping in the settings; then `scomconnector parked retry KEY`",
		},
		"6 sent and accepted": {
			`"ManagementGroup": "CONTOSO-MG",`, func(w *world) (string, string) { return "sql07", w.group.Raise(disk("sql07.contoso.com")) }, "Delivered",
			"Moogsoft has had it since TT, N s after it was raised. LAM lam1 (default) accepted it, as severity 4, Major. " +
				"Do: if nobody was woken, the reason is in Moogsoft. Look there for the signature `CONTOSO-MG::ID`",
		},
		"7 an echo of our own close": {
			"", func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.awaitDelivered(time.Minute)
				if p := w.ask("primary", id, ""); p.code != 200 {
					w.t.Fatalf("the close request: %+v", p)
				}
				return "sql07", id
			}, "Nothing new",
			"Moogsoft closed it: moogsoft asked for that at TT, and SCOM did it at TT. Moogsoft need not be told of its own close.",
		},
		"8 only the repeat count": {
			`"SendRepeatCounts": false,`, func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.awaitDelivered(time.Minute)
				w.pass(10 * time.Minute)
				w.group.Repeat(id)
				return "sql07", id
			}, "Nothing new",
			"Moogsoft has had it since TT. At TT only its repeat count changed, from 0 to 1. That is not sent while `SendRepeatCounts` is off. " +
				"Do: if each repeat should be told, set `SendRepeatCounts` to true.",
		},
		"9 never in SCOM": {
			"", func(w *world) (string, string) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				return "{5D0C6C2E-8D0F-4A27-9C36-6A86B2EC7A01}", "no id"
			}, "Not in SCOM",
			"SCOM has no alert with this id that CONTOSO\\svc-moogsoft may see: asked just now, neither open nor closed. " +
				"Do: copy the id from SCOM's console again. If the console shows the alert, the account's role does not reach it. A closed alert is deleted by SCOM after 7 days.",
		},
		"10 before the record begins": {
			"", func(*world) (string, string) { return "sql07 1999-12-24T02:10", "no id" }, "Not recorded",
			"This record begins on 1 January, TT UTC. What was before that cannot be looked up.",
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
			"Moogsoft has had it since TT, N s after it was raised. LAM lam1 (default) accepted it, as severity 4, Major. CONTOSO\\jdoe closed it in SCOM at TT; Moogsoft was told at TT. " +
				"Do: if nobody was woken, the reason is in Moogsoft. Look there for the signature `CONTOSO-MG::ID`",
		},
		"1 held back in maintenance, without a reconcile": {
			`"ReconcileMinutes": 0, "Filter": "!inMaintenance",`, func(w *world) (string, string) {
				a := disk("sql07.contoso.com")
				a.InMaintenance = true
				return "sql07", w.group.Raise(a)
			}, "Held back",
			"Moogsoft was never told of it. The Filter held it back: `not inMaintenance` was false, since SCOM has it in maintenance mode. " +
				"Do: end the maintenance mode in SCOM: then it is sent with its next change. Or now: `scomconnector send ID`",
		},
		"4 a backlog": {
			`"MaxBatchEvents": 1,` + quick, func(w *world) (string, string) {
				w.lams[0].Set(publishertest.Faults{Delay: 15 * time.Second})
				w.raise(6)
				w.pass(5 * time.Second) // these are sent first
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(4 * time.Minute)
				return id, id
			}, "Delivered late",
			"Moogsoft has had it since TT, N s after it was raised. A backlog was being worked off.",
		},
		"4 the only LAM is away": {
			quick, func(w *world) (string, string) {
				w.lams[0].Set(publishertest.Faults{Status: 502})
				w.raise(1)
				w.pass(30 * time.Second)
				w.group.Raise(disk("sql07.contoso.com"))
				w.pass(time.Minute)
				return "sql07", "no id"
			}, "Not known yet",
			"SCOM is not read at present: if it was raised since then, it waits there. Do: copy the alert's id from SCOM's console, and search for that: then SCOM is asked for it",
		},
		"9 in SCOM, and not read yet": {
			quick, func(w *world) (string, string) {
				w.lams[0].Set(publishertest.Faults{Status: 502})
				w.raise(1)
				w.pass(30 * time.Second)
				id := w.group.Raise(disk("sql07.contoso.com"))
				return id, id
			}, "Waiting",
			"SCOM shows it, and it was not read yet. NOT DELIVERING since TT UTC: LAM lam1 cannot serve now (HTTP 502 Bad Gateway). Do: look at the LAM and at what is in front of it",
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
			}, "Not sent",
			"It was last changed before this connector was first started, and only later changes are sent.",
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
				return id, id
			}, "Not recorded",
			"This record begins on 1 January, TT UTC. The cluster remembers that its change of TT was delivered; not when, nor to whom.",
		},
		"closed by SCOM": {
			"", func(w *world) (string, string) {
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.awaitDelivered(time.Minute)
				w.group.SetState(id, scomtest.Closed, "System")
				w.awaitDelivered(time.Minute)
				w.pass(2 * time.Second)
				return "sql07", id
			}, "Delivered",
			"Moogsoft has had it since TT, N s after it was raised. LAM lam1 (default) accepted it, as severity 4, Major. SCOM closed it at TT, by itself; Moogsoft was told at TT. " +
				"Do: if nobody was woken, the reason is in Moogsoft. Look there for the signature `CONTOSO-MG::ID`",
		},
		"SCOM refuses to close it": {
			"", func(w *world) (string, string) {
				a := disk("sql07.contoso.com")
				a.IsMonitorAlert, a.Unhealthy = true, true
				id := w.group.Raise(a)
				w.awaitDelivered(time.Minute)
				if p := w.post("primary", "/event_post/?wait=10s", `{"id": "`+id+`"}`); p.code != 409 {
					w.t.Fatalf("the close request: %+v", p)
				}
				return "sql07", id
			}, "Nothing new",
			"Moogsoft asked to close it at TT. SCOM refuses: The current alert cannot be closed as the monitor that has generated this alert is still unhealthy. It is open in SCOM.",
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
			"Moogsoft has had it since TT, N s after it was raised. LAM lam1 (default) accepted it, as severity 4, Major. SCOM shows it no longer; it was closed in Moogsoft at TT. " +
				"Do: if nobody was woken, the reason is in Moogsoft. Look there for the signature `CONTOSO-MG::ID`",
		},
		"SCOM was away": {
			quick, func(w *world) (string, string) {
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.consoles[0].Set(scomtest.Faults{Status: 503})
				w.pass(time.Minute)
				id := w.group.Raise(disk("sql07.contoso.com"))
				w.pass(5 * time.Minute)
				w.consoles[0].Heal()
				return "sql07", id
			}, "Delivered late",
			"Moogsoft has had it since TT, 5 min after it was raised. SCOM could not be read from TT to TT: SCOM console scom1 answered 503 Service Unavailable.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: c.settings}, func(w *world) {
				w.await("it works", time.Minute, func() bool { return w.status("primary").Verdict.Level == v1.OK })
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
	inWorld(t, site{settings: quick + hook}, func(w *world) {
		before := w.group.Raise(disk("sql06.contoso.com"))
		l := w.openHook()
		w.awaitDelivered(time.Minute)
		w.await("the webhook has it", time.Minute, func() bool { return l.IDs() == 1 })
		w.pass(5 * time.Minute)
		l.Close()
		id := w.group.Raise(disk("sql07.contoso.com"))
		w.group.SetState(before, scomtest.Closed, "System")
		w.awaitDelivered(time.Minute)
		w.pass(10 * time.Minute)
		for _, c := range []struct{ ask, word, want string }{
			{"sql07", "Waiting", "Destination hook does not have it yet. It waits in SCOM for destination hook, which has taken nothing since TT: it cannot be reached."},
			{"sql06", "Waiting", "Destination hook has had it since TT. It does not have its last change yet. It waits in SCOM for destination hook, which has taken nothing since TT: it cannot be reached."},
		} {
			got := w.trace("primary", c.ask)
			if len(got.Alerts) != 2 || got.Alerts[0].Word != c.word || got.Alerts[1].Word != "Delivered" || !strings.HasSuffix(got.Summary, "Not every destination was told of it.") {
				t.Fatalf("%s: got %+v", c.ask, got)
			}
			if a := got.Alerts[0]; timeless(a.Answer+" "+a.Why, id) != c.want || a.Name != "Logical Disk Free Space is low" {
				t.Errorf("%s: got %s %s", c.ask, a.Answer, a.Why)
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

package simulated

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
)

func TestThePagesOfASingleNodeWithoutMoogsoft(t *testing.T) {
	const hook = `"Type": "webhook", "Url": "http://hook:80/events/scom", "Body": "wrapped"`
	const entries = `"Filter": "name != 'shared'", "Destinations": [{"Name": "inherits", ` + hook + `}, {"Name": "all", "Filter": "", ` + hook + `},
		{"Name": "own", "Filter": "name != 'https://t0ken@portal'", "Computers": ["sql*"], ` + hook + `}],`
	inWorld(t, site{nodes: 1, lams: noLAM, settings: quick + entries}, func(w *world) {
		defer w.openHook().Close()
		w.pass(time.Minute)
		page := w.get("primary", "/destinations")
		for name, wants := range map[string][]string{"inherits": {"shared"}, "all": {"All alerts"}, "own": {"(hidden)@portal", "sql*"}} {
			_, card, _ := strings.Cut(page, `id="d-`+name+`"`)
			card, _, _ = strings.Cut(card, "<details")
			for _, want := range append(wants, "Up to date") {
				if !strings.Contains(card, want) || strings.Contains(card, "polls") {
					t.Errorf("%s: got %s, want %q and no counters", name, card, want)
				}
			}
		}
		for _, path := range allPages {
			page := w.get("primary", path)
			w.hasNoMoogsoft(path, page)
			for _, unwanted := range []string{
				"t0ken", "plain:(hidden)", "moobot", "Total Alerts Processed", "SCOM Server Status", "Replication lag", "Start maintenance", "(low)",
				w.status("primary").Token,
			} {
				if strings.Contains(page, unwanted) {
					t.Errorf("%s shows %q", path, unwanted)
				}
			}
		}
	})
}

func TestOrdinarySpacingOfRequestsIsUpToDate(t *testing.T) {
	const entry = `"Destinations": [{"Name": "chat", "Type": "webhook", "Url": "http://hook:80/events/scom", "Body": "wrapped", "MaxRequestsPerMinute": 2}],`
	inWorld(t, site{nodes: 2, lams: noLAM, settings: quick + entry}, func(w *world) {
		defer w.openHook().Close()
		w.pass(2 * time.Minute)
		w.raise(1)
		w.pass(5 * time.Second)
		w.raise(3)
		w.pass(18 * time.Second)
		for _, node := range w.members {
			if strings.Contains(w.get(node, "/alerts"), "rate-limited") {
				t.Errorf("%s: the Alerts page reports a rate limit", node)
			}
			s := w.status(node)
			if s.Destinations[0].Condition != v1.ConditionOK || wordingtest.HasExplanation(s.Verdict.Text, alert.CausePaced) ||
				!wordingtest.HasExplanation(s.Verdict.Text, wording.ExceptQueued) {
				t.Errorf("%s: got %+v and %+v, want up to date except for the queued alerts", node, s.Verdict, s.Destinations)
			}
		}
	})
}

package simulated

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// serveProxy starts the proxy at proxy:8080.
func (w *world) serveProxy(p *publishertest.Proxy) *publishertest.Proxy {
	ln, err := w.net.Listen("proxy:8080")
	if err != nil {
		w.t.Fatal(err)
	}
	p.Serve(ln, w.net.Dialer("proxy"))
	w.t.Cleanup(p.Close)
	return p
}

// pausesLogons checks the rejections that a server counts, and what the status says of them.
func (w *world) pausesLogons(name string, try v1.TryOrder, rejections func() int) {
	w.t.Helper()
	expect := func(when string, want int) {
		w.t.Helper()
		verdict := w.status("primary").Verdict
		if got := rejections(); got != want || !contains(verdict.Text, "paused until "+anyText+"scomconnector try "+name+" --unlocked") {
			w.t.Fatalf("%s: got %d rejections, want %d; the status: %+v", when, got, want, verdict)
		}
	}
	w.pass(4 * time.Minute)
	expect("before the long pauses", 3)
	w.raise(1) // one alert alone does not get the fourth try
	w.pass(10 * time.Minute)
	expect("in the longest pause", 4)
	status := w.status("primary")
	for _, next := range status.NextTries {
		before, _ := next.Words(status.Time)
		isPauseShown := strings.Contains(before, "next logon") && strings.Contains(next.Why, next.At.Format(time.TimeOnly))
		if next.What == v1.TryLAM && !isPauseShown {
			w.t.Errorf("the next try is not the end of the pause: %+v", next)
		}
	}
	tried, err := w.operator("primary").Try(w.t.Context(), try)
	if tried.Works || try.What == v1.TryLAM && !strings.Contains(fmt.Sprint(err), "logon attempt 5") {
		w.t.Errorf("try: got %+v, %v", tried, err)
	}
	w.pass(time.Minute)
	expect("after try", 4)
	try.Unlocked = true
	if tried, err := w.operator("primary").Try(w.t.Context(), try); err != nil || tried.Works {
		w.t.Errorf("try --unlocked: got %+v, %v", tried, err)
	}
	w.pass(5 * time.Second)
	expect("after try --unlocked", 5)
}

func TestARejectedPasswordIsPausedUntilItIsReplaced(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := recipe{"Name": "servicenow", "Type": "servicenow", "Username": "svc", "Password": "file:servicenow-password"}
	withRecipe(t, r, site{}, func(v *vendorSite) {
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), "servicenow-password", "outdated-password")
		v.pass(10 * time.Second)
		before := v.server.Counts().Requests
		v.group.Raise(diskFull)
		v.pausesLogons("servicenow", v1.TryOrder{What: v1.TryLAM, Destination: "servicenow"}, func() int { return v.server.Counts().Requests - before })
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), "servicenow-password", recipeSecrets["servicenow-password"])
		v.sees("a new password", "open open")
	})
}

func TestADestinationsRejectionsAreCountedOverRestarts(t *testing.T) {
	r := recipe{"Name": "hook", "Type": "webhook", "Username": "svc", "Password": "file:servicenow-password"}
	withRecipe(t, r, site{}, func(v *vendorSite) {
		v.server.SetFaults(publishertest.Faults{Status: 403})
		before := v.server.Counts().Requests
		v.group.Raise(diskFull)
		for range 3 {
			v.pass(2 * time.Minute)
			v.stop("primary")
			v.start("primary")
		}
		if v.pass(time.Minute); v.server.Counts().Requests-before != 3 {
			v.t.Errorf("got %d requests, want 3", v.server.Counts().Requests-before)
		}
		v.operator("primary").Try(v.t.Context(), v1.TryOrder{What: v1.TryLAM, Destination: "hook", Unlocked: true})
		if v.pass(3 * time.Minute); v.server.Counts().Requests-before != 6 {
			v.t.Errorf("got %d requests, want 3 more after the account was unlocked", v.server.Counts().Requests-before)
		}
	})
}

func TestARejectedProxyPasswordIsPaused_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, name := range []string{"pagerduty", "events", "azure"} { // the last two ask for a token first
		t.Run(name, func(t *testing.T) {
			r := printedRecipe(t, name)
			r["ProxyUrl"], r["HoldSeconds"] = "plain:http://svc:outdated@proxy:8080", 0
			withRecipe(t, r, site{}, func(v *vendorSite) {
				proxy := v.serveProxy(&publishertest.Proxy{User: "svc", Password: "current"})
				v.group.Raise(diskFull)
				v.pausesLogons(name, v1.TryOrder{What: v1.TryLAM}, proxy.RejectedCount)
			})
		})
	}
}

func TestAForgottenProxyPasswordDoesNotLockTheAccount_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := printedRecipe(t, "pagerduty")
	r["ProxyUrl"], r["HoldSeconds"] = "plain:http://svc:outdated@proxy:8080", 0
	withRecipe(t, r, site{server: `, "ProxyUrl": "plain:http://svc:current@proxy:8080"`}, func(v *vendorSite) {
		proxy := v.serveProxy(&publishertest.Proxy{User: "svc", Password: "current"})
		v.pass(time.Minute)
		if got := v.status("primary").Warnings; !strings.Contains(fmt.Sprint(got), "different passwords") {
			v.t.Errorf("got the warnings %q", got)
		}
		v.group.Raise(diskFull)
		if v.pass(37 * time.Minute); proxy.RejectedCount() != 4 {
			v.t.Errorf("got %d rejections, want 4", proxy.RejectedCount())
		}
	})
}

func TestARejectedPasswordOfAConsolesProxyIsPaused(t *testing.T) {
	inWorld(t, site{settings: quick, server: `, "ProxyUrl": "plain:http://svc:outdated@proxy:8080"`}, func(w *world) {
		proxy := w.serveProxy(&publishertest.Proxy{User: "svc", Password: "current"})
		w.pausesLogons("scom", v1.TryOrder{What: v1.TrySCOM}, proxy.RejectedCount)
	})
}

func TestTheStatusSaysWhatAProxyHasAnswered(t *testing.T) {
	for says, c := range map[string]struct {
		proxy *publishertest.Proxy
		cause alert.Cause
	}{
		"HTTP 403":          {&publishertest.Proxy{Blocks: true}, alert.CauseProxyRejects},
		"Negotiate or NTLM": {&publishertest.Proxy{WindowsOnly: true}, alert.CauseProxyScheme},
		"none is set":       {&publishertest.Proxy{User: "svc"}, alert.CauseEndpointProxy.ForNonLAM()},
	} {
		t.Run(says, func(t *testing.T) {
			withRecipe(t, recipe{"Name": "hook", "Type": "webhook", "ProxyUrl": "http://proxy:8080"}, site{}, func(v *vendorSite) {
				v.serveProxy(c.proxy)
				v.group.Raise(diskFull)
				v.pass(2 * time.Minute)
				got := v.status("primary").Verdict
				if !strings.Contains(got.Text, says) || strings.Contains(got.Text, "paused") || !wordingtest.HasAction(got.Do, c.cause) {
					v.t.Errorf("got %+v", got)
				}
			})
		})
	}
}

func TestAProxyGetsItsPasswordWithOrWithoutEncoding(t *testing.T) {
	for written, password := range map[string]string{"2026#Winter": "2026#Winter", "100%sure": "100%sure", "a/b?c@d:e": "a/b?c@d:e", "p%40ss%2541": "p@ss%41"} {
		t.Run(written, func(t *testing.T) {
			address := `plain:http://CONTOSO\svc:` + written + "@proxy:8080"
			r := recipe{"Name": "hook", "Type": "webhook", "ProxyUrl": address}
			withRecipe(t, r, site{server: `, "ProxyUrl": ` + strconv.Quote(address)}, func(v *vendorSite) {
				v.serveProxy(&publishertest.Proxy{User: `CONTOSO\svc`, Password: password})
				v.group.Raise(diskFull)
				v.sees("a new alert", "0")
			})
		})
	}
}

// edited is the text of the settings in use, after a replacement.
func (w *world) edited(old, next string) []byte {
	current, err := w.operator("primary").Settings(w.t.Context(), 0)
	if err != nil {
		w.t.Fatal(err)
	}
	return []byte(strings.ReplaceAll(current.Text, old, next))
}

func TestANewProxyAddressIsTestedAndChecked(t *testing.T) {
	r := recipe{"Name": "hook", "Type": "webhook", "ProxyUrl": "http://proxy:8080"}
	withRecipe(t, r, site{server: `, "ProxyUrl": "http://proxy:8080"`}, func(v *vendorSite) {
		v.serveProxy(&publishertest.Proxy{User: "svc", Password: "current"})
		for _, password := range []string{"mistyped", "current"} {
			text := v.edited("http://proxy:8080", "plain:http://svc:"+password+"@proxy:8080/proxy.pac")
			all, err := v.operator("primary").TestSettings(v.t.Context(), text)
			wrong := func(s v1.ServerTest) bool { return (s.Result == v1.TestRejected) != (password == "mistyped") }
			if err != nil || len(all) < 2 || slices.ContainsFunc(all, wrong) || v.server.Counts().Requests > 0 {
				v.t.Errorf("%s: got %+v, %v, and %d requests", password, all, err, v.server.Counts().Requests)
			}
			if got, err := v.operator("primary").PreviewSettings(v.t.Context(), text, 0); !strings.Contains(fmt.Sprint(got), "PAC files") {
				v.t.Errorf("the preview: got %v, %v", got, err)
			}
		}
	})
}

func TestDestinationsShareThePauseOfTheirProxy_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := recipe{"Name": "hook", "Type": "webhook"}
	withRecipe(t, r, site{}, func(v *vendorSite) {
		proxy, list := v.serveProxy(&publishertest.Proxy{User: "svc", Password: "locked"}), `"Destinations": [`
		for i := range 7 {
			list += fmt.Sprintf(`{"Name": "h%d", "Type": "webhook", "Url": "https://vendor.test/%[1]d", "CaFile": "vendor.crt",
				"ProxyUrl": "plain:http://svc:current@proxy:8080"},`, i)
		}
		if _, err := v.operator("primary").ApplySettings(v.t.Context(), v.edited(`"Destinations": [`, list), 1, 0); err != nil {
			v.t.Fatal(err)
		}
		v.pass(time.Minute)
		v.group.Raise(diskFull)
		if v.pass(3 * time.Minute); proxy.RejectedCount() != 3 {
			v.t.Errorf("got %d rejections, want 3", proxy.RejectedCount())
		}
		proxy.Close()
		v.serveProxy(&publishertest.Proxy{User: "svc", Password: "current"})
		v.operator("primary").Try(v.t.Context(), v1.TryOrder{What: v1.TryLAM, Destination: "h5", Unlocked: true})
		v.pass(5 * time.Second)
		if got := v.status("primary").NextTries; len(got) > 0 {
			v.t.Errorf("still paused: %+v", got)
		}
	})
}

func TestOneAlertThatIsDeniedDoesNotHoldUpTheOthers_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, r := range []recipe{{"Name": "servicenow", "Type": "servicenow"}, printedRecipe(t, "tickets"), {"Name": "hook", "Type": "webhook"}} {
		for _, c := range []struct {
			along, status int
			later         time.Duration
		}{{0, 403, 100 * time.Second}, {0, 401, 38 * time.Minute}, {1, 403, 2 * time.Minute}, {30, 401, 2 * time.Minute}} {
			along, status := c.along, c.status
			t.Run(fmt.Sprint(r["Name"], c), func(t *testing.T) {
				r["Username"], r["Password"] = "svc", "file:servicenow-password"
				delete(r, "Headers")
				withRecipe(t, r, site{}, func(v *vendorSite) {
					v.operator("primary").ApplySettings(v.t.Context(), v.edited(quick, ""), 1, 0) // for the usual UpperTimeoutBound
					isOdd := func(event []byte) bool { return bytes.Contains(event, []byte("an odd text")) }
					v.server.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{{If: isOdd, Status: status}}})
					odd := diskFull
					odd.Name = "an odd text"
					v.group.Raise(odd)
					for range along {
						v.group.Raise(diskFull)
					}
					v.pass(c.later)
					v.group.Raise(diskFull)
					if v.pass(time.Minute); len(v.server.Received()) <= along {
						v.t.Errorf("got %d events; the status: %s", len(v.server.Received()), v.status("primary").Verdict.Text)
					}
				})
			})
		}
	}
}

func TestTryEndsThePauseOfAChat(t *testing.T) {
	withRecipe(t, printedRecipe(t, "slack"), site{}, func(v *vendorSite) {
		v.operator("primary").ApplySettings(v.t.Context(), v.edited(quick, ""), 1, 0) // for the usual UpperTimeoutBound
		v.server.SetFaults(publishertest.Faults{Status: 200, Body: "thanks"})
		v.group.Raise(diskFull)
		v.pass(v.hold + time.Minute)
		tried, err := v.operator("primary").Try(v.t.Context(), v1.TryOrder{What: v1.TryLAM})
		if v.pass(time.Minute); v.server.Counts().Requests != 2 || strings.Count(tried.Text, " 00:06:") != 2 {
			v.t.Errorf("got %d posts, want 2, and one time; try: %+v, %v", v.server.Counts().Requests, tried, err)
		}
	})
}

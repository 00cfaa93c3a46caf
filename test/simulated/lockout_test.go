package simulated

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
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
		if got := rejections(); got != want || !contains(verdict.Text, "paused until "+anyText+"scomconnector try "+name) {
			w.t.Fatalf("%s: got %d rejections, want %d; the status: %+v", when, got, want, verdict)
		}
	}
	w.pass(4 * time.Minute)
	expect("in the first pause", 3)
	w.pass(5 * time.Minute)
	expect("in the second pause", 4)
	if tried, err := w.operator("primary").Try(w.t.Context(), try); err != nil || tried.Works {
		w.t.Errorf("try: got %+v, %v", tried, err)
	}
	w.pass(time.Minute)
	expect("after try", 5)
}

func TestARejectedPasswordIsPausedUntilItIsReplaced(t *testing.T) {
	r := recipe{"Name": "servicenow", "Type": "servicenow", "Username": "svc", "Password": "file:servicenow-password"}
	withRecipe(t, r, site{}, func(v *vendorSite) {
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), "servicenow-password", "outdated-password")
		v.pass(10 * time.Second)
		before := v.server.Counts().Requests
		v.group.Raise(diskFull)
		v.pausesLogons("servicenow", v1.TryOrder{What: v1.TryLAM, Destination: "servicenow"}, func() int { return v.server.Counts().Requests - before })
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), "servicenow-password", recipeSecrets["servicenow-password"])
		v.sees("a new password", "open")
	})
}

func TestARejectedProxyPasswordIsPaused(t *testing.T) {
	for _, name := range []string{"pagerduty", "events", "azure"} { // the last two ask for a token first
		t.Run(name, func(t *testing.T) {
			r := printedRecipe(t, name)
			r["ProxyUrl"], r["HoldSeconds"] = "plain:http://svc:outdated@proxy:8080", 0
			withRecipe(t, r, site{}, func(v *vendorSite) {
				proxy := v.serveProxy(&publishertest.Proxy{User: "svc", Password: "current"})
				v.group.Raise(diskFull)
				v.pausesLogons(name, v1.TryOrder{What: v1.TryLAM}, proxy.Refused)
			})
		})
	}
}

func TestARejectedPasswordOfAConsolesProxyIsPaused(t *testing.T) {
	inWorld(t, site{settings: quick, server: `, "ProxyUrl": "plain:http://svc:outdated@proxy:8080"`}, func(w *world) {
		proxy := w.serveProxy(&publishertest.Proxy{User: "svc", Password: "current"})
		w.pausesLogons("scom", v1.TryOrder{What: v1.TrySCOM}, proxy.Refused)
	})
}

func TestTheStatusSaysWhatAProxyHasAnswered(t *testing.T) {
	for says, c := range map[string]struct {
		proxy *publishertest.Proxy
		cause alert.Cause
	}{
		"HTTP 403":          {&publishertest.Proxy{Blocks: true}, alert.CauseProxyRefuses},
		"Negotiate or NTLM": {&publishertest.Proxy{WindowsOnly: true}, alert.CauseProxyScheme},
		"none is set":       {&publishertest.Proxy{User: "svc"}, alert.CauseLAMProxy.Elsewhere()},
	} {
		t.Run(says, func(t *testing.T) {
			withRecipe(t, recipe{"Name": "hook", "Type": "webhook", "ProxyUrl": "http://proxy:8080"}, site{}, func(v *vendorSite) {
				v.serveProxy(c.proxy)
				v.group.Raise(diskFull)
				v.pass(2 * time.Minute)
				got := v.status("primary").Verdict
				if !strings.Contains(got.Text, says) || strings.Contains(got.Text, "paused") || !wordingtest.Advises(got.Do, c.cause) {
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

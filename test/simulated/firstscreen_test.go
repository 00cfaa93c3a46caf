package simulated

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/browser"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

var screenshots = flag.String("screenshots", "",
	"TestTheFirstScreen_Slow writes a picture of every page in every state into this folder")

const maintenanceLink = "/maintenance?node=primary&action=enter"

var allPages = []string{"/", "/alerts", "/mutes", "/history", "/journal", "/destinations", "/system", "/settings", "/help", maintenanceLink}

// scene is the pages of a node at one moment, by address.
type scene struct {
	name    string
	verdict v1.Verdict
	pages   map[string]string
}

func (w *world) scene(name, node string, level v1.Level) scene {
	w.t.Helper()
	s := scene{name: name, verdict: w.status(node).Verdict, pages: map[string]string{}}
	if s.verdict.Level != level {
		w.t.Fatalf("%s: the verdict is %+v, want %s", name, s.verdict, level)
	}
	for _, path := range allPages {
		s.pages[path] = w.get(node, path)
	}
	return s
}

const (
	pagerKey          = "simulatedRoutingKey0123456789abc"
	threeDestinations = `"Filter": "severity != 'Information'", "Destinations": [
		{"Name": "on-call", "Type": "pagerduty", "Url": "https://pager", "CaFile": "ca.crt",
			"RoutingKey": "plain:` + pagerKey + `", "Filter": "severity == 'Error'"},
		{"Name": "tickets", "Type": "webhook", "Url": "https://hook/events/scom", "CaFile": "ca.crt", "Body": "wrapped"}],`
)

// useHTTPS gives each server, by its host name, a certificate that the nodes trust. Each http:// address would be a warning.
func (w *world) useHTTPS(servers map[string]func(net.Listener)) {
	w.t.Helper()
	end := time.Now().AddDate(1, 0, 0)
	ca, err := publishertest.NewCAUntil("site", end)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, id := range w.members {
		rig.WriteSecret(w.t, w.folder(id), "ca.crt", string(ca.PEM()))
	}
	for name, serve := range servers {
		cert, err := ca.Issue(publishertest.LeafOptions{Hosts: []string{name}, NotBefore: time.Now(), NotAfter: end})
		if err != nil {
			w.t.Fatal(err)
		}
		ln, err := w.net.Listen(name + ":443")
		if err != nil {
			w.t.Fatal(err)
		}
		serve(tls.NewListener(ln, &tls.Config{Certificates: []tls.Certificate{cert.TLS}}))
	}
	w.consoleURL, w.server = "https://scom%d/OperationsManager", `, "CaFile": "ca.crt"`
	w.lamAddress = `"MoogUrl": "https://lam%d/events/scom", "MoogPublicKey": "ca.crt"`
}

// playScenes takes three nodes through a history of that length, and then through one fault after another.
func playScenes(w *world, history time.Duration) (scenes []scene) {
	tickets := w.openHook()
	defer tickets.Close()
	pager := publishertest.NewPagerDuty(pagerKey)
	defer pager.Close()
	w.useHTTPS(map[string]func(net.Listener){
		"scom1": w.consoles[0].Serve, "scom2": w.consoles[1].Serve, "lam1": w.lams[0].Serve, "pager": pager.Serve, "hook": tickets.Serve,
	})
	for _, id := range w.members {
		w.start(id)
	}
	w.formed()
	live := func(d time.Duration, perMinute float64) {
		ctx, cancel := context.WithTimeout(w.t.Context(), d)
		defer cancel()
		w.group.SimulateActivity(ctx, scomtest.ActivityOptions{PerMinute: perMinute}) //nolint:errcheck // it is the context's
	}

	for hour, perMinute := range []float64{9, 10, 11, 9, 8, 6, 5, 4, 3, 3, 2, 2, 2, 3, 5, 4, 2, 3, 5, 8, 11, 12, 10, 9} {
		live(history/24, perMinute)
		if hour == 14 {
			w.lams[0].SetFaults(publishertest.Faults{Status: http.StatusBadGateway})
			live(history/60, perMinute)
			w.lams[0].SetFaults(publishertest.Faults{})
		}
	}
	live(6*time.Minute, 9) // longer than any pause between retries
	w.pass(5 * time.Second)
	scenes = append(scenes, w.scene("healthy", "primary", v1.OK), w.scene("standby", "secondary", v1.OK))
	if warnings := w.status("primary").Warnings; len(warnings) > 0 {
		w.t.Errorf("the healthy site has the warnings %q, want none", warnings)
	}

	tickets.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
	live(2*time.Minute, 9)
	scenes = append(scenes, w.scene("destination-down", "primary", v1.Degraded))
	tickets.SetFaults(publishertest.Faults{})

	for _, c := range w.consoles {
		c.SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
	}
	live(2*time.Minute, 9)
	scenes = append(scenes, w.scene("scom-down", "primary", v1.Stopped))
	for _, c := range w.consoles {
		c.Heal()
	}
	w.await("the first console is used again", 15*time.Minute, func() bool {
		w.pass(5 * time.Second)
		return w.console("primary", 0).InUse && w.status("primary").Verdict.Level == v1.OK
	})

	more := `"Destinations": [`
	for i := range 29 {
		server := "hook"
		if i == 28 {
			server = "nowhere"
		}
		more += fmt.Sprintf(`{"Name": "team-%02d", "Type": "webhook", "Url": "http://%s:80/events/scom", "Body": "wrapped", "FirstStart": "now"},`, i, server)
	}
	w.change("primary", `"Destinations": [`, more)
	live(time.Minute, 20)
	scenes = append(scenes, w.scene("32-destinations", "primary", v1.Degraded))

	w.crash("primary")
	w.crash("witness")
	w.pass(time.Minute)
	return append(scenes, w.scene("no-leader", "secondary", v1.Stopped))
}

// Whole nodes make the pages in simulated time, and a real browser shows them on a laptop and on a phone.
func TestTheFirstScreen_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	browser.Require(t)
	var scenes []scene
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{nodes: 3, consoles: 2, unnamed: true, home: t.TempDir(), node: `"Timing": "relaxed",`, settings: threeDestinations})
		defer w.close()
		scenes = playScenes(w, 4*time.Minute)
	})
	for _, s := range scenes {
		t.Run(s.name, func(t *testing.T) { showScene(t, s) })
	}
}

func showScene(t *testing.T, s scene) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", page.LivePolicy)
		w.Write([]byte(s.pages[r.URL.RequestURI()])) // the scripts are empty: the node that they would follow is gone
	}))
	t.Cleanup(server.Close)
	b := browser.New(t)
	paths := []string{"/", maintenanceLink}
	if *screenshots != "" || s.name == "32-destinations" { // which has the most on every page
		paths = allPages
	}
	if s.name == "ended" {
		paths = []string{"/", "/destinations"}
	}
	for _, screen := range []browser.Screen{browser.Laptop, browser.Phone} {
		for _, path := range paths {
			t.Run(fmt.Sprint(screen.Width, path), func(t *testing.T) {
				b.T = t
				b.LoadOn(server.URL+path, screen)
				checkFirstScreen(b, s, path, screen)
				b.CheckAccessibility()
				takePictures(b, s, path, screen)
			})
		}
	}
}

func checkFirstScreen(b *browser.Browser, s scene, path string, screen browser.Screen) {
	t := b.T
	wanted := []string{".brand", "nav a:last-child", "#q"}
	switch {
	case path == "/":
		wanted = append(wanted, "#headline", "#cause")
		if s.verdict.Do != "" {
			wanted = append(wanted, "#action")
		}
		if screen == browser.Laptop {
			wanted = append(wanted, ".flow", ".totals")
		}
		if s.name != "no-leader" {
			wanted = append(wanted, "#h-open")
		}
	case path == maintenanceLink && s.name != "no-leader":
		wanted = append(wanted, ".stateline", "form[method=post] button")
	default:
		wanted = append(wanted, ".stateline", "h1")
	}
	for _, selector := range wanted {
		if !b.OnFirstScreen(selector) {
			t.Errorf("%s: %s is not on the first screen", path, selector)
		}
	}
	if brand := strings.Join(b.Texts(".brand"), ""); !strings.Contains(brand, "CONTOSO-MG") {
		t.Errorf("%s: the header says %q, want the management group", path, brand)
	}
	headline := strings.Join(b.Texts("#headline, .stateline"), "")
	if !strings.HasSuffix(headline, s.verdict.Headline) || len(strings.Fields(s.verdict.Headline)) > 8 {
		t.Errorf("%s: the headline is %q, want %q, of at most 8 words", path, headline, s.verdict.Headline)
	}
	if path != "/" {
		return
	}
	// The rows of SCOM, of the nodes and of the destinations.
	states := map[string]string{
		"healthy":          "Connected, Standby, Leader, Standby, Witness, Up to date, Up to date, Up to date",
		"standby":          "Connected, Standby, Leader, Standby, Witness, Up to date, Up to date, Up to date",
		"destination-down": "Connected, Standby, Leader, Standby, Witness, Down, Up to date, Up to date",
		"scom-down":        "Down, Down, Leader, Not ready, Witness, Waiting for SCOM, Waiting for SCOM, Waiting for SCOM",
		"32-destinations":  "Connected, Standby, Leader, Not ready, Witness, Down, Up to date, Up to date",
		"ended":            "Connected, Running, Degraded, Up to date",
		"no-leader":        "Unknown, Unknown, Unreachable, Standby, Unreachable, Waiting, Waiting, Waiting",
	}
	if got := strings.Join(b.Texts(".rows .state"), ", "); got != states[s.name] {
		t.Errorf("got %s, want %s", got, states[s.name])
	}
	labels := b.Texts("h2")
	for _, want := range []string{"Total Alerts Processed", "SCOM Server Status", "MOOG Server Status and other destinations"} {
		if !slices.Contains(labels, want) {
			t.Errorf("the labels are %q, want %q among them", labels, want)
		}
	}
}

func takePictures(b *browser.Browser, s scene, path string, screen browser.Screen) {
	if *screenshots == "" {
		return
	}
	name, _, _ := strings.Cut(path[1:], "?")
	for _, mode := range []string{"dark", "light"} {
		b.SetDarkMode(mode == "dark")
		b.Screenshot(filepath.Join(*screenshots, fmt.Sprintf("%s-%s-%d-%s.png", s.name, name, screen.Width, mode)), screen.Width, 2*screen.Height)
	}
}

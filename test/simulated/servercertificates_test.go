package simulated

import (
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// The servers are a console in use, a standby, two quiet destinations, of which one is behind a proxy, and a token server.
func TestAServersCertificateIsAnAlarmUntilItIsRenewed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{consoles: 2, home: t.TempDir(), server: `, "CaFile": "ca.crt"`, settings: `"Destinations": [
			{"Name": "direct", "Type": "webhook", "Url": "https://hook/", "CaFile": "ca.crt", "Alarms": false,
				"TokenUrl": "https://login/token", "ClientId": "app", "ClientSecret": "plain:word"},
			{"Name": "far", "Type": "webhook", "Url": "https://hook/", "CaFile": "ca.crt", "Alarms": false, "ProxyUrl": "plain:http://svc:word@proxy:8080"}],`})
		defer w.close()
		ca, err := publishertest.NewCAUntil("site", time.Now().AddDate(10, 0, 0))
		if err != nil {
			t.Fatal(err)
		}
		rig.WriteSecret(t, filepath.Join(w.home, "primary"), "ca.crt", string(ca.PEM()))
		var current atomic.Pointer[tls.Certificate]
		var end time.Time
		issue := func(age, left time.Duration) {
			end = time.Now().Add(left)
			cert, err := ca.Issue(publishertest.LeafOptions{Hosts: []string{"scom1", "scom2", "hook", "login"}, NotBefore: time.Now().Add(-age), NotAfter: end})
			if err != nil {
				t.Fatal(err)
			}
			current.Store(&cert.TLS)
		}
		hook := publishertest.NewWebhook(publishertest.Webhook{})
		defer hook.Close()
		servers := map[string]func(net.Listener){"scom1": w.consoles[0].Serve, "scom2": w.consoles[1].Serve, "hook": hook.Serve, "login": hook.Serve}
		for name, serve := range servers {
			ln, err := w.net.Listen(name + ":443")
			if err != nil {
				t.Fatal(err)
			}
			serve(tls.NewListener(ln, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current.Load(), nil }}))
		}
		w.serveProxy(&publishertest.Proxy{User: "svc", Password: "word"})
		kind := "server-certificate-"
		expect := func(want int, alarms ...int) {
			t.Helper()
			w.pass(7 * time.Minute)
			warnings, metrics := strings.Join(w.status("primary").Warnings, "\n"), w.get("primary", "/metrics")
			for _, server := range []string{"SCOM server scom1", "SCOM server scom2", "destination direct", "destination far", "token server login"} {
				series := fmt.Sprintf("server_cert_expiry_timestamp_seconds{server=%q} %g", server, float64(end.Unix()))
				if strings.Count(warnings, "certificate of "+server) != want || !strings.Contains(metrics, series) {
					t.Errorf("want %s and %d warnings; got %s", series, want, warnings)
				}
				if got := w.own(kind + strings.ReplaceAll(server, " ", "-")); !slices.Equal(got, alarms) {
					t.Errorf("%s: got the alarm's severities %v, want %v", server, got, alarms)
				}
			}
		}
		const day = 24 * time.Hour
		issue(4*day, 2*day) // it is short-lived, and renews itself
		w.consoleURL = "https://scom%d/OperationsManager"
		w.start("primary")
		expect(0)

		w.stop("primary")
		issue(352*day, 13*day)
		w.start("primary")
		expect(1, 2)
		w.stop("primary")
		w.start("primary")
		expect(1, 2)
		issue(363*day, 2*day)
		expect(1, 2, 0)
		kind += "urgent-"
		expect(1, 5)

		logons := w.consoles[0].Counters().Logons
		issue(350*day, 15*day)
		expect(0, 5) // another machine of the same name may still have the old certificate
		w.pass(10 * time.Minute)
		expect(0, 5, 0)
		if more := w.consoles[0].Counters().Logons - logons; more != 0 || hook.Counts().Requests != 0 {
			t.Errorf("reading the certificates took %d logons and %d requests", more, hook.Counts().Requests)
		}
	})
}

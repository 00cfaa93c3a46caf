package simulated

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/rig"
)

// Only a value in the settings is known to be the same on a node that does not answer.
func TestAProxyInAFileStaysWhileTheStandbyIsAway(t *testing.T) {
	const address = `http://CONTOSO%5Csvc-moogsoft:old@proxy:8080`
	s := withOwnKeys(t)
	s.settings += `"Destinations": [{"Name": "a", "Type": "webhook", "Url": "https://hook/a", "ProxyUrl": "file:proxy"},
		{"Name": "b", "Type": "webhook", "Url": "https://hook/b", "ProxyUrl": "plain:` + address + `"}],`
	for _, id := range []string{"primary", "secondary"} {
		rig.WriteSecret(t, filepath.Join(s.home, id), "proxy", address)
	}
	inWorld(t, s, func(w *world) {
		w.formed()
		order := v1.ProxyPasswordOrder{Key: "ScomServers[0].Password"}
		expect := func(when, ofFile string) {
			got, err := w.operator("primary").ProxyPasswords(w.t.Context(), order)
			if err != nil || len(got) != 2 || got[0].Unchanged != ofFile || got[1].Unchanged != "" {
				w.t.Errorf("%s: got %+v, %v; want %q for the file, and no obstacle for the other", when, got, err, ofFile)
			}
		}
		expect("with both nodes", "")
		w.stop("secondary")
		w.pass(time.Minute)
		expect("without the standby", "its value on secondary is unknown: secondary is unreachable")

		if _, err := w.operator("witness").ProxyPasswords(w.t.Context(), order); err == nil || !strings.Contains(err.Error(), "a witness cannot") {
			w.t.Errorf("the witness: got %v, want a refusal", err)
		}
		for _, bad := range []v1.ProxyPasswordOrder{{Key: "AuthTokenCode"}, {Key: order.Key, Password: "file:lam-token"}} {
			if got, err := w.operator("primary").ProxyPasswords(w.t.Context(), bad); err == nil {
				w.t.Errorf("%+v: got %+v, want a refusal", bad, got)
			}
		}
	})
}

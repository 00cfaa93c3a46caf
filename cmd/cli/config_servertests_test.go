package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
)

func TestAPersonIsAskedAgainAfterAFailedTest(t *testing.T) {
	for name, c := range map[string]struct {
		result             v1.TestResult
		answer             string
		yes, force, goesOn bool
	}{
		"declined":   {result: v1.TestFailed, answer: "\n"},
		"confirmed":  {result: v1.TestFailed, answer: "y\n", goesOn: true},
		"--yes":      {result: v1.TestFailed, yes: true},
		"--force":    {result: v1.TestFailed, force: true, goesOn: true},
		"not tested": {result: v1.NotTested, goesOn: true},
	} {
		t.Run(name, func(t *testing.T) {
			leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				json.NewEncoder(w).Encode(v1.SettingsTested{Servers: []v1.ServerTest{{Server: "LAM", Result: c.result}}})
			}))
			defer leader.Close()
			n := &nodeClient{Client: client.New(leader.URL, ""), yes: c.yes}
			_, err := n.testServers(t.Context(), terminal{in: strings.NewReader(c.answer), out: io.Discard, err: io.Discard}, []byte("{}"), c.force)
			if (err == nil) != c.goesOn {
				t.Errorf("got %v; want the change to go on: %v", err, c.goesOn)
			}
		})
	}
}

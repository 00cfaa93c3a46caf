package daemon

import (
	"strings"
	"testing"
)

// Fingerprints go only from one node that may lead to another, and are not the secret.
func TestAWitnessGetsNoFingerprints(t *testing.T) {
	t.Setenv("LAM_TOKEN", "the token")
	request := []byte(`{"ask":"fingerprints"}`)
	for _, c := range []struct {
		from, to string
		answers  bool
	}{{"primary", "secondary", true}, {"witness", "secondary", false}, {"stranger", "secondary", false}, {"primary", "witness", false}} {
		f := newFakeCluster(t, 3, c.to, "primary").seeded(`"AuthTokenRequired": true, "AuthTokenCode": "env:LAM_TOKEN",`)
		answer, err := nodeOf(f, nil).serveAsk(t.Context(), c.from, request)
		if got := err == nil && strings.Contains(string(answer), "AuthTokenCode"); got != c.answers || strings.Contains(string(answer), "the token") {
			t.Errorf("%s asks %s: got %s, %v; want an answer: %v", c.from, c.to, answer, err, c.answers)
		}
	}
}

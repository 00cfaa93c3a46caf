package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cmd/daemon/tokens"
	"scomconnector/cmd/settings"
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
		answer, err := nodeOf(f, nil).serveRequest(t.Context(), c.from, request)
		if got := err == nil && strings.Contains(string(answer), "AuthTokenCode"); got != c.answers || strings.Contains(string(answer), "the token") {
			t.Errorf("%s asks %s: got %s, %v; want an answer: %v", c.from, c.to, answer, err, c.answers)
		}
	}
}

func TestAWitnessGetsNoFingerprintsOfTokens(t *testing.T) {
	n := nodeOf(newFakeCluster(t, 3, "primary", "primary").seeded(""), nil)
	n.survey.operatorFingerprints[7] = true
	for from, want := range map[string]string{"secondary": `{"prints":{},"operators":{"7":true}}`, "witness": `{}`, "stranger": `{}`} {
		if got, err := n.serveRequest(t.Context(), from, []byte(`{"ask":"survey"}`)); string(got) != want {
			t.Errorf("%s asks: got %s, %v, want %s", from, got, err, want)
		}
	}
}

// Only this node answers, as among members of an earlier release.
func TestOnlyMembersThatAnswerTheSurveyAreJudged(t *testing.T) {
	n := nodeOf(newFakeCluster(t, 3, "primary", "primary").seeded(""), nil)
	file, own := filepath.Join(t.TempDir(), "secret"), n.opts.Node
	os.WriteFile(file, []byte("s3cret"), 0o600)
	n.tokens = tokens.New(settings.Auth{ReadTokenFile: file}, n.log)
	own.Coordination = "etcd"
	own.Etcd.Password, _ = settings.ParseSecret("file:"+file, "")
	warnings := func() []string {
		self, _ := n.coord.View().Member("primary")
		n.survey.queryMember(t.Context(), self)
		return n.snapshot().CredentialWarnings
	}
	if got := warnings(); len(got) > 0 {
		t.Errorf("got %q", got)
	}
	os.Remove(file)
	if got := warnings(); len(got) != 1 || len(n.snapshot().UnusableTokens) != 1 || !strings.Contains(got[0], "after a restart: Etcd.Password") {
		t.Errorf("without the file: got %q", got)
	}
}

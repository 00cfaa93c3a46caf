package simulated

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

var oauthRecipes = []string{"events", "now"}

// oauthStandIn is the receiver of one of the manual's entries with OAuth2.
func (v *vendorSite) oauthStandIn(r recipe) {
	v.tokens = &publishertest.OAuth{
		Path: "/token", ClientID: r.text("ClientId"), Secret: recipeSecrets["client-secret"], Scope: r.text("Scope"), TokenLife: 30 * time.Minute,
	}
	v.server = publishertest.NewWebhook(publishertest.Webhook{})
	if r["Type"] == "servicenow" {
		v.tokens.Path, v.tokens.CredentialsInForm = "/oauth_token.do", true
		v.now = publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(*http.Request) bool { return true }})
		v.server = v.now.Receiver
	}
	v.server.RequireOAuth(v.tokens)
}

func TestATokenIsKeptAndRenewedWithoutDelayingAnAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, oauthRecipes, site{}, func(v *vendorSite, _ string) {
		delivers := func(when string, tokens int) {
			v.t.Helper()
			before := len(v.server.Received())
			v.group.Raise(diskFull)
			v.pass(3 * time.Second)
			if got := len(v.server.Received()) - before; got != 1 || v.tokens.IssuedCount() != tokens {
				v.t.Fatalf("%s: %d events with %d tokens so far, want 1 with %d", when, got, v.tokens.IssuedCount(), tokens)
			}
		}
		delivers("at first", 1)
		delivers("soon after", 1)
		v.tokens.RevokeTokens()
		delivers("after a 401", 2)
		v.pass(26 * time.Minute)
		v.tokens.SetFailStatus(http.StatusServiceUnavailable)
		delivers("while the token lasts and its server is away", 2)
		v.tokens.SetFailStatus(0)
		v.pass(time.Minute)
		delivers("before the token's end", 3)
	})
}

func TestARefusedClientIsExplainedAndItsAlertsWait(t *testing.T) {
	const secret = "wrong+secret/of=thirty&letters"
	atEach(t, oauthRecipes, site{}, func(v *vendorSite, _ string) {
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), "client-secret", secret)
		v.pass(10 * time.Second)
		v.group.Raise(diskFull)
		v.pass(2 * time.Minute)
		s := v.status("primary")
		if s.Verdict.Level != v1.Degraded || !wordingtest.HasAction(s.Verdict.Do, publisher.CauseOAuthClient) || s.Parked.Count+s.SetAside.Count > 0 {
			v.t.Errorf("got %+v with %d parked and %d set aside", s.Verdict, s.Parked.Count, s.SetAside.Count)
		}
		shown := v.get("primary", "/api/v1/status") + v.page("primary") + v.log.String()
		if strings.Contains(shown, "thirty") || !strings.Contains(shown, "invalid_client") {
			v.t.Error("the secret is shown, or the server's reason is not")
		}
		rig.WriteSecret(v.t, filepath.Join(v.home, "primary"), "client-secret", recipeSecrets["client-secret"])
		v.await("the alert arrives", time.Minute, func() bool { return len(v.server.Received()) == 1 })
		v.awaitLevel(v1.OK)
	})
}

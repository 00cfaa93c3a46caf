package simulated

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tailscale/hujson"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// recipe is an entry of Destinations.
type recipe map[string]any

func (r recipe) text(key string) string { s, _ := r[key].(string); return s }

func parseRecipes(t *testing.T, list string) (all []recipe) {
	t.Helper()
	text, err := hujson.Standardize([]byte(list))
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		t.Fatalf("%v in %s", err, list)
	}
	return all
}

// printedRecipes are the entries in docs/destinations.md, except those with SyncBack.
func printedRecipes(t *testing.T) (all []recipe) {
	for _, block := range rig.ReadManualPage(t, "docs/destinations.md").Blocks {
		if list, is := strings.CutPrefix(block, `"Destinations":`); is {
			all = append(all, parseRecipes(t, list)...)
		} else if strings.HasPrefix(block, `{"Name"`) {
			all = append(all, parseRecipes(t, "["+block+"]")...)
		}
	}
	return slices.DeleteFunc(all, func(r recipe) bool { return r["SyncBack"] != nil })
}

// withoutSummaries returns the entry for a test in which every alert of a storm must arrive.
func (r recipe) withoutSummaries() recipe {
	r["SummariseAfter"] = 0
	return r
}

func syncBackRecipe(t *testing.T, typeName string) recipe {
	return parseRecipes(t, "["+rig.SyncBackEntry(t, typeName)+"]")[0]
}

func printedRecipe(t *testing.T, name string) recipe { return findRecipe(printedRecipes(t), name) }

func findRecipe(all []recipe, name string) recipe {
	return all[slices.IndexFunc(all, func(r recipe) bool { return r["Name"] == name })]
}

// vendorHost replaces the server in each recipe. It exists only on the network in memory.
const vendorHost = "vendor.test"

const (
	ntfyToken = "tk_simulated"
	ntfyTopic = "scom"
)

// recipeSecrets are the files that the recipes name.
var recipeSecrets = map[string]string{
	"hook-key": "simulated-hook-key", "apex-key": "simulated-apex-key", "azure-secret": "simulated-azure-secret",
	"pagerduty-key": "simulatedRoutingKey0123456789abc", "servicenow-key": "simulated-now-key", "servicenow-password": "simulated-now-password",
	"client-secret": "simulated+client/secret", "pagerduty-api-key": "simulated-rest-key",
	"jira-key": publishertest.JiraKey, "ntfy-token": ntfyToken,
	"google-chat-address": "https://" + vendorHost + publishertest.GoogleChatPath,
	"mattermost-address":  "https://" + vendorHost + publishertest.MattermostPath,
	"slack-address":       "https://" + vendorHost + publishertest.SlackPath,
	"teams-address":       "https://" + vendorHost + publishertest.TeamsPath + publishertest.TeamsQuery,
}

// pastedSecrets replace recipeSecrets for a webhook, which needs the whole header or query.
var pastedSecrets = map[string]string{
	"jira-key":            "GenieKey " + publishertest.JiraKey,
	"ntfy-token":          "Bearer " + ntfyToken,
	"google-chat-address": recipeSecrets["google-chat-address"] + publishertest.GoogleChatReplies,
}

// vendorSite is a world with one recipe, and the stand-in that the recipe's Name stands for.
type vendorSite struct {
	*world
	entry    string        // the recipe's text in the settings
	hold     time.Duration // its HoldSeconds
	server   *publishertest.Receiver
	pager    *publishertest.PagerDuty
	now      *publishertest.ServiceNow
	jira     *publishertest.Jira
	ntfy     *publishertest.Ntfy
	tokens   *publishertest.OAuth
	messages func() []publishertest.Message
}

// atVendorHost changes nothing in the entry but the server's name, adds the stand-in's certificate,
// and returns the entry's text.
func (r recipe) atVendorHost(t *testing.T) string {
	address, err := url.Parse(r.text("Url"))
	if err != nil {
		t.Fatal(err)
	}
	if r["Type"] != nil {
		r["Url"], r["CaFile"] = "https://"+vendorHost+address.Path, "vendor.crt"
	}
	if r["CloseUrl"] != nil {
		r["CloseUrl"] = strings.Replace(r.text("CloseUrl"), address.Host, vendorHost, 1)
	}
	if r["Type"] == "azure-logs" {
		r["Authority"] = r["Url"]
	}
	if r["TokenUrl"] != nil {
		r["TokenUrl"] = "https://" + vendorHost + "/token"
	}
	entry, _ := json.Marshal(r) // it was read from JSON
	return string(entry)
}

// withRecipe runs f in a world that has the entry and its stand-in.
func withRecipe(t *testing.T, r recipe, s site, f func(v *vendorSite)) {
	cert, err := publishertest.SelfSigned(publishertest.LeafOptions{
		Hosts:     []string{vendorHost},
		NotBefore: time.Unix(0, 0),
		NotAfter:  time.Now().AddDate(1, 0, 0),
	})
	if err != nil {
		t.Fatal(err)
	}
	secrets := maps.Clone(recipeSecrets)
	if r["Type"] == "webhook" {
		maps.Copy(secrets, pastedSecrets)
	}
	s.home = t.TempDir()
	for _, id := range []string{"primary", "secondary"} {
		for name, secret := range secrets {
			rig.WriteSecret(t, filepath.Join(s.home, id), name, secret)
		}
		rig.WriteSecret(t, filepath.Join(s.home, id), "vendor.crt", string(cert.CertPEM))
	}
	entry := r.atVendorHost(t)
	s.settings += fmt.Sprintf(`%s "Destinations": [%s],`, quick, entry)
	inWorld(t, s, func(w *world) {
		seconds, _ := r["HoldSeconds"].(float64)
		v := &vendorSite{world: w, entry: entry, hold: time.Duration(seconds) * time.Second}
		v.standIn(r)
		ln, err := w.net.Listen(vendorHost + ":443")
		if err != nil {
			t.Fatal(err)
		}
		v.server.Serve(tls.NewListener(ln, &tls.Config{Certificates: []tls.Certificate{cert.TLS}}))
		defer v.server.Close()
		w.pass(20 * time.Second) // a pager and a chat get what changes after their start
		f(v)
	})
}

func (v *vendorSite) standIn(r recipe) {
	switch r["Name"] {
	case "default":
		v.server = v.lams[0]
	case "hook", "chat":
		hook := publishertest.Webhook{}
		if r["Headers"] != nil {
			hook.Headers = map[string]string{"X-Key": recipeSecrets["hook-key"]}
		}
		v.server = publishertest.NewWebhook(hook)
	case "tickets":
		v.server = publishertest.NewWebhook(publishertest.Webhook{Body: "object"})
	case "incidents":
		v.server = publishertest.NewApex(publishertest.Apex{Key: recipeSecrets["apex-key"]})
	case "azure":
		v.server = publishertest.NewAzure(publishertest.AzureOptions{
			TenantID: r.text("TenantId"),
			ClientID: r.text("ClientId"),
			Secret:   recipeSecrets["azure-secret"],
		}).Receiver
	case "pagerduty":
		v.pager = publishertest.NewPagerDuty(recipeSecrets["pagerduty-key"])
		v.pager.Configure(publishertest.PagerSetup{APIKey: recipeSecrets["pagerduty-api-key"]})
		v.server = v.pager.Receiver
	case "servicenow":
		v.now = publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(r *http.Request) bool {
			_, password, _ := r.BasicAuth()
			return r.Header.Get("x-sn-apikey") == recipeSecrets["servicenow-key"] || password == recipeSecrets["servicenow-password"]
		}})
		v.server = v.now.Receiver
	case "events", "now":
		v.oauthStandIn(r)
	case "slack":
		slack := publishertest.NewSlack()
		v.server, v.messages = slack.Receiver, slack.Messages
	case "teams":
		teams := publishertest.NewTeams()
		v.server, v.messages = teams.Receiver, teams.Messages
	case "jira":
		v.jira = publishertest.NewJira()
		v.server = v.jira.Receiver
	case "ntfy":
		v.ntfy = publishertest.NewNtfy(publishertest.NtfySetup{Tokens: map[string]string{ntfyToken: ntfyTopic}})
		v.server = v.ntfy.Receiver
	case "google-chat":
		space := publishertest.NewGoogleChat()
		v.server = space.Receiver
		v.messages = space.Messages
	case "mattermost":
		channel := publishertest.NewMattermost()
		v.server = channel.Receiver
		v.messages = channel.Messages
	default:
		v.t.Fatalf("the entry %v has no stand-in", r["Name"])
	}
}

// seen is what a person sees at the receiver: a word for each incident, alert or message.
func (v *vendorSite) seen() string {
	var words []string
	switch {
	case v.pager != nil:
		for _, i := range v.pager.Incidents() {
			words = append(words, i.Status)
		}
	case v.now != nil:
		for _, a := range v.now.Alerts() {
			words = append(words, map[bool]string{false: "open", true: "closed"}[a.Closed])
		}
	case v.jira != nil:
		for _, a := range v.jira.Alerts() {
			words = append(words, map[bool]string{false: "open", true: "closed"}[a.Closed])
		}
	case v.ntfy != nil:
		for _, n := range v.ntfy.Notifications() {
			words = append(words, fmt.Sprint("priority-", n.Priority))
		}
	case v.messages != nil:
		for _, m := range v.messages() {
			word, _, _ := strings.Cut(strings.TrimLeft(m.Text, "🔴🟡🔵✅ "), ":")
			words = append(words, word)
		}
	default:
		return v.lastState()
	}
	return strings.Join(words, " ")
}

// lastState is that of the only alert, at a receiver that keeps events.
func (v *vendorSite) lastState() string {
	all := v.server.Received()
	if len(all) == 0 {
		return ""
	}
	last := all[len(all)-1]
	var ticket struct{ Action string }
	if json.Unmarshal(last.Body, &ticket); ticket.Action != "" {
		return fmt.Sprint(len(all), ":", ticket.Action)
	}
	return fmt.Sprint(last.ResolutionState)
}

// sees lets the time pass in which the slowest destination gets a change.
func (v *vendorSite) sees(after, want string) {
	v.t.Helper()
	v.pass(20 * time.Second)
	if got := v.seen(); got != want {
		v.t.Fatalf("after %s: got %q, want %q; the status: %s", after, got, want, v.status(v.leader()).Verdict.Text)
	}
}

// releasedRecipes are the webhook recipes in the manual of an earlier commit.
func releasedRecipes(t *testing.T, commit string) []recipe {
	text, err := os.ReadFile("testdata/recipes-" + commit + ".jsonc")
	if err != nil {
		t.Fatal(err)
	}
	return parseRecipes(t, string(text))
}

// pastedRecipe is the webhook that the manual printed before this receiver had a type of its own.
func pastedRecipe(t *testing.T, name string) recipe {
	return findRecipe(releasedRecipes(t, "55f3450"), name)
}

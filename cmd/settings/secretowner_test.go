package settings

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/kit/lists"
)

// ownedSecrets has every key with an address, and each edit below matches it once.
const ownedSecrets = `{
"ScomServers": [
	{"ScomAddressHost": "scom1", "Domain": "C", "UserId": "svc", "Password": "plain:scom1", "ProxyUrl": "http://proxy1"},
	{"Url": "https://scom2/OperationsManager", "UserId": "C\\two", "Password": "plain:scom2", "ProxyUrl": "plain:scom2proxy"}],
"MoogServers": [
	{"MoogUrl": "https://lam1/events", "Username": "one", "Password": "plain:lam1"},
	{"MoogIp": "lam2", "MoogPort": 8888, "IsSslEnabled": true, "Username": "two", "Password": "plain:lam2",
	 "IsProxyRequired": true, "MoogProxyIP": "proxy2", "MoogProxyPort": 3128, "ProxyUsername": "p", "ProxyPassword": "plain:lam2proxy"}],
"AuthTokenRequired": true, "AuthTokenCode": "plain:token",
"Destinations": [
	{"Name": "hook", "Type": "webhook", "Url": "https://hook/in", "UrlSecret": "plain:path", "Headers": {"K": "plain:header"}, "Body": "object",
	 "BodySecrets": {"k": "plain:body"}, "TokenUrl": "https://idp/token", "ClientId": "c", "ClientSecret": "plain:client", "ProxyUrl": "http://proxy3"},
	{"Name": "pd", "Type": "pagerduty", "RoutingKey": "plain:routing", "ApiKey": "plain:api", "SyncBack": ["close"], "ApiUrl": "https://pd"},
	{"Name": "now", "Type": "servicenow", "Url": "https://now", "Username": "three", "Password": "plain:now"},
	{"Name": "az", "Type": "azure-logs", "Url": "https://az", "RuleId": "dcr-00000000000000000000000000000000", "Stream": "Custom-A",
	 "Authority": "https://login", "TenantId": "t", "ClientId": "app", "ClientSecret": "plain:azure"}]
}`

var ownerEdits = []struct {
	key, old, edited string
	left             string // the secrets that must not follow
	warnings         int    // if they are entered again
}{
	{"ScomAddressHost", `"scom1"`, `"new"`, "scom1", 1},
	{"ScomAddressHost", `"scom1"`, `"SCOM1"`, "", 0},
	{"Domain", `"C"`, `"D"`, "scom1", 0},
	{"UserId", `"svc"`, `"new"`, "scom1", 0},
	{"ProxyUrl", `"http://proxy1"`, `"http://new"`, "scom1", 1},
	{"ProxyUrl", `"http://proxy1"`, `"env:SC_TEST_NOT_SET"`, "", 1},
	{"ProxyUrl", `"http://proxy1"`, `""`, "", 0},
	{"Url", `"https://scom2`, `"https://new`, "scom2 scom2proxy", 1},
	{"MoogUrl", `"https://lam1`, `"https://new`, "lam1 token", 2},
	{"MoogUrl", `"https://lam1/events`, `"https://lam1/other`, "lam1", 0},
	{"Username", `"one"`, `"new"`, "lam1", 0},
	{"MoogIp", `"lam2"`, `"new"`, "lam2 token", 2},
	{"MoogPort", `8888`, `8889`, "lam2 token", 2},
	{"IsSslEnabled", `true`, `false`, "lam2 token", 2},
	{"MoogProxyIP", `"proxy2"`, `"new"`, "lam2 lam2proxy token", 3},
	{"MoogProxyPort", `3128`, `3129`, "lam2 lam2proxy token", 3},
	{"ProxyUsername", `"p"`, `"new"`, "lam2proxy", 0},
	{"IsProxyRequired", `true`, `false`, "", 0},
	{"Url", `"https://hook`, `"http://hook`, "body client header path", 4},
	{"Url", `"https://hook/in`, `"https://hook/other`, "body client header path", 0},
	{"ProxyUrl", `"http://proxy3"`, `"http://new"`, "body client header path", 4},
	{"TokenUrl", `"https://idp`, `"https://new`, "client", 1},
	{"ClientId", `"c"`, `"new"`, "client", 0},
	{"ApiUrl", `"https://pd"`, `"https://new"`, "api", 1},
	{"ApiUrl", `"https://pd"`, `""`, "api", 1},
	{"Name", `"pd"`, `"pd", "Url": "https://new"`, "api routing", 2},
	{"Name", `"pd"`, `"new"`, "", 0},
	{"Name", `"pd"`, `"new", "PreviousName": "pd"`, "", 0},
	{"Name", `"now"`, `"now", "SyncBack": ["close"]`, "", 0},
	{"Name", `"now"`, `"now", "SyncBack": ["close"], "ApiUrl": "https://new"`, "now", 1},
	{"Username", `"three"`, `"new"`, "now", 0},
	{"Authority", `"https://login"`, `"https://new"`, "azure", 1},
	{"TenantId", `"t"`, `"new"`, "azure", 0},
}

func TestNoSecretFollowsAChangedAddress(t *testing.T) {
	set, _ := sealers(t, t.TempDir())
	plainSecret := regexp.MustCompile(`plain:\w+`)
	allSet := []byte(plainSecret.ReplaceAllStringFunc(ownedSecrets, set))
	before, _ := ParseCluster("", []byte(ownedSecrets), Options{})
	secretsIn := func(text []byte) []string {
		return slices.Sorted(slices.Values(plainSecret.FindAllString(string(text), -1)))
	}
	for _, c := range ownerEdits {
		t.Run(c.key+"="+c.edited, func(t *testing.T) {
			text := []byte(strings.Replace(ownedSecrets, `"`+c.key+`": `+c.old, `"`+c.key+`": `+c.edited, 1))
			after, faults := ParseCluster("", text, Options{})
			if len(faults) > 0 || string(text) == ownedSecrets {
				t.Fatalf("the edit does not apply: %v", faults)
			}
			restored := secretsIn(Unmasked(Masked(text), []byte(ownedSecrets)))
			left := lists.Filter(secretsIn(text), func(s string) bool { return !slices.Contains(restored, s) })
			if got := strings.ReplaceAll(strings.Join(left, " "), "plain:", ""); got != c.left {
				t.Errorf("an edit leaves %q behind, want %q", got, c.left)
			}
			for _, p := range RollBackSecrets([][]byte{allSet, Masked(text)}).Kept {
				follows := slices.ContainsFunc(secretFields(text), func(o SecretField) bool { return o.Key == p.Key && slices.Contains(left, o.Reference) })
				if follows && !slices.ContainsFunc(after.NewReceivers(before), func(n NewReceiver) bool { return n.Key == p.Key }) {
					t.Errorf("a rollback keeps %s without a warning", p.Key)
				}
			}
			if got := after.NewReceivers(before); len(got) != c.warnings {
				t.Errorf("got %v, want %d warnings", got, c.warnings)
			}
		})
	}
}

func TestAHiddenSecretStaysWithoutANewReceiver(t *testing.T) {
	const stored = `{"AuthTokenCode": "plain:token", "MoogServers": [{"MoogIp": "lam", "MoogPort": 1, "IsSslEnabled": false, "Password": "plain:lam"}],
"Destinations": [{"Name": "a", "Type": "webhook", "Url": "http://h", "UrlSecret": "plain:a", "ProxyUrl": "plain:http://u:pw@p"},
{"Name": "b", "Type": "slack", "UrlSecret": "plain:b", "ProxyUrl": "http://p"}, {"Name": "c", "Type": "slack", "UrlSecret": "plain:c"}]}
`
	for _, c := range []struct {
		old, edited string
		stays       bool
	}{
		{`"a"`, `"new"`, true},
		{`"b"`, `"B"`, true},
		{"false", "true", true},
		{"http://h", "https://h", true},
		{"plain:http://u:pw@p", "http://p", true},
		{"}],", `}, {"MoogUrl": "https://new"}],`, true},
		{"}]}", `}, {"Name": "copy", "Type": "webhook", "Url": "http://h", "UrlSecret": "plain:a"}]}`, true},
		{"}],", `}, {"MoogUrl": "https://new"}], "AuthTokenRequired": true,`, false},
		{"plain:http://u:pw@p", "http://new", false},
		{`"b"`, `"new"`, false},
		{`"c"`, `"c", "ProxyUrl": "http://p"`, false},
		{`"c"`, `"c", "ProxyUrl": "env:P"`, false},
	} {
		text := strings.Replace(stored, c.old, c.edited, 1)
		if got := Unmasked(Masked([]byte(text)), []byte(stored)); c.stays != (string(got) == text) || c.stays == HasMasks(got) {
			t.Errorf("%s -> %s: got %s", c.old, c.edited, got)
		}
	}
}

func TestEveryAddressKeyIsEdited(t *testing.T) {
	edited := map[string]bool{}
	for _, c := range ownerEdits {
		edited[c.key] = true
	}
	for _, list := range new(Cluster).table() {
		for _, k := range list.sub {
			if strings.Contains(k.accepted, "http://") && !edited[k.name] {
				t.Errorf("%s of %s is an address: add it to ownerOf and to ownerEdits", k.name, list.name)
			}
		}
	}
}

func TestAListThatIsGivenTwiceIsLeftToTheParser(t *testing.T) {
	const text = `{"ScomServers": [{"Password": "plain:(hidden)"}], "ScomServers": []}`
	if got := string(Unmasked([]byte(text), []byte(inUse))); got != text {
		t.Errorf("got %s", got)
	}
}

func TestAnOutdatedPasswordInAProxyUrlIsNamed(t *testing.T) {
	for address, want := range map[string]string{
		`c\\SVC:s3cret@other`: "ScomServers[0].Password", "svc@c.example:s3cret@other": "ScomServers[0].Password", "web:s3cret@proxy": "ScomServers[0].ProxyUrl",
		`C\\svc:n%65w@proxy`: "", `D\\svc:s3cret@proxy`: "", "web:s3cret@other": "", "web:word@proxy": "", "proxy": "",
	} {
		c, faults := ParseCluster("f", []byte(`{
			"ScomServers": [{"ScomAddressHost": "s", "UserId": "C\\svc", "Password": "plain:new", "ProxyUrl": "plain:http://web:word@proxy"}],
			"Destinations": [{"Name": "d", "Type": "webhook", "Url": "https://hook", "ProxyUrl": "plain:http://`+address+`"}]}`), Options{})
		got := strings.Join(c.NewWarnings(new(Cluster)), "\n")
		if len(faults) > 0 || !strings.Contains(got, want) || strings.Contains(got, "Destinations[0].ProxyUrl") != (want != "") || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q and %v, want %q", address, got, faults, want)
		}
	}
}

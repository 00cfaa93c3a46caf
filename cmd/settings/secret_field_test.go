package settings

import (
	"strings"
	"testing"
)

const manySecrets = `{
	"ScomServers": [
		{"ScomAddressHost": "scom1.contoso.com", "Priority": 9, "Domain": "CONTOSO", "UserId": "svc", "Password": "file:a"},
		{"ScomAddressHost": "scom2", "Priority": 1, "UserId": "contoso\\SVC", "Password": "plain:b"},
		{"ScomAddressHost": "scom3", "UserId": "svc@contoso.com", "Password": "env:C"},
		{"ScomAddressHost": "scom4", "Domain": "FABRIKAM", "UserId": "svc", "Password": "file:a"},
		{"ScomAddressHost": "scom5", "Domain": "CONTOSO.COM", "UserId": "svc", "Auth": "kerberos", "KeytabFile": "k"},
		{"ScomAddressHost": "scom6", "UserId": ".\\svc", "Password": "file:a"},
		{"ScomAddressHost": "scom7", "UserId": ".\\svc", "Password": "file:a"}
	],
	"MoogServers": [
		{"MoogUrl": "https://lam1/e", "Username": "svc", "Password": "file:lam", "MoogAddressDisplay": "twin"},
		{"MoogUrl": "https://lam2/e", "Username": "SVC", "Password": "file:lam", "MoogAddressDisplay": "twin"},
		{"MoogUrl": "https://lam3/e", "Username": "svc", "Password": "file:lam", "Destination": "test",
		 "IsProxyRequired": true, "MoogProxyIP": "proxy", "MoogProxyPort": 8080, "ProxyUsername": "CONTOSO\\svc", "ProxyPassword": "file:p"}
	],
	"Destinations": [
		{"Name": "hook", "Type": "webhook", "Url": "https://h/a", "Username": "svc", "Password": "file:h", "Headers": {"X-Key": "file:key"}},
		{"Name": "0", "Type": "webhook", "Url": "https://h/b", "Username": "svc", "Password": "plain:h", "Headers": {"X-Other": "file:key"}},
		{"Name": "ops", "Type": "slack", "UrlSecret": "plain:/services/1"}, // was "UrlSecret": "plain:/services/0"
		{"Name": "dba", "Type": "slack", "UrlSecret": "plain:/services/2", "Filter": "description contains 'ssh://root@'"},
		{"Name": "a", "Type": "webhook", "Url": "https://a", "TokenUrl": "https://idp/t", "ClientId": "app", "ClientSecret": "file:1"},
		{"Name": "b", "Type": "webhook", "Url": "https://b", "TokenUrl": "https://idp/t", "ClientId": "app", "ClientSecret": "file:2"},
		{"Name": "c", "Type": "webhook", "Url": "https://b", "TokenUrl": "https://other/t", "ClientId": "app", "ClientSecret": "file:2"}
	]
}
`

func keysOfPlaces(places []SecretField) string {
	var keys []string
	for _, p := range places {
		keys = append(keys, p.Key)
	}
	return strings.Join(keys, " ")
}

func TestThePlacesOfASecret(t *testing.T) {
	const contoso = "ScomServers[0].Password ScomServers[1].Password ScomServers[2].Password MoogServers[2].ProxyPassword"
	for typed, want := range map[string]string{
		"ScomServers[0].Password":                 contoso,
		"scomservers[SCOM1.contoso.com].PASSWORD": contoso,
		"ScomServers[3].Password":                 "ScomServers[3].Password",
		"ScomServers[5].Password":                 "ScomServers[5].Password",
		"ScomServers[1].ProxyUrl":                 "ScomServers[1].ProxyUrl",
		"MoogServers[1].Password":                 "MoogServers[1].Password MoogServers[0].Password",
		"MoogServers[2].Password":                 "MoogServers[2].Password",
		"authtokencode":                           "AuthTokenCode",
		"Destinations[0].Password":                "Destinations[0].Password Destinations[1].Password",
		"Destinations[hook].headers.x-key":        "Destinations[0].Headers.X-Key Destinations[1].Headers.X-Other",
		"destinations[HOOK].bodysecrets.a.B":      "Destinations[0].BodySecrets.a.B",
		"Destinations[ops].UrlSecret":             "Destinations[2].UrlSecret",
		"Destinations[a].ClientSecret":            "Destinations[4].ClientSecret Destinations[5].ClientSecret",

		"MoogServers[twin].Password":  "matches several entries",
		"ScomServers[7].Password":     "is not the key of a secret",
		"ScomServers[0].UserId":       "is not the key of a secret",
		"Destinations[ops].ApiKey":    "is not the key of a secret",
		"Destinations[hook].Headers":  "is not the key of a secret",
		"Destinations[hook].Headers.": "is not the key of a secret",
	} {
		places, err := FindSecretFields(Masked([]byte(manySecrets)), typed)
		if err != nil && strings.Contains(err.Error(), want) && strings.Contains(err.Error(), "\n  Destinations[0].Headers.X-Key (hook)") {
			continue
		}
		if got := keysOfPlaces(places); got != want {
			t.Errorf("%s: got %q, %v, want %s", typed, got, err, want)
		}
	}
}

// A new secret's key must be listed, or secret set would not find it.
func TestEverySecretKeyHasAPlace(t *testing.T) {
	entries := ""
	for _, name := range TypeNames() {
		entries += `{"Name": "` + name + `", "Type": "` + name + `"},`
	}
	missing := secretKeys()
	for _, p := range secretFields([]byte(`{"ScomServers": [{}], "MoogServers": [{}], "Destinations": [` + entries + `]}`)) {
		delete(missing, p.path[0])
	}
	if len(missing) > 0 {
		t.Errorf("no place for %v", missing)
	}
}

func setTo(t *testing.T, text, key, reference string) string {
	t.Helper()
	places, err := FindSecretFields([]byte(text), key)
	must(t, err)
	for i := range places {
		places[i].Reference = reference
	}
	return string(WithSecrets([]byte(text), places))
}

func TestSettingASecretKeepsCommentsAndLayout(t *testing.T) {
	const hook = `{"Destinations": [{"Name": "h", "Type": "webhook"`
	for _, c := range [][3]string{
		{"AuthTokenCode", `{/* a */ "AuthTokenCode" : /* b */ "file:x" /* c */}`, `{/* a */ "AuthTokenCode" : /* b */ "NEW" /* c */}`},
		{"AuthTokenCode", `{"AuthTokenCode": null}`, `{"AuthTokenCode": "NEW"}`},
		{"AuthTokenCode", "{\r\n\t\"Filter\": \"\" // all\r\n}", "{\r\n\t\"Filter\": \"\", // all\r\n\t\"AuthTokenCode\": \"NEW\"\r\n}"},
		{"AuthTokenCode", "{\n  // why\n  \"Filter\": \"\",\n}", "{\n  // why\n  \"Filter\": \"\",\n  \"AuthTokenCode\": \"NEW\",\n}"},
		{"AuthTokenCode", "{\"Filter\": \"\" // all\n}", "{\"Filter\": \"\", // all\n\"AuthTokenCode\": \"NEW\"\n}"},
		{"Destinations[h].Headers.A", hook + `}]}`, hook + `, "Headers": {"A": "NEW"}}]}`},
		{"Destinations[h].Headers.A", hook + `, "Headers": null}]}`, hook + `, "Headers": {"A": "NEW"}}]}`},
		{`Destinations[h].BodySecrets."\`, hook + `}]}`, hook + `, "BodySecrets": {"\"\\": "NEW"}}]}`},
	} {
		if got := setTo(t, c[1]+"\n", c[0], "NEW"); got != c[2]+"\n" {
			t.Errorf("%s in %q: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

// sealers makes a key in dir, and returns what secret set and secret seal would write.
func sealers(t *testing.T, dir string) (set, seal func(secret string) string) {
	t.Helper()
	key := rotated(t, dir)
	set = func(secret string) string {
		reference, err := SealForSecretSet(secret, key)
		must(t, err)
		return reference
	}
	return set, func(secret string) string { return sealedValue(t, secret, key) }
}

// The command sees only masked settings. Two channels of Slack have one address, which does not tell their hidden secrets apart.
func TestSettingASecretChangesNoOtherHiddenText(t *testing.T) {
	dir := t.TempDir()
	set, _ := sealers(t, dir)
	reference := set("new")
	got := Unmasked([]byte(setTo(t, string(Masked([]byte(manySecrets))), "ScomServers[0].Password", reference)), []byte(manySecrets))
	if want := setTo(t, manySecrets, "ScomServers[0].Password", reference); string(got) != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	c, faults := ParseCluster("", got, Options{Dir: dir})
	if password, err := c.ScomServers[0].Password.Resolve(); password != "new" || err != nil || len(faults) > 0 {
		t.Errorf("got %q, %v, %v", password, err, faults)
	}
}

func TestWhichSecretsARollbackKeeps(t *testing.T) {
	set, seal := sealers(t, t.TempDir())
	references := strings.NewReplacer("SET1", set("1"), "SET2", set("2"), "SEALED", seal("3"))
	scom := func(entries ...string) string { // each is "host user password"
		for i, e := range entries {
			f := strings.Fields(e)
			entries[i] = `{"ScomAddressHost": "` + f[0] + `", "UserId": "` + f[1] + `", "Password": "` + f[2] + `"}`
		}
		return `{"ScomServers": [` + strings.Join(entries, ",") + `]}`
	}
	slack := func(keys string) string { return `{"Destinations": [{"Type": "slack", ` + keys + `}]}` }
	hook := func(headers string) string {
		return `{"Destinations": [{"Name": "h", "Type": "webhook", "Url": "https://h", "Headers": {` + headers + `}}]}`
	}
	token := func(lams, reference string) string {
		return `{"MoogServers": [` + lams + `], "AuthTokenCode": "` + reference + `"}`
	}
	const (
		first, second = "ScomServers[0].Password", "ScomServers[1].Password"
		lamA, lamB    = `{"MoogUrl": "https://a"},`, `{"MoogUrl": "https://b"},`
	)
	for name, c := range map[string]struct {
		newestFirst        []string
		kept, old, dropped string
	}{
		"the same owner":      {[]string{scom("a u SET1"), scom("a u plain:(hidden)")}, first, "", ""},
		"set twice":           {[]string{scom("a u SET2"), scom("a u SET1")}, first, "", ""},
		"set before":          {[]string{scom("a u SET1", "b u SET1"), scom("a u SET1", "c u SET1")}, "", "", ""},
		"written differently": {[]string{scom(`A D\\U SET1`), scom("a u@d.com file:x")}, first, "", ""},
		"moved":               {[]string{scom("b v file:y", "a u SET1"), scom("a u file:x", "b v file:y")}, first, "", ""},
		"another address":     {[]string{scom("b u SET1"), scom("a u file:x")}, "", first, ""},
		"another account":     {[]string{scom("a v SET1"), scom("a u file:x")}, "", first, ""},
		"a server returns":    {[]string{scom("a u SET1"), scom("a u file:x", "b u file:x")}, first, second, ""},
		"a server goes":       {[]string{scom("a u SET1", "b u SET1"), scom("a u file:x")}, first, "", ""},
		"an account goes":     {[]string{scom("a u file:x", "b v SET1"), scom("a u file:x")}, "", "", second},
		"by config apply":     {[]string{scom("a u SEALED"), scom("a u file:x")}, "", "", ""},
		"undone before":       {[]string{scom("a u file:x"), scom("a u SET1"), scom("a u file:x")}, "", "", ""},
		"a renamed destination": {
			[]string{slack(`"Name": "b", "PreviousName": "a", "UrlSecret": "SET1"`), slack(`"Name": "a", "UrlSecret": "file:x"`)},
			"Destinations[0].UrlSecret", "", "",
		},
		"renamed without PreviousName": {
			[]string{slack(`"Name": "b", "UrlSecret": "SET2"`), slack(`"Name": "b", "UrlSecret": "SET1"`), slack(`"Name": "a", "UrlSecret": "SET1"`)},
			"Destinations[0].UrlSecret", "", "",
		},
		"a proxy returns": {
			[]string{slack(`"Name": "a", "UrlSecret": "SET1"`), slack(`"Name": "a", "UrlSecret": "file:x", "ProxyUrl": "http://p"`)},
			"Destinations[0].UrlSecret", "", "",
		},
		"another channel": {
			[]string{slack(`"Name": "b", "UrlSecret": "SET1"`), slack(`"Name": "a", "UrlSecret": "file:x"`)},
			"", "Destinations[0].UrlSecret", "",
		},
		"added by secret set":   {[]string{hook(`"K": "SET2"`), hook(`"K": "SET1"`), hook("")}, "Destinations[0].Headers.K", "", ""},
		"added by config apply": {[]string{hook(`"K": "SET1"`), hook(`"K": "file:x"`), hook("")}, "", "", "Destinations[0].Headers.K"},
		"one LAM more":          {[]string{token(lamA+lamB, "SET1"), token(lamA, "file:x")}, "AuthTokenCode", "", ""},
		"one LAM fewer":         {[]string{token(lamA, "SET1"), token(lamA+lamB, "file:x")}, "AuthTokenCode", "", ""},
		"other LAMs":            {[]string{token(lamB, "SET1"), token(lamA, "file:x")}, "", "AuthTokenCode", ""},
	} {
		var versions [][]byte
		for _, text := range c.newestFirst {
			versions = append(versions, []byte(references.Replace(text)))
		}
		r := RollBackSecrets(versions)
		if got, want := [3]string{keysOfPlaces(r.Kept), keysOfPlaces(r.Reverted), keysOfPlaces(r.Dropped)}, [3]string{c.kept, c.old, c.dropped}; got != want {
			t.Errorf("%s: kept, old and dropped are %q, want %q", name, got, want)
		}
		for _, p := range r.Kept {
			if !strings.Contains(string(versions[0]), p.Reference) || !strings.Contains(string(WithSecrets(versions[len(versions)-1], r.Kept)), p.Reference) {
				t.Errorf("%s: %s does not get the secret in use", name, p.Key)
			}
		}
	}
}

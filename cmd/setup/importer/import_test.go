package importer

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares with a file in testdata.
func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Errorf("%s differs (-update rewrites it); got\n%s", name, got)
	}
}

const goodCluster = `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "env:P"}], "MoogServers": [{"MoogUrl": "https://m/"}]}`

func original(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "testdata", "original.json"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func mustImport(t *testing.T, text string, answers map[string]string, legacy LegacyState) ([]byte, []Finding) {
	t.Helper()
	out, report, err := Import("old.json", []byte(text), answers, legacy)
	if err != nil {
		t.Fatal(err)
	}
	return out, report
}

func TestKeysAreImportedInAnyLetterCase(t *testing.T) {
	text := original(t)
	want, wantReport, _ := Import("old.json", []byte(text), map[string]string{"ScomServers[0].Password": "env:P"}, LegacyState{})

	typed := strings.NewReplacer(`"MoogUrl"`, `"MoogURL"`, `"Password"`, `"password"`, `"ScomServers"`, `"SCOMServers"`).Replace(text)
	got, report, err := Import("old.json", []byte(typed), map[string]string{"scomservers[0].password": "env:P"}, LegacyState{})
	if err != nil || typed == text || string(got) != string(want) || !slices.Equal(report, wantReport) {
		t.Errorf("got the error %v, the report %v and\n%s", err, report, got)
	}
}

func TestImportListsWhatIsLeftToAnswer(t *testing.T) {
	out, report := mustImport(t, original(t), nil, LegacyState{})
	var lines []string
	var open, secrets []string
	for _, f := range report {
		lines = append(lines, f.String())
		if f.Open {
			open = append(open, f.Key)
		}
		if f.Secret {
			secrets = append(secrets, f.Key)
		}
	}
	golden(t, "import.report", []byte(strings.Join(lines, "\n")+"\n"))
	golden(t, "import.json", out)
	if want := []string{"ScomServers[0].Password", "MoogServers[1]"}; !slices.Equal(open, want) {
		t.Errorf("left to answer: %q, want %q", open, want)
	}
	if want := []string{"ScomServers[0].Password"}; !slices.Equal(secrets, want) {
		t.Errorf("secrets: %q, want %q", secrets, want)
	}
	if !strings.Contains(strings.Join(lines, "\n"), "PollCriteriaDateFormat: is not used") {
		t.Error("the date format is not named")
	}
	if strings.Contains(string(out), "bm90IGEgcGFzc3d") || strings.Contains(string(out), "bm9yIGlzIHRoaXM") {
		t.Error("the encrypted passwords are still there")
	}
}

func TestAProxyPasswordIsNeededOnlyIfTheProxyIsUsed(t *testing.T) {
	for lam, want := range map[string]bool{
		`"MoogUrl": "https://moog/e", "IsProxyRequired": true`:  true,
		`"MoogIp": "moog", "IsProxyRequired": "True"`:           true,
		`"MoogUrl": "https://moog/e", "IsProxyRequired": false`: false,
		`"IsProxyRequired": true`:                               false,
	} {
		out, report, err := Import("old.json", []byte(`{"MoogServers": [{`+lam+`, "ProxyPassword": "encrypted-text"}]}`), nil, LegacyState{})
		if err != nil || strings.Contains(string(out), "encrypted-text") {
			t.Fatalf("%s: %v\n%s", lam, err, out)
		}
		if got := slices.ContainsFunc(report, func(f Finding) bool { return f.Secret }); got != want {
			t.Errorf("%s: asks for the password: got %v, want %v", lam, got, want)
		}
	}
}

func TestImportAnsweredIsGood(t *testing.T) {
	answers := map[string]string{
		"ScomServers[0].Password":      "env:SCOM",
		"MoogServers[1].ProxyPassword": "file:proxy",
		"MoogServers[1].MoogUrl":       "https://moog2/events/scom",
		"MoogServers[1].MoogProxyIP":   "10.0.0.9",
		"CriteriaDateForm":             "space",
		"ScomServers[0].CaFile":        "ca.pem",
	}
	out, report := mustImport(t, original(t), answers, LegacyState{})
	for _, f := range report {
		if f.Open {
			t.Errorf("still open: %s", f)
		}
	}
	c, faults := settings.ParseCluster("imported", out, settings.Options{Dir: "/etc/sc"})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	if got := c.ScomServers[0]; got.Url != "https://CONTOSO-SCOM01/OperationsManager" || got.Password.String() != "env:SCOM" ||
		got.CaFile != filepath.Join("/etc/sc", "ca.pem") {
		t.Errorf("the console became %+v", got)
	}
	if got := c.MoogServers[1]; got.Address != "https://moog2/events/scom" || got.Proxy != "10.0.0.9:3128" ||
		got.ProxyPassword.String() != "file:"+filepath.Join("/etc/sc", "proxy") {
		t.Errorf("the second LAM became %+v", got)
	}
	if c.MaxPayloadBytes() != 10<<20 || c.CriteriaDateForm != "space" || c.Version != "4.3 (Advanced)" {
		t.Errorf("not taken over: %v, %v, %v", c.MaxPayloadSizeInMB, c.CriteriaDateForm, c.Version)
	}
}

// TestImportAnsweredByHand is the other way: the result is edited.
func TestImportAnsweredByHand(t *testing.T) {
	out, _ := mustImport(t, original(t), nil, LegacyState{})
	if _, faults := settings.ParseCluster("imported", out, settings.Options{}); len(faults) != 1 || faults[0].Key != "ScomServers[0].Password" {
		t.Errorf("unanswered: got %v, want the console's password alone", faults)
	}
	edited := strings.Replace(string(out), `"Password": ""`, `"Password": "env:SCOM"`, 1)
	c, faults := settings.ParseCluster("imported", []byte(edited), settings.Options{})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	if d := c.AllDestinations(); len(d) != 1 || len(d[0].Endpoints) != 1 {
		t.Errorf("got %+v, want the one LAM that has an address", d)
	}
}

func TestImportReportsWhatHasChanged(t *testing.T) {
	const text = `// mine
{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogIp": "m", "IsSslEnabled": true}],
"IsActiveEventPolling": true, "AmountOfTimeouts": 0, "Unheard": 1}`
	out, report := mustImport(t, text, nil, LegacyState{})
	var got []string
	for _, f := range report {
		got = append(got, f.String())
	}
	want := []string{
		"line 2: ScomServers[0].ScomAddressHost: is now the web console's host (SCOM 1801 or later), https://s/OperationsManager; ports 5723 and 5724 are no longer used; if the console has another address, set Url. For an older SCOM, or one without a web console: --api sdk",
		"line 3: IsActiveEventPolling: was true and is now false: SCOM provides events only through its SDK, not through a web console. To read them, import " +
			"with --api sdk, or add an SDK gateway to ScomServers (docs/scom.md) and set it to true",
		"line 3: AmountOfTimeouts: 0 is too small (accepted: -1 for no limit, or 1 to 1000000)",
		"line 3: Unheard: unknown key, and no known key is similar",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(want, "\n\t"))
	}
	if !strings.HasPrefix(string(out), "// mine\n") || !strings.Contains(string(out), `"IsActiveEventPolling": false`) {
		t.Errorf("the result is\n%s", out)
	}
}

func TestImportRefusesWhatItCannotUse(t *testing.T) {
	_, bare := settings.ParseSecret("hunter2", "")
	for _, c := range []struct {
		text    string
		answers map[string]string
		want    string
	}{
		{`{"a": `, nil, "old.json:1: is not JSON: the file ends too early: a bracket, a quotation mark or a comment is not closed"},
		{`[]`, nil, "old.json: it must be one object: { ... }"},
		{``, nil, "old.json: the file is empty"},
		{`{}`, map[string]string{"ScomServers[0].Password": "hunter2"}, "answer for ScomServers[0].Password: " +
			bare.Error() + " (accepted: " + settings.AcceptedSecretForms + ")"},
		{`{}`, map[string]string{"ScomServers[0].Url": "x"}, "answer for ScomServers[0].Url: old.json has no ScomServers[0]"},
		{`{}`, map[string]string{"ScomServers[0]": "x"}, "answer for ScomServers[0]: old.json has no such place"},
		{`{"MoogServers": []}`, map[string]string{"MoogServers": "x"}, "answer for MoogServers: it is not a single value"},
	} {
		_, _, err := Import("old.json", []byte(c.text), c.answers, LegacyState{})
		if err == nil || err.Error() != c.want {
			t.Errorf("%s %v\ngot  %v\nwant %s", c.text, c.answers, err, c.want)
		}
	}
}

func TestAddServersKeepsTheRest(t *testing.T) {
	out, err := AddServers([]byte(goodCluster), []string{`{"ScomAddressHost": "s2", "UserId": "u", "Password": "env:X"}`}, []string{`{"MoogUrl": "https://m2/"}`})
	if err != nil {
		t.Fatal(err)
	}
	c, faults := settings.ParseCluster("f", out, settings.Options{})
	if len(faults) > 0 || len(c.ScomServers) != 2 || len(c.MoogServers) != 2 || c.MoogServers[1].Address != "https://m2/" {
		t.Errorf("got %v\n%s", faults, out)
	}
}

package settings

import (
	"slices"
	"testing"
)

func TestWhatDoesNotFitApiSDKIsTold(t *testing.T) {
	runBrokenClusters(t, []broken{
		replaced(`"scom1"`, `"scom1", "Api": "sdk"`),
		replaced(`"scom1"`, `"scom1:5724", "Api": "SDK"`),
		replaced(`"scom1"`, `"[fd00::1]", "Api": "sdk"`),
		replaced(`"scom1"`, `"scom1", "Api": "soap"`,
			`SCC.json:3: ScomServers[0].Api: "soap" is not a valid value (accepted: rest, sdk)`),
		replaced(`"scom1"`, `"", "Api": "sdk", "Url": "https://gateway:8087/OperationsManager"`,
			`SCC.json:3: ScomServers[0].ScomAddressHost: is empty: with Api sdk it is the management server`,
			`SCC.json:3: ScomServers[0].Url: is only used with Api rest, also for an SDK gateway: remove it, or remove Api`),
		replaced(`"scom1"`, `"scom1:443", "Api": "sdk", "Auth": "kerberos", "CaFile": "ca.pem"`,
			`SCC.json:3: ScomServers[0].ScomAddressHost: "scom1:443" is not a management server's name: the SDK has one port, 5724 (accepted: HOST)`,
			`SCC.json:3: ScomServers[0].CaFile: is only used with Api rest: remove it`,
			`SCC.json:3: ScomServers[0].Auth: is only used with Api rest: the SDK takes UserId and Password, or with WinAuthOverride the service's own account (accepted: network)`,
		),
		replaced(`"Password": "env:SCOM"`, `"Api": "sdk"`,
			`SCC.json:3: ScomServers[0].Password: is empty (accepted: `+AcceptedSecretForms+`)`),
	})
}

func TestTheServicesOwnAccountNeedsNoUserWithTheSDK(t *testing.T) {
	text := `{"ScomServers": [{"ScomAddressHost": "scom1", "Api": "sdk"}], "MoogServers": [{"MoogUrl": "https://m/e"}], "WinAuthOverride": true}`
	c, faults := ParseCluster("f", []byte(text), Options{GOOS: "windows"})
	if len(faults)+len(c.Warnings) > 0 {
		t.Fatalf("got %v, %v", faults, c.Warnings)
	}
	cfg, err := c.ScomConfig()
	must(t, err)
	if got := cfg.Consoles[0]; got.URL != "sdk://scom1" || !got.UseCurrentUser || got.Name != "scom1" {
		t.Errorf("got %+v", got)
	}
}

func TestACommandIsTakenApartAsPeopleWriteIt(t *testing.T) {
	for command, want := range map[string][]string{
		``:                                    nil,
		`mono /opt/scomconnector/scomsdk.exe`: {"mono", "/opt/scomconnector/scomsdk.exe"},
		`C:\Program Files\scomconnector\scomsdk.exe`:              {`C:\Program Files\scomconnector\scomsdk.exe`},
		`"C:\Program Files\scomconnector\scomsdk.exe"`:            {`C:\Program Files\scomconnector\scomsdk.exe`},
		`C:\mono\mono.exe "C:\Program Files\scomsdk.exe" --debug`: {`C:\mono\mono.exe`, `C:\Program Files\scomsdk.exe`, "--debug"},
		`\\files\tools\scom connector\scomsdk.exe`:                {`\\files\tools\scom connector\scomsdk.exe`},
		`  mono   "a b.exe"  `:                                    {"mono", "a b.exe"},
	} {
		if got, err := SplitCommand(command); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", command, got, err, want)
		}
	}
	if _, err := SplitCommand(`mono "a b.exe`); err == nil {
		t.Error("a quote without its partner is accepted")
	}
}

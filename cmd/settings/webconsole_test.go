package settings

import "testing"

func TestLinksLeadToAWebConsole(t *testing.T) {
	const (
		sdk     = `{"ScomAddressHost": "ms1", "Api": "sdk", "UserId": "u", "Password": "plain:x", "Priority": 1}`
		gateway = `{"Url": "https://gw:8087/OperationsManager", "UserId": "u", "Password": "plain:x", "Priority": 2}`
		noPath  = `{"Url": "https://gw:8087/", "UserId": "u", "Password": "plain:x", "Priority": 2}`
		console = `{"ScomAddressHost": "web1", "UserId": "u", "Password": "plain:x", "Priority": 3}`
	)
	for keys, want := range map[string]string{
		`"ScomServers": [` + console + "," + sdk + "," + gateway + "]":                         "https://web1/OperationsManager",
		`"ScomServers": [` + sdk + "," + gateway + "]":                                         "",
		`"WebConsoleUrl": "https://scom/OperationsManager/", "ScomServers": [` + console + "]": "https://scom/OperationsManager",

		`"ScomServers": [` + noPath + "," + console + "]": "https://web1/OperationsManager",
	} {
		c, faults := ParseCluster("f", []byte(`{"MoogServers": [{"MoogUrl": "https://m/e"}], `+keys+"}"), Options{})
		if got := c.WebConsoleLink(); len(faults) > 0 || got != want {
			t.Errorf("%s: got %q and %v, want %q", keys, got, faults, want)
		}
	}
}

package normalise

import (
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func TestANameWithoutADotMatchesInAnyDomain(t *testing.T) {
	alerts := []*alert.Alert{
		{PrincipalName: "SQL07.contoso.corp", NetbiosComputer: "SQL07"},
		{PrincipalName: "sql07"},
		{ObjectPath: alert.WatchersPath, ObjectDisplayName: "sql07.contoso.corp"},
		{ObjectPath: "sql07.contoso.corp.SALES", ObjectDisplayName: "Orders"},
	}
	for filter, want := range map[string]bool{
		"host == 'sql07'": true, "'SQL07' == host": true, "lower(host) == 'sql07'": true, "host != 'sql07'": false,
		"host in ['web1.contoso.corp', 'sql07']": true, "host not in ['sql07']": false, "host in split('web1,sql07', ',')": true,
		"let ours = ['sql07']; host in ours": true, "any(['sql07'], host == #)": true,
		"host == 'sql0'": false, "host == 'sql07.contoso'": false, "host != 'sql08'": true, "host == ''": false, "host == nil": false,
	} {
		for _, a := range alerts {
			if got := MustCompile(t, Config{Filter: filter}).Wants(a); got != want {
				t.Errorf("%s for %s: got %t", filter, a.Host, got)
			}
		}
	}
}

func TestOtherComparisonsWithHostStayExact(t *testing.T) {
	a := &alert.Alert{PrincipalName: "sql07.contoso.corp", NetbiosComputer: "sql07"}
	for _, filter := range []string{"host == netbiosComputer", "let n = netbiosComputer; host == n", "principalName == 'sql07'"} {
		if MustCompile(t, Config{Filter: filter}).Wants(a) {
			t.Errorf("%s matches", filter)
		}
	}
	n := MustCompile(t, Config{Mapping: map[string]string{"signature": "host == 'sql07' ? 'short' : 'exact'"}})
	if got := decode(t, n, a)["signature"]; got != "exact" {
		t.Errorf("the Mapping gives %v", got)
	}
}

func TestFieldsThatOnlyAgentsFillAreWarnedOf(t *testing.T) {
	for filter, want := range map[string]bool{
		"netbiosComputer == 'sql07'": true, "principalName endsWith '.contoso.corp'": true, "host == 'sql07'": false,
	} {
		remarks := MustCompile(t, Config{Filter: filter}).Warnings()
		got := slices.ContainsFunc(remarks, func(r Warning) bool { return r.Guess && strings.Contains(r.Text, "use host instead") })
		if got != want || len(remarks) > 0 != want {
			t.Errorf("%s: got %v", filter, remarks)
		}
	}
}

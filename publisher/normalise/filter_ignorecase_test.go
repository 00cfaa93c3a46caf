package normalise

import (
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func mixedCase() *alert.Alert {
	return &alert.Alert{PrincipalName: "SQL09.EMEA.Contoso.com", NetbiosComputer: "SQL09", NetbiosDomain: "Emea", Name: "Disk of sql09", Description: "full"}
}

func TestFiltersIgnoreTheCaseOfHostNames(t *testing.T) {
	for _, filter := range []string{
		`host == 'sql09.emea.contoso.COM'`, `'sql09' == netbiosComputer`, `not (netbiosDomain != 'EMEA')`, `host != 'sql0'`, `host != nil`,
		`netbiosComputer in ['a', 'Sql09']`, `netbiosComputer not in ['sql0']`, `'sql09' in [host, netbiosComputer]`,
		`netbiosComputer in split('a,Sql09', ',')`, `netbiosComputer in {'Sql09': 1}`, `{'Sql09': 'A'}[netbiosComputer] == 'A'`,
		`host startsWith 'sql'`, `principalName endsWith '.emea.contoso.com'`, `host contains '.emea.'`, `name contains netbiosComputer`,
		`host not startsWith 'emea'`, `host not endsWith 'emea'`, `host not contains 'apac'`, `'sql01' < netbiosComputer < 'sql10'`,
		`host matches '^web|^sql\\d+\\D'`, `host not matches '(?-i)^sql'`, `any(['^web', '^sql'], host matches #)`,
		`lower(host) startsWith 'sql'`, `upper(host) endsWith '.COM'`, `upper(netbiosComputer) in ['SQL09']`, `upper(host) matches 'COM$'`,
		`host[:3] == 'sql'`, `split(host, '.')[1] == 'Emea'`, `'Emea' in split(host, '.')`, `any(split(host, '.'), # == 'Emea')`,
		`split(host, '.')[:2] == ['Sql09', 'Emea']`, `let h = host; h startsWith 'sql'`, `(closed ? '' : host) startsWith 'sql'`,
		`trimSuffix(host, '.emea.contoso.com') == 'SQL09'`, `hasPrefix(host, 'Sql')`, `indexOf(host, 'emea') == 6`, `len(host) == 22`,
		`netbiosComputer + '.x' == 'sql09.X'`, `host startsWith 'sql' ?: false`, `computer startsWith 'sql' and host endsWith 'COM'`,
		`name != 'disk of sql09'`, `let computer = name; computer not startsWith 'disk'`, `(host == '' ? '' : name) not contains 'disk'`,
	} {
		for text, want := range map[string]bool{filter: true, "not (" + filter + ")": false} {
			n := compile(t, Config{Filter: text, ForSCOMEvents: strings.HasPrefix(filter, "computer")})
			if got := n.Wants(mixedCase()); got != want || n.ErrorCount() > 0 {
				t.Errorf("%s: got %v, %v; want %v", text, got, n.LastError(), want)
			}
			if why := n.WhyFiltered(mixedCase()); (len(why) == 0) != want {
				t.Errorf("%s is %v, but its false parts are %v", text, want, why)
			}
		}
	}
}

func TestMappingsKeepTheCaseOfHostNames(t *testing.T) {
	n := compile(t, Config{Filter: `host startsWith 'sql'`, Mapping: map[string]string{"signature": `host startsWith 'sql' ? 'db' : split(host, '.')[0]`}})
	a := mixedCase()
	n.Wants(a)
	if got := decode(t, n, a); got["signature"] != "SQL09" || got["source"] != "SQL09.EMEA.Contoso.com" {
		t.Errorf("got signature %v and source %v, want SCOM's spelling", got["signature"], got["source"])
	}
}

func TestIgnoringCaseAddsNoAllocation(t *testing.T) {
	allocations := func(filter string) float64 {
		x, r := compile(t, Config{Filter: filter}).selectors[0], alertLanguage.newEvaluator(&Config{})
		r.loadAlert(mixedCase(), "SQL09", "")
		return testing.AllocsPerRun(10, func() {
			if _, err := r.evalBool(x.expression); err != nil {
				t.Fatal(err)
			}
		})
	}
	want := allocations(`description == 'x'`)
	for _, filter := range []string{`host == 'X.Y'`, `host in ['X.Y', 'Y.Z']`, `host endsWith 'X'`, `host contains 'X'`, `name == 'x'`, `name in ['x', 'y']`} {
		if got := allocations(filter); got > want {
			t.Errorf("%s: got %v allocations, want %v", filter, got, want)
		}
	}
}

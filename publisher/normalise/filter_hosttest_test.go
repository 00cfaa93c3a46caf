package normalise

import (
	"testing"

	"scomconnector/poller/alert"
)

func TestALeadingHostTestChangesNeitherSelectionsNorErrorCounts(t *testing.T) {
	const fails = "int(name) > 0"
	alerts := []alert.Alert{
		{PrincipalName: "web01.contoso.com"}, {PrincipalName: "WEB01.Contoso.COM"}, {PrincipalName: "web01.fabrikam.com"},
		{PrincipalName: "web01"}, {PrincipalName: "cafe\u0301.contoso.com"}, {},
		{ObjectPath: "sql01.contoso.com.SALES"}, {ObjectPath: "sql01.contoso.com.SALES", Computer: "sql01.contoso.com"},
	}
	for filter, hasTest := range map[string]bool{
		"host endsWith '.contoso.com'":                                true,
		"host endsWith '.SALES'":                                      true,
		"host startsWith 'WEB' and name == '' && !closed":             true,
		"host contains 'sql' and " + fails:                            true,
		"host != 'web01.contoso.com'":                                 true,
		"host in ['web01.contoso.com', 'sql01.contoso.com.SALES']":    true,
		"host == 'web01'":                                             false,
		"host startsWith 'caf\u00e9'":                                 false,
		"host == principalName":                                       false,
		"host startsWith 'sql' or name == ''":                         false,
		"not (host startsWith 'sql')":                                 false,
		"principalName startsWith 'sql'":                              false,
		fails + " and host contains 'sql'":                            false,
		"(host startsWith 'sql' or name == '') and host contains '.'": false,
	} {
		direct, whole := compile(t, Config{Filter: filter}), compile(t, Config{Filter: filter})
		whole.selectors[0].hostTest = nil
		if got := direct.selectors[0].hostTest != nil; got != hasTest {
			t.Errorf("%s has a leading test: %t, want %t", filter, got, hasTest)
		}
		for _, a := range alerts {
			if got, want := direct.Wants(&a), whole.Wants(&a); got != want {
				t.Errorf("%s wants %s: %t, want %t", filter, a.Host, got, want)
			}
		}
		if got, want := direct.ErrorCount(), whole.ErrorCount(); got != want {
			t.Errorf("%s has %d errors, want %d", filter, got, want)
		}
	}
}

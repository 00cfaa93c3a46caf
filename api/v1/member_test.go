package v1

import "testing"

func TestAMemberIsFoundByItsNameOrHost(t *testing.T) {
	members := []Member{
		{Node: "primary", Host: "scomc1.contoso.com"},
		{Node: "secondary", Host: "scomc2.contoso.com"},
		{Node: "witness", Host: "scomc1.fabrikam.com"},
		{Node: "old", Host: "192.0.2.1"},
	}
	for name, want := range map[string]string{
		"primary": "primary", "Primary": "primary", "SCOMC1.contoso.com": "primary", "scomc2": "secondary", "192.0.2.1": "old",
		"scomc1": "", "192": "", "prim": "",
	} {
		if got, err := FindMember(members, name); got.Node != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v, want %q", name, got.Node, err, want)
		}
	}
}

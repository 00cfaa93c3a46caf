package settings

import (
	"fmt"
	"testing"
)

func TestNoTokenFromTakesOnlyAddressesAndNetworks(t *testing.T) {
	const node = `{"NodeID": "n", "Role": "Primary", "ListenAddress": "127.0.0.1:1", "ClusterAddress": "127.0.0.1:2", "DataDir": "data",
		"Members": [{"NodeID": "n", "Role": "Primary", "ClusterAddress": "127.0.0.1:2"}], "Auth": {"NoTokenFrom": [%q]}}`
	for entry, want := range map[string]string{
		"192.0.2.20": "[192.0.2.20/32]", "::ffff:192.0.2.20": "[192.0.2.20/32]", "192.0.2.0/24": "[192.0.2.0/24]", "2001:db8::1": "[2001:db8::1/128]",
		"moog.contoso.com": "", "192.0.2.20:80": "", "192.0.2.0/33": "", "": "",
	} {
		n, faults := ParseNode("node.json", fmt.Appendf(nil, node, entry), "")
		got := fmt.Sprint(n.Auth.NoTokenNetworks())
		if len(faults) > 0 {
			got = ""
		}
		if got != want {
			t.Errorf("%q: got %q and %v, want %q", entry, got, faults, want)
		}
	}
}

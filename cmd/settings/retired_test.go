package settings

import (
	"strings"
	"testing"

	"scomconnector/cluster/peer"
	"scomconnector/deploy/service"
)

func TestARetiredNodeNamesOnlyItsOwnService(t *testing.T) {
	for dir, want := range map[string]string{
		service.HomeOf(""):     "run `scomconnector service uninstall`",
		service.HomeOf("emea"): "run `scomconnector service uninstall --name scomconnector-emea`",
		t.TempDir():            "stop this node",
	} {
		if got := (&Node{Dir: dir}).RetirementNotice(peer.Machine{}).Remedy; !strings.HasPrefix(got, want) {
			t.Errorf("in %s: got %q, want %q", dir, got, want)
		}
	}
}

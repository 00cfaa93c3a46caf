package install

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/windows/registry"
)

func TestTheHostNameHasItsDomain(t *testing.T) {
	key, err := registry.OpenKey(registry.LOCAL_MACHINE, `System\CurrentControlSet\Services\Tcpip\Parameters`, registry.QUERY_VALUE)
	if err != nil {
		t.Fatal(err)
	}
	defer key.Close()
	domain, _, _ := key.GetStringValue("Domain")
	short, _ := os.Hostname()
	want := strings.TrimSuffix(short+"."+domain, ".")
	if got, err := hostname(); err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

package cli

import (
	"errors"
	"io/fs"
	"net/http"
	"strings"
	"testing"

	"scomconnector/api/client"
)

// Who has no node.json at the usual place is told so before anything else: the address that was asked then is only a guess.
func TestWithoutANodeFileThatIsSaidFirst(t *testing.T) {
	for want, missing := range map[string]error{
		"there is no node.json at /etc/x/node.json, so the default address was tried: cannot reach http://127.0.0.1:1": fs.ErrNotExist,
		"this account may not read /etc/x/node.json, so the default address was tried: cannot reach":                   fs.ErrPermission,
	} {
		c := client.New("http://127.0.0.1:1", "")
		c.HTTP.Transport = defaultURLTransport{http.DefaultTransport, "/etc/x/node.json", missing}
		_, err := c.Status(t.Context())
		err = withHint(err)
		var h hintedError
		if !errors.As(err, &h) || !strings.HasPrefix(err.Error(), want) || h.hint == "" {
			t.Errorf("got %v, hint %q, want %s", err, h.hint, want)
		}
	}
}

func TestAServiceIsStartedByTheProgramAsItWasCalled(t *testing.T) {
	for want, called := range map[string][2]string{
		"./scomconnector service start":                   {"./scomconnector", "scomconnector"},
		`.\scomconnector.exe service start --name second`: {`.\scomconnector.exe`, "second"},
		`.\scomconnector.exe service start --gateway`:     {`.\scomconnector.exe`, "scomconnector-gateway"},
	} {
		if got := startCommand(called[0], called[1]); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

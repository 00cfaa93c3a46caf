package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
)

func TestSettingASecretWhileMembersDoNotTellTheirKeys(t *testing.T) {
	t.Parallel()
	const (
		primary   = `{"node": "primary", "publicKey": "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"}`
		secondary = `{"node": "secondary", "unanswered": "secondary is out of contact"}`
	)
	for _, c := range []struct {
		name, members string
		code          int
		errs          string
	}{
		{"one is away", primary + "," + secondary, 0, `^warning: the key of secondary is unknown .*out of contact.*same secret.key as primary.*secret set once`},
		{"all are away", secondary, 1, `^error: nothing was changed:\nthe key of secondary is unknown.*\nhint: start the Primary`},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/v1/config" {
				fmt.Fprint(w, `{"version": 1, "text": "{}"}`)
				return
			}
			fmt.Fprintf(w, `{"members": [%s]}`, c.members)
		}))
		_, errs, code := typed("token", "secret", "set", "AuthTokenCode", "--yes", "--url", s.URL)
		s.Close()
		if code != c.code || !regexp.MustCompile(c.errs).MatchString(errs) {
			t.Errorf("%s: exit code %d, prints\n%s\nwant %d and %s", c.name, code, errs, c.code, c.errs)
		}
	}
}

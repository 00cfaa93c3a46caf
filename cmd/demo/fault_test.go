package demo

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// Each fault that the help names is one that the simulators show, and harms nothing else.
func TestTheDemosFaults(t *testing.T) {
	answers := func(h http.Handler, method, path, body string) int {
		r := httptest.NewRequest(method, path, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w.Code
	}
	const fine, refused = `{"events":[{"signature":"a","severity":5}]}`, `{"events":[{"signature":"Report with a text that is rejected","severity":5}]}`
	account := scomtest.DefaultAccount
	logon := fmt.Sprintf("%q", base64.StdEncoding.EncodeToString([]byte("(Network):"+account.User+":"+account.Password)))
	for name, want := range map[string][3]int{ // of the LAM for a fine event and for the other, and of the console for a log-on
		"lam":   {502, 502, 200},
		"scom":  {200, 200, 503},
		"logon": {200, 200, 401},
		"alert": {200, 400, 200},
	} {
		f, err := FindFault(name)
		if err != nil || !strings.Contains(" "+DescribeFaults(), " "+name+" (") {
			t.Errorf("%s: %v; the help must name it", name, err)
			continue
		}
		s := &environment{group: scomtest.New(scomtest.Options{}), lam: publishertest.New(publishertest.Options{})}
		s.console = s.group.Console(scomtest.ConsoleOptions{})
		f.inject(s)
		got := [3]int{answers(s.lam, "POST", "/", fine), answers(s.lam, "POST", "/", refused), answers(s.console, "POST", "/OperationsManager/authenticate", logon)}
		if got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
	if _, err := FindFault("fire"); err == nil || len(faults) != 4 {
		t.Errorf("got %v for an unknown one, and %d faults", err, len(faults))
	}
}

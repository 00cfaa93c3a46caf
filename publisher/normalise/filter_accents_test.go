package normalise

import (
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func TestAccentsMatchHoweverTheyAreComposed(t *testing.T) {
	spellings := []string{"caf\u00e9", "cafe\u0301"}
	for _, inAlert := range spellings {
		a := &alert.Alert{Name: inAlert, Description: "at the " + inAlert, Computer: inAlert + ".contoso.com"}
		other := &alert.Alert{Name: "cafe", Computer: "cafe.contoso.com"}
		for _, typed := range spellings {
			configs := []Config{{Computers: []string{typed}}, {Computers: []string{"*" + typed + ".*"}}}
			for _, filter := range []string{
				"name == 'X'", "name in ['X', 'b']", "description contains 'X'", "description matches 'X$'",
				"host == 'X'", "host in ['X']", "any(['X'], host startsWith #)", "let n = name; n endsWith 'X'",
			} {
				configs = append(configs, Config{Filter: strings.ReplaceAll(filter, "X", typed)})
			}

			for _, cfg := range configs {
				n := compile(t, cfg)
				if !n.Wants(a) || n.Wants(other) || n.LastError() != nil {
					t.Errorf("%+q%+q does not select just %+q (error: %v)", cfg.Filter, cfg.Computers, inAlert, n.LastError())
				}
				if event, err := n.Append(nil, a); err != nil || !strings.Contains(string(event), "at the "+inAlert) {
					t.Errorf("got the event %+q and the error %v, want SCOM's spelling %+q", event, err, inAlert)
				}
			}
		}
	}
}

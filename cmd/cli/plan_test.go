package cli

import (
	"net/url"
	"strings"
	"testing"

	"scomconnector/api/client"
	"scomconnector/test/freeport"
)

func TestCommandsPrintTheNodesPlan(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ node, command, action, order string }{
		{"led", "cursors rewind --to 2026-01-02T01:00:00Z", "rewind", "to=2026-01-02T01:00:00Z"},
		{"lone", "takeover --force", "takeover", "force=true"},
		{"whole", "transfer secondary", "transfer", "to=secondary"},
		{"whole", "maintenance enter", "maintenance", "action=enter"},
		{"away", "try lam", "try", "what=lam"},
		{"closing", "parked retry 00c0ffee00c0ffe4", "retry-request", "id=00c0ffee00c0ffe4"},
		{"closing", "parked remove 00c0ffee00c0ffe4", "remove-request", "id=00c0ffee00c0ffe4"},
	} {
		node := scenes(t, "http://"+freeport.Reserve(t)) + "/" + c.node
		order, err := url.ParseQuery(c.order)
		if err != nil {
			t.Fatal(err)
		}
		plan, err := client.New(node, "").Plan(t.Context(), c.action, order)
		if err != nil || len(plan.Effects) == 0 {
			t.Fatalf("%s: got the plan %+v, %v", c.action, plan, err)
		}
		out, errs, _ := typed("n\n", append(words(c.command), "--url", node)...)
		if want := strings.Join(plan.Effects, "\n") + "\n"; !strings.Contains(out, want) {
			t.Errorf("%s: got\n%s%s\nwant\n%s", c.command, out, errs, want)
		}
	}
}

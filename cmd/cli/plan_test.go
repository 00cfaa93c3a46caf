package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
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

func TestANodeWithoutPlansGetsOnlyAConfirmedOrder(t *testing.T) {
	for answer, want := range map[string][]string{"n\n": nil, "y\n": {"/api/v1/cursors/rewind"}} {
		var writes []string
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				http.NotFound(w, r)
				return
			}
			writes = append(writes, r.URL.Path)
			_ = json.NewEncoder(w).Encode(v1.Rewound{})
		}))
		_, errs, _ := typed(answer, "cursors", "rewind", "--to", "1h", "--url", node.URL)
		node.Close()
		if !slices.Equal(writes, want) || !strings.Contains(errs, "cannot show what the command will do") {
			t.Errorf("after %q: got the writes %q and %q, want %q and a warning", answer, writes, errs, want)
		}
	}
}

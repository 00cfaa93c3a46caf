package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestARequestThatIsNoLongerParkedDoesNotCountAsRetried(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/parked-requests", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Write([]byte(`{"count": 2, "requests": [{"id": "gone"}, {"id": "parked"}]}`))
	})
	mux.HandleFunc("POST /api/v1/parked-requests/parked/retry", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNoContent)
	})
	node := httptest.NewServer(mux)
	t.Cleanup(node.Close)

	out, errs, code := typed("", "parked", "retry", "--all", "--yes", "--json", "--url", node.URL)
	var got v1.ParkedRequestList
	if err := json.Unmarshal([]byte(out), &got); err != nil || code != exitOK {
		t.Fatalf("exit code %d, %v: %s%s", code, err, out, errs)
	}
	if got.Count != 1 || len(got.Requests) != 1 || got.Requests[0].ID != "parked" {
		t.Errorf("got %s, want only the request that was still parked", out)
	}
}

package failover

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// While HTTPS is turned on node by node, a pair must not take the partner for dead.
func TestANodeThatStillServesHTTPAnswers(t *testing.T) {
	partner := httptest.NewServer(http.NotFoundHandler())
	defer partner.Close()
	if reply := new(Controller).Visit(t.Context(), "https://"+partner.Listener.Addr().String(), nil); !reply.Answers {
		t.Errorf("got %+v, want an answer", reply)
	}
}

package client

import (
	"errors"
	"net"
	"net/http"
	"testing"
)

// failures is a transport that fails with one after the other.
type failures []error

func (f *failures) RoundTrip(*http.Request) (*http.Response, error) {
	err := (*f)[0]
	*f = (*f)[1:]
	return nil, err
}

func TestOnlyAReadIsRepeatedWhenAClosedConnectionHidesTheReason(t *testing.T) {
	reason := errors.New("certificate required")
	for method, want := range map[string]error{http.MethodGet: reason, http.MethodPost: net.ErrClosed} {
		c := New("https://127.0.0.1:1", "")
		c.HTTP.Transport = &failures{net.ErrClosed, reason}
		if err := c.do(t.Context(), request{method: method}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", method, err, want)
		}
	}
}

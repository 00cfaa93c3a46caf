package api

import (
	"context"
	"net/http"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

// fakeStores has one member, which refuses the release that it is asked about.
type fakeStores struct{}

func (fakeStores) Compatibility(_ context.Context, release string) v1.Compatibility {
	return v1.Compatibility{Refused: []string{release}, Members: []v1.MemberStore{{Node: "primary"}}}
}

func (fakeStores) Compact(context.Context) (v1.Compatibility, error) { return v1.Compatibility{}, nil }

func TestCompatibilityIsAboutTheReleaseAndHasNoNull(t *testing.T) {
	w := served{http.MethodGet, "/api/v1/compatibility?release=8674215"}.ask((&node{}).handler(""))
	if body := w.Body.String(); w.Code != http.StatusOK || !strings.Contains(body, `"8674215"`) || strings.Contains(body, "null") {
		t.Errorf("got %d %s", w.Code, body)
	}
}

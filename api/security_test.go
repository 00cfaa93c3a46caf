package api

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

// The limits that docs/security.md promises are the ones in force.
func TestSecurityPageNamesTheLimits(t *testing.T) {
	page, err := os.ReadFile("../docs/security.md")
	if err != nil {
		t.Fatal(err)
	}
	srv := NewServer(http.NotFoundHandler())
	for _, want := range []string{
		fmt.Sprintf("%d KiB of body", maxBodyBytes>>10), fmt.Sprintf("%d KiB of headers", srv.MaxHeaderBytes>>10),
		fmt.Sprintf("%.0f s for the headers, %.0f s for all", srv.ReadHeaderTimeout.Seconds(), srv.ReadTimeout.Seconds()),
		fmt.Sprintf("%d from one network", maxConnectionsPerNetwork), fmt.Sprintf("%d in all", maxConnections),
		fmt.Sprintf("%d being submitted, %d waiting", maxSubmitting, maxWaiting), fmt.Sprintf("scrapes | %d at a time", maxScrapes),
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("docs/security.md does not say %q", want)
		}
	}
}

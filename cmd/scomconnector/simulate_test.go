package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAMistakeInSimulatedSettingsIsRecognisedByItsCauseOrItsReleasedText(t *testing.T) {
	file := filepath.Join(t.TempDir(), "draft.json")
	if err := os.WriteFile(file, []byte(`{"Filtr": 1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for answer, want := range map[string]string{
		`{"error":"in other words","cause":"invalid settings"}`:        "draft.json:1: Filtr",
		`{"error":"not simulated: SCOMConnectorConfig.json:1: Filtr"}`: "draft.json:1: Filtr",
		`{"error":"SCOM does not respond"}`:                            "SCOM does not respond",
	} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, answer, http.StatusServiceUnavailable) }))
		t.Cleanup(srv.Close)
		if _, errs, _ := typed("", "simulate", file, "--url", srv.URL); !strings.Contains(errs, want) {
			t.Errorf("%s: got %s, want %q in it", answer, errs, want)
		}
	}
}

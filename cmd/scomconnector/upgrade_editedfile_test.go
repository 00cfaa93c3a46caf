package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAnEditedFileOnAnyNodeBlocksTheUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		editedHere bool
		standby    string // its answer; empty if it needs a token
		want       string
		blocks     bool
	}{
		"no edit":            {standby: "false"},
		"on this node":       {editedHere: true, standby: "false", want: "file of primary was edited", blocks: true},
		"on the standby":     {standby: "true", want: "file of secondary was edited", blocks: true},
		"unreadable standby": {want: "before you upgrade secondary"},
	} {
		standby := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.standby == "" {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprintf(w, `{"node": "secondary", "config": {"fileEdited": %s}}`, c.standby)
		}))
		status := trio("primary=0.7.0", "secondary=0.7.0", "witness=0.7.0")
		status.Node = "primary"
		status.Config.FileEdited = &c.editedHere
		status.Members[1].URL = standby.URL
		effects := findEditedFiles(t.Context(), &upgradeSite{status: status})
		standby.Close()

		matches := len(effects) == 1 && strings.Contains(effects[0].Text, c.want) && effects[0].Blocks == c.blocks
		if c.want == "" {
			matches = len(effects) == 0
		}
		if !matches {
			t.Errorf("%s: got %+v, want %q, blocking %v", name, effects, c.want, c.blocks)
		}
	}
}

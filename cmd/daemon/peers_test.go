package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// question has every field that a request between nodes may have, as released versions read it.
type question struct {
	Ask      string   `json:"ask"`
	Settings []byte   `json:"settings"`
	After    uint64   `json:"after"`
	Now      bool     `json:"now"`
	Words    []string `json:"words"`
	Standby  string   `json:"standby"`
	Key      string   `json:"key"`
	Stopped  struct {
		Cluster string `json:"cluster"`
		Node    string `json:"node"`
	} `json:"stopped"`
}

// releasedForm fails the test if a node of a released version would overlook a part of the request.
func releasedForm(t *testing.T, request []byte) (q question) {
	in := json.NewDecoder(bytes.NewReader(request))
	in.DisallowUnknownFields()
	if err := in.Decode(&q); err != nil {
		t.Errorf("%s: %v", request, err)
	}
	return q
}

// The requests are written out, so that a renamed call or field fails here and not in a cluster of two versions.
func TestEveryReleasedRequestIsAnswered(t *testing.T) {
	const id = `"5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"`
	for request, want := range map[string]string{
		`{"ask":"work"}`: `"version":1`,
		`{"ask":"settings","settings":"eyJGaWx0ciI6MX0="}`:                  `Filtr`,
		`{"ask":"certificates"}`:                                            `{`,
		`{"ask":"report"}`:                                                  `"level"`,
		`{"ask":"unrecorded","words":["sql07"]}`:                            `"moreWaiting":false`,
		`{"ask":"shown","now":true,"key":` + id + `}`:                       `"Known":false`,
		`{"ask":"history","after":7}`:                                       `{`,
		`{"ask":"clear-stop","stopped":{"cluster":"c","node":"secondary"}}`: `true`,
		`{"ask":"fingerprints"}`:                                            `"byKey"`,
		`{"ask":"mismatch","standby":"secondary"}`:                          `{}`,
	} {
		synctest.Test(t, func(t *testing.T) {
			releasedForm(t, []byte(request))
			answer, err := nodeOf(newFakeCluster(t, 2, "primary", "primary").seeded(""), nil).serveRequest(t.Context(), "secondary", []byte(request))
			if got := fmt.Sprintf("%s %v", answer, err); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s in it", request, got, want)
			}
		})
	}
}

// What one daemon does not know it says, in words that name the cure.
func TestAnUnknownQuestionIsAnsweredWithWhatToDo(t *testing.T) {
	n := nodeOf(newFakeCluster(t, 2, "secondary", "primary"), nil)
	for _, q := range []string{`{"ask":"tea"}`, `no JSON`, ``} {
		if _, err := n.serveRequest(t.Context(), "primary", []byte(q)); err == nil || !strings.Contains(err.Error(), "run the same version on all nodes") {
			t.Errorf("%q: got %v", q, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	early := &node{assembled: make(chan struct{}), opts: n.opts}
	if _, err := early.serveRequest(ctx, "primary", []byte(`{"ask":"work"}`)); err == nil || !strings.Contains(err.Error(), "has not started yet") {
		t.Errorf("a node that is not assembled yet: got %v", err)
	}
}

package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func (*node) Mute(_ context.Context, o v1.MuteOrder, by string) (v1.Mute, error) {
	if o.Destination == "nowhere" {
		return v1.Mute{}, fmt.Errorf("%w: there is no such destination", ErrInvalidMute)
	}
	if o.Object == "rejected" {
		return v1.Mute{}, fmt.Errorf("%w: the object is too long", ErrInvalidMute)
	}
	from := before(0)
	until := from.Add(time.Duration(o.Seconds) * time.Second)
	m := v1.Mute{ID: "1a2b3c4d", MuteSelection: o.MuteSelection, From: from, Until: until, Active: true, By: by, Comment: o.Comment}
	if o.AtEnd == v1.AtEndMonitors {
		m.AtEnd = o.AtEnd
	}
	if o.Host == "split" {
		m.Warning = "secondary has not received it"
	}
	return m, nil
}

func (*node) EndMute(_ context.Context, id, _ string) (v1.Mute, error) {
	switch id {
	case "window-1":
		return v1.Mute{}, fmt.Errorf("%w: it is MuteWindows[0]", ErrMuteWindow)
	case "unknown":
		return v1.Mute{}, fmt.Errorf("%w: %s", ErrMuteNotFound, id)
	}
	return v1.Mute{ID: id, MuteSelection: v1.MuteSelection{Host: "web01"}, From: before(time.Hour), Until: before(0), HeldBack: new(2)}, nil
}

func (*node) ExtendMute(_ context.Context, id string, until time.Time, _ string) (v1.Mute, error) {
	return v1.Mute{ID: id, Until: until}, nil
}

func (n *node) PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
	n.previews.Add(1)
	m, err := n.Mute(ctx, o, "")
	m.ID = ""
	return v1.MutePreview{Mute: m}, err
}

func (*node) Computers(context.Context) []string { return []string{"web01"} }

func TestMutesAreListedAlsoWhenThereAreNone(t *testing.T) {
	n := &node{status: healthy()}
	n.status.Mutes = nil
	for _, path := range []string{"/api/v1/mutes", "/api/v1/status"} {
		if w := ask(n.handler(""), http.MethodGet, path); !strings.Contains(w.Body.String(), `"mutes":[]`) {
			t.Errorf("%s: got %d %s, want an empty list", path, w.Code, w.Body)
		}
	}
	n.status.Mutes = []v1.Mute{{ID: "1a2b3c4d", MuteSelection: v1.MuteSelection{Host: "web01"}}}
	if w := ask(n.handler(""), http.MethodGet, "/api/v1/mutes"); !strings.HasPrefix(w.Body.String(), `{"mutes":[{"id":"1a2b3c4d","host":"web01"`) {
		t.Errorf("got %d %s, want the mute", w.Code, w.Body)
	}
}

func TestTheRoutesOfMutesAnswerAndAudit(t *testing.T) {
	for _, c := range []struct {
		name, request, body string
		code                int
		answer, audit       string
	}{
		{
			name: "add", request: "POST /api/v1/mutes", body: `{"host":"web01","seconds":3600,"comment":"disk swap"}`,
			code: 200, answer: `"by":"alice (operator token)"`, audit: "mute 1a2b3c4d set: alerts on web01, from ",
		},
		{
			name: "refused", request: "POST /api/v1/mutes", body: `{"destination":"nowhere","seconds":60}`,
			code: 422, answer: "nothing was muted: there is no such destination", audit: "mute all alerts at nowhere",
		},
		{
			name: "a mistyped key must not widen the mute", request: "POST /api/v1/mutes", body: `{"server":"web01","destination":"pager","seconds":60}`,
			code: 400, answer: "server", audit: "operator write failed",
		},
		{
			name: "nor must an empty list", request: "POST /api/v1/mutes", body: `{"hosts":[],"destination":"pager","seconds":60}`,
			code: 400, answer: "the list of hosts is empty", audit: "operator write failed",
		},
		{
			name: "a time without a zone", request: "POST /api/v1/mutes", body: `{"host":"web01","until":"2026-01-02 07:00"}`,
			code: 400, answer: "2026-01-02 07:00", audit: "operator write failed",
		},
		{
			name: "preview", request: "POST /api/v1/mutes/preview", body: `{"host":"web01","seconds":60}`,
			code: 200, answer: `"alerts":[]`, audit: "preview of a mute of alerts on web01; nothing was changed",
		},
		{name: "end", request: "DELETE /api/v1/mutes/1a2b3c4d", code: 200, answer: `"heldBack":2`, audit: "mute 1a2b3c4d ended at "},
		{name: "unknown", request: "DELETE /api/v1/mutes/unknown", code: 404, answer: "there is no such mute", audit: "end mute unknown"},
		{name: "window", request: "DELETE /api/v1/mutes/window-1", code: 409, answer: "part of the settings", audit: "end mute window-1"},
	} {
		n := &node{status: healthy(), operators: "s3cret"}
		method, path, _ := strings.Cut(c.request, " ")
		w := send(n.handler(""), method, path, c.body, header("Authorization", "Bearer s3cret"), header(operatorHeader, "alice"))
		if w.Code != c.code || !strings.Contains(w.Body.String(), c.answer) {
			t.Errorf("%s: got %d %s, want %d with %s", c.name, w.Code, w.Body, c.code, c.answer)
		}
		if log := n.log.String(); !strings.Contains(log, c.audit) || !strings.Contains(log, "alice") {
			t.Errorf("%s: the audit is %q, want alice and %q", c.name, log, c.audit)
		}
	}
}

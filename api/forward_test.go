package api

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"scomconnector/poller/kit/lists"
)

// fakeLeader is the leader itself, unless forwarded is set.
type fakeLeader struct {
	forwarded     http.Handler // of the other node that leads
	failedDials   int
	lostResponses int
	requestIDs    []string // of the requests that have arrived there
}

func (l *fakeLeader) Other() string {
	if l.forwarded == nil {
		return ""
	}
	return "primary"
}

func (*fakeLeader) StateIndex() uint64 { return 0 }

func (l *fakeLeader) Connect(ctx context.Context, _ string) (net.Conn, error) {
	if l.failedDials--; l.failedDials >= 0 {
		return nil, AskAgain(ErrNoLeader)
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		r, err := http.ReadRequest(bufio.NewReader(far))
		if err != nil {
			return
		}
		var c caller
		_ = json.Unmarshal([]byte(r.Header.Get(callerHeader)), &c) // the handler reports an error too
		l.requestIDs = append(l.requestIDs, c.RequestID+r.Header.Get("Authorization"))
		w := httptest.NewRecorder()
		l.forwarded.ServeHTTP(w, r.WithContext(WithForwarder(ctx, "secondary")))
		if l.lostResponses--; l.lostResponses < 0 {
			_ = w.Result().Write(far) // the standby reports an error
		}
	}()
	return near, nil
}

func TestAStandbyGivesTheLeadersAnswer(t *testing.T) {
	for _, request := range []string{
		"GET /api/v1/alerts?text=sql", "GET /api/v1" + someAlertPage, "GET /api/v1/alerts/nonsense",
		`POST /api/v1/alerts/send-open {"destination":"pager"}`, `POST /api/v1/mutes {"hots":"web01"}`,
		"POST /api/v1/simulate {}", "PUT /api/v1/config {}", "DELETE /api/v1/mutes/nonsense",
	} {
		_, leader := guarded()
		n, standby := guarded()
		n.leader.forwarded = leader.(Handlers).Forwarded
		want, got := sendAsOperator(leader, request), sendAsOperator(standby, request)
		if got.Code != want.Code || got.Body.String() != want.Body.String() || !reflect.DeepEqual(got.Header(), want.Header()) {
			t.Errorf("%s: got %d %v %s, want %d %v %s", request, got.Code, got.Header(), got.Body, want.Code, want.Header(), want.Body)
		}
		if ids := n.leader.requestIDs; len(ids) != 1 || strings.Contains(ids[0], "operators") {
			t.Errorf("%s: the leader got %q, want one request without the token", request, ids)
		}
	}
}

func sendAsOperator(h http.Handler, request string) *httptest.ResponseRecorder {
	method, rest, _ := strings.Cut(request, " ")
	target, body, _ := strings.Cut(rest, " ")
	return ask(h, method, target, header("Authorization", "Bearer operators"),
		func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(body)) })
}

func TestOnlyARequestThatCannotActTwiceIsRepeatedAfterALostResponse(t *testing.T) {
	const mute, sendOpen = `POST /api/v1/mutes {"host":"web01","seconds":60}`, "POST /api/v1/alerts/send-open {}"
	for _, c := range []struct {
		request                string
		leader                 fakeLeader
		wantCode, wantArrivals int
	}{
		{mute, fakeLeader{lostResponses: 2}, 200, 3},
		{sendOpen, fakeLeader{lostResponses: 1}, 503, 1},
		{sendOpen, fakeLeader{failedDials: 30}, 200, 1},
		{sendOpen, fakeLeader{failedDials: 1000}, 503, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, leader := guarded()
			n, standby := guarded()
			n.leader = c.leader
			n.leader.forwarded = leader.(Handlers).Forwarded
			got := sendAsOperator(standby, c.request)
			ids := n.leader.requestIDs
			if got.Code != c.wantCode || len(ids) != c.wantArrivals || len(lists.Unique(ids)) > 1 {
				t.Errorf("%+v: got %d %s after the requests %q", c, got.Code, got.Body, ids)
			}
		})
	}
}

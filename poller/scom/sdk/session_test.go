package sdk_test

import (
	"encoding/base64"
	"io"
	"net/http"
	"strings"
)

// session is a caller of its own, without our client.
type session struct {
	w      *world
	cookie string
}

func (w *world) newSession() *session {
	w.t.Helper()
	return w.newSessionAs("svc")
}

func (w *world) newSessionAs(user string) *session {
	w.t.Helper()
	s := &session{w: w}
	status, body := s.authenticate(`(Network):CONTOSO\` + user + ":" + password)
	if status != http.StatusOK {
		w.t.Fatalf("log-on: %d %s", status, body)
	}
	return s
}

func (s *session) authenticate(text string) (status int, body string) {
	return s.do("POST", "authenticate", `"`+base64.StdEncoding.EncodeToString([]byte(text))+`"`)
}

func (s *session) do(method, path, body string) (status int, answer string) {
	s.w.t.Helper()
	req, err := http.NewRequestWithContext(s.w.t.Context(), method, s.w.server.URL+"/OperationsManager/"+path, strings.NewReader(body))
	if err != nil {
		s.w.t.Fatal(err)
	}
	if s.cookie != "" {
		req.AddCookie(&http.Cookie{Name: "SCOMSessionId", Value: s.cookie})
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	for _, c := range resp.Cookies() {
		s.cookie = c.Value
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, string(text) + err.Error()
	}
	return resp.StatusCode, string(text)
}

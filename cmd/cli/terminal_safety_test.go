package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/tools/agents"
)

// hostile is a name that somebody has given to an alert, an agent or a member. It would colour the terminal, name its window, hide the line
// before it, turn what follows around, and add a line of its own.
const hostile = "name\x1b[31m\x1b]0;title\x07\u009b1A\r\u202e\nFORGED\u2028FORGED\tcell"

// filled is a value of the type with hostile texts and something in each list.
func filled(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	if t == reflect.TypeFor[time.Time]() {
		v.Set(reflect.ValueOf(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)))
		return v
	}
	switch t.Kind() {
	case reflect.String:
		v.SetString(hostile)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(7)
	case reflect.Uint64:
		v.SetUint(7)
	case reflect.Float64:
		v.SetFloat(7)
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		v.Elem().Set(filled(t.Elem()))
	case reflect.Slice:
		if t.Elem().Kind() != reflect.Uint8 {
			v.Set(reflect.Append(v, filled(t.Elem())))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(filled(t.Key()), filled(t.Elem()))
	case reflect.Struct:
		for i := range t.NumField() {
			if t.Field(i).IsExported() {
				v.Field(i).Set(filled(t.Field(i).Type))
			}
		}
	}
	return v
}

// hostileNode answers every question of a command with hostile texts, and with a refusal of the same kind below /refuse.
func hostileNode(t *testing.T) string {
	t.Helper()
	answers := map[string]any{
		"/api/v1/status": v1.Status{}, "/api/v1/members": v1.Members{}, "/api/v1/cursors": v1.CursorList{}, "/api/v1/cursors/rewind": v1.Rewound{},
		"/api/v1/outbox": v1.OutboxList{}, "/api/v1/parked": v1.ParkedList{}, "/api/v1/parked-requests": v1.ParkedRequestList{}, "/api/v1/trace": v1.Trace{},
		"/api/v1/simulate": v1.Simulation{}, "/api/v1/config": v1.Settings{}, "/api/v1/config/versions": v1.SettingsVersions{}, "/api/v1/loglevel": v1.LogLevel{},
		"/api/v1/maintenance": v1.Leadership{}, "/api/v1/transfer": v1.Leadership{}, "/api/v1/takeover": v1.Leadership{}, "/api/v1/try": v1.Tried{},
		"/api/v1/reconcile/confirm": v1.Vanished{}, "/api/v1/alerts/5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01/send": v1.Sent{},
		"/OperationsManager/data/agentStates": struct {
			Servers []struct{ Name string }
			Agents  []agents.Agent
		}{},
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, known := answers[r.URL.Path]
		switch {
		case strings.HasPrefix(r.URL.Path, "/refuse/OperationsManager"):
			answer = struct{ ErrorMessage string }{}
			w.WriteHeader(http.StatusForbidden)
		case strings.HasPrefix(r.URL.Path, "/refuse"):
			answer = v1.Error{}
			w.WriteHeader(http.StatusConflict)
		case strings.HasPrefix(r.URL.Path, "/api/v1/parked/"):
			answer = v1.ParkedPayload{}
		case strings.HasPrefix(r.URL.Path, "/api/v1/plans/"):
			answer = struct{ Effects []string }{}
		case !known:
			return
		}
		text, err := json.Marshal(filled(reflect.TypeOf(answer)).Interface())
		if err != nil {
			t.Error(err)
		}
		_, _ = w.Write(text)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// Whoever can name an alert, an agent or a member cannot write to the terminal of those who look at it.
func TestNoCommandPrintsWhatMovesATerminal(t *testing.T) {
	url := hostileNode(t)
	dir := t.TempDir()
	password, config := filepath.Join(dir, "password"), filepath.Join(dir, "new.json")
	write(t, password, "x")
	write(t, config, `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogUrl": "https://m/e"}]}`)
	asAdmin := []string{"--user", `CONTOSO\admin`, "--password-file", password}
	for _, command := range [][]string{
		{"status"}, {"members"}, {"members", "remove", hostile, "--yes"}, {"members", "remove", "other"}, {"cursors"}, {"cursors", "rewind", hostile, "--to", "1h", "--yes"}, {"cursors", "rewind", "--to", "1h", "--yes"},
		{"outbox", "--settled"}, {"parked", "list"}, {"parked", "show", hostile}, {"parked", "show", "x"}, {"parked", "retry", "x"}, {"parked", "retry", "--all", "--yes"}, {"parked", "remove", "x", "--yes"},
		{"trace", "x", "--all"}, {"simulate", config, "--list"}, {"simulate", config, "--alert", "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"},
		{"config", "show", "--versions"}, {"config", "show", "--out", filepath.Join(dir, "shown.json")}, {"config", "diff", config}, {"config", "apply", config, "--yes"}, {"config", "rollback", "--yes"},
		{"log-level"}, {"maintenance"}, {"maintenance", "enter"}, {"transfer"}, {"takeover", "--yes"}, {"try", "lam"}, {"reconcile", "confirm", "--yes"},
		{"send", "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"}, {"upgrade-check"},
		{"agents", "list"}, {"agents", "balance"},
	} {
		for _, base := range []string{url, url + "/refuse"} {
			for _, form := range []string{"", "--json"} {
				args := append(append([]string{}, command...), "--url", base)
				if command[0] == "agents" {
					args = append(args, asAdmin...)
				}
				if form != "" {
					args = append(args, form)
				}
				out, errs, code := typed("", args...)
				if form != "" && code == 0 && !strings.Contains(out, "null") {
					var read any
					if err := json.Unmarshal([]byte(out), &read); err != nil || !strings.Contains(fmt.Sprint(read), hostile) && command[0] != "reconcile" {
						t.Errorf("%q: a program reads something else: %v, %q", args, err, out[:min(len(out), 200)])
					}
				}
				for _, text := range []string{out, errs} {
					moves := func(r rune) bool {
						return unicode.IsControl(r) && r != '\n' && r != '\t' || '\u202a' <= r && r <= '\u202e'
					}
					if i := strings.IndexFunc(text, moves); i >= 0 {
						t.Errorf("%q prints %q", args, text[max(0, i-60):min(len(text), i+20)])
					}
					// Settings, events and refusals have lines of their own.
					if i := strings.Index(text, "\nFORGED"); i >= 0 && base == url && !slices.Contains(command, "--alert") && !slices.Contains(command, "show") {
						t.Errorf("%q prints a line that somebody has forged: %q", args, text[max(0, i-60):min(len(text), i+20)])
					}
				}
			}
		}
	}
}

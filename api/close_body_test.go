package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"unicode/utf16"
)

// escaped writes every character of a text as \u0041, as some JSON libraries do with all that is not ASCII.
func escaped(text string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		fmt.Fprintf(&b, `\u%04x`, unit)
	}
	return b.String()
}

// A moobot posts the text of the event back with its close request, however its JSON library writes it.
func TestACloseMayHoldTheTextOfAnyEvent(t *testing.T) {
	const most = 64_000 // bytes of an event
	event := `{"description":"` + strings.Repeat(`a \"b\" `, most/8-10) + `"}`
	quoted, err := json.Marshal(event)
	if err != nil {
		t.Fatal(err)
	}
	for name, description := range map[string]string{
		"as it is":                 strings.Repeat("x", most),
		"Japanese":                 strings.Repeat("障害", most/6),
		"every character escaped":  escaped(strings.Repeat("x", most)),
		"Japanese, escaped":        escaped(strings.Repeat("障害", most/6)),
		"beyond the first plane":   "x" + escaped(strings.Repeat("𝄞", most/4)),
		"backslashes and quotes":   strings.Repeat(`\\\"`, most/2),
		"the whole event, as text": strings.Trim(string(quoted), `"`),
	} {
		n := &node{}
		h := n.handler("")
		for where, body := range map[string]string{
			"before": `{"description":"` + description + `","id":"` + guid + `","detail":"Resolved"}`,
			"behind": `{"id":"` + guid + `","detail":"Resolved","description":"` + description + `"}`,
		} {
			n.closes.took = nil
			w := post(h, "/event_post/", body)
			if w.Code != http.StatusOK || len(n.closes.took) != 1 || n.closes.took[0].Alert != guid || n.closes.took[0].State != 254 {
				t.Errorf("%s, %s the id: %d bytes are answered %d %.200s, and submitted as %+v", name, where, len(body), w.Code, w.Body, n.closes.took)
			}
		}
	}
}

// What is larger than any event is refused, and the answer names the limit.
func TestACloseThatIsTooLargeIsRefused(t *testing.T) {
	n := &node{}
	for name, body := range map[string]string{
		"one text":   `{"detail":"Closed","id":"` + guid + `","description":"` + strings.Repeat("x", maxCloseBytes) + `"}`,
		"many texts": `{"detail":"Closed","id":"` + guid + `","description":[` + strings.Repeat(`"x",`, maxBodyBytes/4) + `"x"]}`,
	} {
		w := post(n.handler(""), "/event_post/", body)
		if a := answered(t, w); w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(a.Hint, "/event_post/ 512 KiB") || len(n.closes.took) != 0 {
			t.Errorf("%s: got %d %s, want 413 with the limit", name, w.Code, w.Body)
		}
	}
}

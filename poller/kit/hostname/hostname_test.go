package hostname

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestAHostIsRefusedWithItsCause(t *testing.T) {
	for host, want := range map[string]string{
		"web01.contoso.com.":     "",
		"sql*_b-1":               "",
		"münchen01":              "",
		"10.1.2.3":               "",
		"fe80::1":                "",
		"":                       "is empty",
		strings.Repeat("x", 257): "257 bytes, and may have 256",
		"m\xfcnchen01":           "UTF-8",
		"web01,web02":            "an entry of its own",
		"web01 web02":            "an entry of its own",
		"web01|web02":            "an entry of its own",
		"web0?":                  "the only wildcard is *",
		"'web01'":                "quotation marks",
		"web01:5723":             "the port",
		"web01..":                "two dots",
		"^web01":                 "the character '^'",
		"web01\nweb02":           `the character '\n'`,
		"web\u201101":            `dash, the character '\u2011'; type a plain hyphen`,
		"web\u201301":            "type a plain hyphen",
		"web\u221201":            "type a plain hyphen",
		`CONTOSO\web01`:          "backslash",
	} {
		err := Check(host)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", host, err, want)
		}
	}
}

func TestAListKeepsItsEntriesApartInJSON(t *testing.T) {
	list := NewList("a,b", "", "c\xffd")
	text, err := json.Marshal(list)
	if err != nil {
		t.Fatal(err)
	}
	var got List
	if err := json.Unmarshal(text, &got); err != nil || got != list || got.Len() != 3 {
		t.Errorf("%s: got %q and the error %v, want the three entries", text, got.Names(), err)
	}
}

func TestAnEmptyListInJSONIsRefused(t *testing.T) {
	for _, text := range []string{`{"Hosts": []}`, `{"Hosts": null}`} {
		var order struct{ Hosts List }
		if err := json.Unmarshal([]byte(text), &order); !strings.Contains(fmt.Sprint(err), "is empty") {
			t.Errorf("%s: got %v, want a refusal", text, err)
		}
	}
}

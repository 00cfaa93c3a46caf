package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestComputersAreReadInEachPlausibleForm(t *testing.T) {
	for _, c := range []struct {
		body string
		want []string
		says string
	}{
		{body: `{"tableColumns":[{"field":"displayname"}],"rows":[{"id":"1","displayname":"b"},{"displayname":"a"}]}`, want: []string{"a", "b"}},
		{body: "\uFEFF" + `[{"Rows":[{"DisplayName":" a ","path":{"nested":[1]}},{"DISPLAYNAME":"a"}],"TableColumns":null}]`, want: []string{"a"}},
		{body: `{"rows":[null,1,{},{"displayname":null},{"displayname":{}},{"displayname":"m\u00fcnchen"}]}`, want: []string{"münchen"}},
		{body: `{"rows":[{"displayname":"a"},{"displayname":"` + strings.Repeat("b", 256) + `"}]}`, want: []string{"a"}},
		{body: `{"rows":null}`},
		{body: `{"rows":[]}`},
		{body: `{"rows":[{"id":"1"}]}`, says: "none of its 1 rows"},
		{body: `{"rows":[{"displayname":"a"}`, says: "unexpected EOF"},
		{body: `{"rows":[{"displayname":"a"}],"errorMessage":"too late"}`, says: "SCOM says: too late"},
		{body: `{}`, says: "no rows"},
		{body: `<html>`, says: "HTML"},
		{body: `{"rows":[{"displayname":"` + strings.Repeat("a", 5<<20) + `"}]}`, says: "too large"},
	} {
		got, err := NewRowsReader().ReadComputers(strings.NewReader(c.body))
		if !slices.Equal(got, c.want) || (err != nil) != (c.says != "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%.100s: got %q, %v, want %q, %q", c.body, got, err, c.want, c.says)
		}
	}
}

// endlessRows repeats its text for ever.
type endlessRows struct {
	text string
	at   int
}

func (e *endlessRows) Read(p []byte) (int, error) {
	n := copy(p, e.text[e.at:])
	e.at = (e.at + n) % len(e.text)
	return n, nil
}

func TestAnEndlessListOfComputersIsAnError(t *testing.T) {
	for says, row := range map[string]string{
		"more than 200000 rows": `{"displayname":"a"},`,
		"larger than 64 MB":     `{"path":"` + strings.Repeat("p", 60_000) + `"},`,
	} {
		body := io.MultiReader(strings.NewReader(`{"rows":[`), &endlessRows{text: row})
		if got, err := NewRowsReader().ReadComputers(body); got != nil || !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("got %d names, %v, want %q", len(got), err, says)
		}
	}
}

func FuzzComputers(f *testing.F) {
	f.Add([]byte(`{"tableColumns":[],"rows":[{"displayname":"b"},{"displayname":"a"}]}`))
	f.Add([]byte(`[{"Rows":[null,1,{"DisplayName":{}}],"errorMessage":""}]`))
	reader := NewRowsReader()
	f.Fuzz(func(t *testing.T, b []byte) {
		names, err := reader.ReadComputers(bytes.NewReader(b))
		trimmed := bytes.TrimLeft(b, " \t\r\n\xEF\xBB\xBF")
		if err == nil && utf8.Valid(trimmed) && !json.Valid(trimmed) {
			t.Errorf("%q is no JSON, but has the names %q", b, names)
		}
		if !slices.IsSorted(names) || slices.Contains(names, "") {
			t.Errorf("%q: got %q", b, names)
		}
	})
}

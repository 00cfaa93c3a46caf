package normalise

import (
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func evaluateOnDescription(text, description string) (any, error) {
	x, err := alertLanguage.compileMappingValue(text)
	if err != nil {
		return nil, err
	}
	ev := alertLanguage.newEvaluator(&Config{})
	ev.loadAlert(&alert.Alert{Description: description}, "sql07", "MG")
	return ev.evalMapping(x)
}

func TestTruncateCutsAtACharacter(t *testing.T) {
	for _, c := range []struct{ text, description, want string }{
		{`truncate(description, 5)`, "Größe", "Größe"},
		{`truncate(description, 4)`, "Größe", "Grö…"},
		{`truncate(description, 1)`, "Größe", "…"},
		{`truncate(description, 0)`, "Größe", ""},
		{`truncate(description, -1)`, "Größe", ""},
		{`truncate(description, 4)`, "😀😀😀", "😀…"},
		{`description | truncate(2)`, "障害です", "障…"},
		{`truncate(description, 3)`, strings.Repeat("x", 5<<20), "xx…"},
	} {
		if got, err := evaluateOnDescription(c.text, c.description); err != nil || got != c.want {
			t.Errorf("%s of %.20q: got %q, %v, want %q", c.text, c.description, got, err, c.want)
		}
	}
}

func TestTruncateReportsItsMisuse(t *testing.T) {
	for text, want := range map[string]string{
		`truncate`:                               "a fixed text needs single quotes",
		`truncate(description)`:                  "not enough arguments",
		`truncate(3, description)`:               "cannot use int",
		`truncate(fromJSON('null'), 3)`:          "needs a text and a whole number",
		`truncate(description, fromJSON('1.5'))`: "needs a text and a whole number",
	} {
		_, err := evaluateOnDescription(text, strings.Repeat("x", 60_000))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestATruncatedTitleNamesAParkedEvent(t *testing.T) {
	mapping := map[string]string{"message": "truncate(event.title, 130)"}
	if name, _, _ := ListedShape.ReadTitle(strings.NewReader(`{"message":"Down on sw1"}`), mapping); name != "Down on sw1" {
		t.Errorf("got %q, want the message", name)
	}
}

func TestASliceHasOnlyWholeCharacters(t *testing.T) {
	for text, want := range map[string]string{
		`description[:2]`:                         "a",
		`description[:3]`:                         "aä",
		`description[:7]`:                         "aä ",
		`description[2:]`:                         " 😀z",
		`description[-4:]`:                        "z",
		`description[5:7]`:                        "",
		`description[:2] + '!'`:                   "a!",
		`toBase64(description[:2])`:               "YQ==",
		`description[:indexOf(description, ' ')]`: "aä",
		`join(map([description], #[:2]))`:         "a",
		`join(split(description, '')[:2])`:        "aä",
		`string('' < description[:2] < 'aa')`:     "true",
		`('x' + '\uFFFD')[:4]`:                    "x\uFFFD",
	} {
		if got, err := evaluateOnDescription(text, "aä 😀z"); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}

package normalise

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func nested(format, core string, depth int) string {
	for range depth {
		core = fmt.Sprintf(format, core)
	}
	return core
}

// longAlertRunner sees an alert with a description of 60 KB.
func longAlertRunner() *evaluator {
	a, r := typical(), alertLanguage.newEvaluator(&Config{})
	a.Description = strings.Repeat("Some words. ", 5000)
	r.loadAlert(a, "SQL09.contoso.com", "MG")
	return r
}

// doubling returns the declarations of v1 to v40, each of which has the one before twice.
func doubling(format string) string {
	var text strings.Builder
	for i := range 40 {
		fmt.Fprintf(&text, "let v%d = "+format+"; ", i+1, i, i)
	}
	return "let v0 = name; " + text.String()
}

func TestNoEvaluationExhaustsMemory(t *testing.T) {
	r := longAlertRunner()
	for _, text := range []string{
		`reduce(split(description, ' '), #acc + #acc + #, '')`, doubling("v%d + v%d") + `v40`, doubling("[v%d, v%d]") + `v40`,
		`repeat(description, 999999)`, `replace(description, '', description)`, `join(split(description, ''), description)`,
		`map(split(description, ''), description + description)`, `map(split(description, ''), split(description, ''))`,
		`map(split(description, ''), description)`, nested("toJSON(%s)", "name", 50), nested("toBase64(%s)", "name", 100),
		`len(1..9000000)`,
	} {
		x, err := alertLanguage.compileMappingValue(text)
		if err == nil {
			_, err = r.evalMapping(x)
		}
		if err == nil || !strings.Contains(err.Error(), "budget exceeded") {
			t.Errorf("%.80s: got %v, want an exceeded budget", text, err)
		}
	}
}

// Such an expression still compiles, because stored settings may have it.
func TestAnExpressionThatCanTakeMinutesIsInvalid(t *testing.T) {
	for text, want := range map[string]bool{
		`reduce(split(name, ''), [#acc, #acc], [])`:                          true,
		doubling("[v%d, v%d]") + `v40 == v39`:                                true,
		`let a = [name]` + strings.Repeat(` | map([#, #])`, 40) + `; a == a`: true,
		`map(split(description, ''), description + 'x')`:                     true,
		`let d = replace(name, '', name); map(split(d, ''), d + 'x')`:        true,
		`description matches ('(.?.?){1000}' + 'x')`:                         true,
		`uniq(1..90000)`:                            true,
		`let l = 1..90000; count(l, -# in l)`:       true,
		`count(1..90000, description contains 'x')`: true,
		`description matches '(.?.?){1000}x'`:       true,
		`name matches repeat('a{1000}', 2000)`:      true,

		`any(split(customField1, ','), host contains trim(#) and # != '')`:                   false,
		`let text = lower(description); let words = ['a', 'b']; any(words, text contains #)`: false,
		`len(name) in 1..999999 and repeatCount not in 2..5`:                                 false,
		`any(['x', 'w.rds'], description matches #)`:                                         false,
		`let words = split(name, ' '); [first(words), last(words)]`:                          false,
		`host matches '^[a-z]{1,63}([.][a-z]{1,63}){1,9}$'`:                                  false,
	} {
		x, err := alertLanguage.compileMappingValue(text)
		if err != nil {
			t.Fatalf("%.80s: %v", text, err)
		}
		if got := slices.ContainsFunc(x.warningsFor("Mapping.x"), func(w Warning) bool { return w.Invalid }); got != want {
			t.Errorf("%.80s: invalid is %v, want %v", text, got, want)
		}
	}
}

func TestNoCompilationExhaustsMemoryOrTime(t *testing.T) {
	for _, text := range []string{
		nested("(%s ?: false)", "closed", 60), nested("(0 < %s < 2 ? 1 : 0)", "repeatCount", 60), nested("(%s in 1..2 ? 1 : 0)", "repeatCount", 60),
		nested("replace(%s, 'a', 'b')", "name", 60),
		`name matches '(` + strings.Repeat("a", 3000) + `){1000}'`, `name matches '(` + strings.Repeat("a", 3000) + `)' + '{1000}'`,
	} {
		if _, err := alertLanguage.compileMappingValue(text); !errors.Is(err, errTooComplex) {
			t.Errorf("%.80s: got %v, want %v", text, err, errTooComplex)
		}
	}
}

package normalise

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/expr-lang/expr"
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

func TestNoEvaluationExhaustsMemoryOrTime(t *testing.T) {
	const huge = `reduce(1..60, [#acc, #acc], [])`
	var doubling strings.Builder
	for i := range 40 {
		fmt.Fprintf(&doubling, "let v%d = v%d + v%[2]d; ", i+1, i)
	}
	r := longAlertRunner()
	for _, text := range []string{
		`reduce(split(description, ' '), #acc + #acc + #, '')`, `let v0 = name; ` + doubling.String() + `v40`,
		`repeat(description, 999999)`, `replace(description, '', description)`, `join(split(description, ''), description)`,
		`map(filter(1..40000, # > 0), description + name)`, `map(1..40000, split(description, ''))`, `map(1..40000, description)`,
		nested("toJSON(%s)", "name", 50), nested("toBase64(%s)", "name", 100), `reduce(1..99, date('2026-11-11').Format(#acc), '1')`,
		huge, `string(` + huge + `)`, `flatten(` + huge + `)`, huge + ` == ` + huge, `fromJSON('null')[` + huge + `]`,
		`toJSON(reduce(1..30000, [#acc], []))`, `uniq(1..90000)`, `let l = 1..90000; count(l, -# in l)`, `let l = 1..90000; count(l, sum(l) > 0)`,
		`count(1..90000, description contains 'x')`, `sortBy(1..40000, description)`, `trim(description, description + 'ä')`,
		`description matches '(.?.?){1000}x'`, `name matches repeat('a{1000}', 2000)`, `map(1..40000, timezone('UTC'))`,
		`len(1..9000000)`, `len(map(1..300000, ({a: #})))`, `len(map(1..200000, [#, #, #, #, #, #, #, #, #, #]))`,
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

func TestTheBudgetChangesNoResult(t *testing.T) {
	r := longAlertRunner()
	for _, text := range []string{
		`reduce(split(name, ' '), #acc + '-' + #, '')`, `join(map(filter(split(description, ' '), # != ''), upper(#)), '_')`,
		`count(1..100, lower(description) contains string(#))`, nested("replace(%s, 'o', '0')", "description", 10),
		`let w = split(description, ' '); map(w, #index < len(w) and w[#index] in ['Some'])`, `replace(description, ' ', description, 1)`,
		`fromJSON(toJSON({(name): [description, nil]}))[name][1] ?? 'none'`, `fromJSON('{}')?.a?.[name] ?? 1`, `toJSON(event)`, `string(nil)`,
		`lastModified.In(timezone('UTC')).Add(duration('1h')).Format('15:04')`, `date('2026-01-02') + duration('1h') < timeAdded.AddDate(0, 1, 0)`,
		`sortBy(uniq(split(name, '')), #, 'desc')`, `groupBy(1..9, # % 2)`, `sum([repeatCount, 2]) + 0.5`, `name[1:len(name) - 1]`,
		`description matches '(?i)sql|exchange'`, `any(['x', 'w.rds'], description matches #)`, `0 < len(name + name) < 999 ?: false`,
		`len(name) in 1..999999`, `first(map(filter(1..9, # > 3), # + 1))`, `any(1..3, # > 5) or any(1..3, # > 2)`, `count(1..9, # > 2) > 3`,
		`toJSON({text: description, again: description})`, `description + description + description`, `merge({a: name}, {b: 1})`,
	} {
		plain, err := expr.Compile(text, expr.Env(alertLanguage.mappingEnv))
		if err != nil {
			t.Fatal(err)
		}
		want, err := expr.Run(plain, r.mappingEnv)
		if err != nil {
			t.Fatal(err)
		}
		x, err := alertLanguage.compileMappingValue(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got, err := r.evalMapping(x); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %s, %v; want %s", text, describeValue(got), err, describeValue(want))
		}
	}
}

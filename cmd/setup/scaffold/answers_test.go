package scaffold

import (
	"bytes"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestAnUnusableAnswerIsAskedForAgainAtOnce(t *testing.T) {
	right := []string{"c1", "c2", "c3", "https://scom1/OperationsManager, scom2:8443", `CONTOSO\o'brien`, "moogsoft", "https://moog/events/scom", "made", "y", "y"}
	answer := func(lines []string) (Options, string) {
		var o Options
		var out bytes.Buffer
		if err := promptForInit(&o, strings.NewReader(strings.Join(lines, "\n")+"\n"), &out); err != nil {
			t.Errorf("%q: %v", lines, err)
		}
		return o, out.String()
	}
	want, _ := answer(right)
	for question, mistakes := range map[int][]string{
		0: {"c1:8085", `"c1"`, "https://c1"},
		1: {"none", "No", "c2 c3"},
		2: {"-", "'c3'"},
		3: {"scom1.contoso.com/OperationsManager", "scom1 scom2", "scom1;scom2", "scom1:99999", ",", `"scom1", "scom2"`},
		4: {`"CONTOSO\svc"`, `'CONTOSO\svc'`, `“CONTOSO\svc”`, `CONTOSO\"svc"`, `CONTOSO\\svc`, `CONTOSO\`},
		6: {"moog", `"https://moog/events/scom"`, "https://moog:99999/events/scom"},
		7: {`"C:\my nodes"`, "~/nodes"},
	} {
		for _, mistake := range mistakes {
			got, said := answer(slices.Insert(slices.Clone(right), question, mistake))
			if !reflect.DeepEqual(got, want) || !strings.Contains(said, ".\n") {
				t.Errorf("after %s: got %+v, want %+v, and advice in:\n%s", mistake, got, want, said)
			}
		}
	}
}

func TestAWrongFlagIsRefusedBeforeTheQuestions(t *testing.T) {
	for _, o := range []Options{{Port: 99999}, {ScomUser: `"CONTOSO\svc"`}} {
		o.Out = filepath.Join(t.TempDir(), "made")
		var out bytes.Buffer
		err := Init(o, strings.NewReader("c1\n"), &out)
		_, installErr := NewDraft(o, "c1", strings.NewReader("c1\n"), &out)
		if !errors.Is(err, ErrUsage) || !errors.Is(installErr, ErrUsage) || out.Len() > 0 {
			t.Errorf("got %v and %v, after %q", err, installErr, &out)
		}
	}
}

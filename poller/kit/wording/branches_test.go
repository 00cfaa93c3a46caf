package wording_test

import (
	"io"
	"strings"
	"testing"
	"text/template"

	"scomconnector/poller/kit/wording"
	"scomconnector/test/templatetest"
)

func TestEveryTemplateBranchIsRendered(t *testing.T) {
	const maxFixtures = 1000

	// Instrumenting changes the templates, so the test needs a table of its own.
	t.Cleanup(wording.ReplaceTable(wording.Source()))
	var coverage templatetest.Coverage
	var texts []*template.Template
	var row wording.Row
	for i, line := range strings.Split(wording.Source(), "\n") {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") {
			row = wording.RowOf(strings.Trim(line, "[]"))
		}
		field, _, _ := strings.Cut(line, ": ")
		if text := row.Fields()[field]; text != nil {
			coverage.InstrumentExcerpt(text.Template(), "table.txt", i+1)
			texts = append(texts, text.Template())
		}
	}

	g := templatetest.NewGenerator(1)
	for i := 0; i < maxFixtures && !coverage.Complete(); i++ {
		facts := templatetest.Generate[wording.Facts](g)
		for _, text := range texts {
			if err := text.Execute(io.Discard, facts); err != nil {
				t.Fatal(err)
			}
		}
	}
	coverage.Check(t)
}

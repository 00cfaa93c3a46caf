package receiving

import (
	"html/template"
	"io"
	"testing"

	"scomconnector/test/templatetest"
)

func TestEveryTemplateBranchIsRendered(t *testing.T) {
	const maxFixtures = 1000

	var coverage templatetest.Coverage
	page := template.Must(template.ParseFS(assets, "page.html"))
	coverage.InstrumentHTML(page)

	g := templatetest.NewGenerator(1)
	for i := 0; i < maxFixtures && !coverage.Complete(); i++ {
		if err := page.Execute(io.Discard, templatetest.Generate[pageData](g)); err != nil {
			t.Fatal(err)
		}
	}
	coverage.Check(t)
}

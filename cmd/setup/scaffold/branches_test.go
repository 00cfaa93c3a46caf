package scaffold

import (
	"io"
	"io/fs"
	"path/filepath"
	"testing"
	"text/template"

	"scomconnector/cmd/settings"
	"scomconnector/test/templatetest"
)

// This test must not be parallel, because it replaces parseTemplate.
func TestEveryTemplateBranchIsRendered(t *testing.T) {
	const maxFixtures = 1000

	coverage := instrumentTemplates(t)
	azure := Azure{Workspace: workspace, Location: "westeurope", Out: filepath.Join(t.TempDir(), "made")}
	must(t, azure.WriteFiles(io.Discard))

	g := templatetest.NewGenerator(1)
	for i := 0; i < maxFixtures && !coverage.Complete(); i++ {
		p := generatePlan(t, g)
		if _, err := p.nodeText(&p.Machines[0]); err != nil {
			t.Fatal(err)
		}
		must(t, p.printNextSteps(io.Discard))
	}
	coverage.Check(t)
}

// instrumentTemplates makes render use instrumented templates until the test ends.
func instrumentTemplates(t *testing.T) *templatetest.Coverage {
	t.Helper()
	names, err := fs.Glob(templateFiles, "*")
	must(t, err)
	coverage := new(templatetest.Coverage)
	templates := map[string]*template.Template{}
	for _, name := range names {
		parsed, err := parseTemplate(name)
		must(t, err)
		coverage.InstrumentText(parsed)
		templates[name] = parsed.Option("missingkey=error") // Azure's templates get a map
	}

	productParse := parseTemplate
	parseTemplate = func(name string) (*template.Template, error) { return templates[name], nil }
	t.Cleanup(func() { parseTemplate = productParse })
	return coverage
}

// generatePlan returns the plan for a random choice of valid flags.
func generatePlan(t *testing.T, g *templatetest.Generator) *plan {
	t.Helper()
	o := templatetest.Pick(g,
		Options{Primary: "one"},
		Options{Primary: "one", Etcd: []string{"https://etcd1:2379"}},
		Options{Primary: "one", Secondary: "two"},
		Options{Primary: "one", Secondary: "two", Etcd: []string{"https://etcd1:2379", "https://etcd2:2379"}},
		Options{Primary: "one", Secondary: "two", Witness: "three"},
		Options{Primary: "localhost", Secondary: "localhost"},
	)
	o.Out = "made"
	o.Scom = []string{"scom"}
	o.Lam = templatetest.Pick(g, nil, []string{"https://moog/"})
	o.ScomUser = templatetest.Pick(g, "", `CONTOSO\svc-scom`, "CONTOSOsvc-scom")
	o.Api = templatetest.Pick(g, "rest", "sdk")
	o.Import = templatetest.Pick(g, "", "", original)
	o.Name = templatetest.Pick(g, "", "emea")
	o.NoHTTPS = templatetest.Generate[bool](g)
	o.NoTokenFrom = templatetest.Pick(g, nil, []string{"192.0.2.20", "192.0.2.21"})
	o.Packaged = templatetest.Generate[bool](g)
	p, err := newPlan(o)
	must(t, err)

	// These fields come from other files to import.
	p.Past.Log = templatetest.Pick(g, nil, &settings.Log{Level: "info", MaxSizeMB: 1, MaxBackups: 1})
	p.Faults = templatetest.Generate[settings.Faults](g)
	return p
}

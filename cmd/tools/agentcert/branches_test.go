package agentcert

import (
	"testing"
	"text/template"

	"scomconnector/test/templatetest"
)

// This test must not be parallel, because it replaces the installer's template.
func TestEveryTemplateBranchIsRendered(t *testing.T) {
	productInstaller := installerTemplate
	t.Cleanup(func() { installerTemplate = productInstaller })
	installerTemplate = template.Must(template.New("installer.cmd").Parse(installerText))
	var coverage templatetest.Coverage
	coverage.InstrumentText(installerTemplate)

	authority := someAuthority(t)
	issued, _ := signFor(t, authority, plain)
	if _, err := authority.Installer(issued); err != nil {
		t.Fatal(err)
	}
	coverage.Check(t)
}

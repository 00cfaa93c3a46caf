package browser

import (
	_ "embed"
	"encoding/json"

	"github.com/chromedp/cdproto/accessibility"
)

//go:embed access.js
var accessJS string

// CheckAccessibility runs the checks of access.js in light and in dark mode, and fails the test for
// each fault.
func (b *Browser) CheckAccessibility() {
	b.T.Helper()
	for _, dark := range []bool{false, true} {
		b.SetDarkMode(dark)
		var faults []string
		b.Eval(accessJS, &faults)
		for _, f := range faults {
			b.T.Errorf("dark %v: %s", dark, f)
		}
	}
	b.SetDarkMode(false)
}

// AccessibleNames returns the names in the page's accessibility tree, by role. That tree is
// the page as a screen reader gets it.
func (b *Browser) AccessibleNames() map[string][]string {
	b.T.Helper()
	text := func(v *accessibility.Value) (s string) {
		if v != nil {
			b.check("read the accessibility tree", json.Unmarshal(v.Value, &s))
		}
		return s
	}
	all := map[string][]string{}
	for _, n := range call(b, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{}).Nodes {
		if !n.Ignored {
			all[text(n.Role)] = append(all[text(n.Role)], text(n.Name))
		}
	}
	return all
}

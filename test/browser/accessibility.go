package browser

import (
	_ "embed"
	"fmt"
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

// axNode is a node of the accessibility tree, which is the page as a screen reader gets it.
type axNode struct {
	Ignored    bool
	Role, Name struct{ Value any }
	Properties []struct {
		Name  string
		Value struct{ Value any }
	}
}

// AccessibleNames returns the names in the page's accessibility tree, by role.
func (b *Browser) AccessibleNames() map[string][]string {
	b.T.Helper()
	var tree struct{ Nodes []axNode }
	b.Call("Accessibility.getFullAXTree", Params{}, &tree)
	all := map[string][]string{}
	for _, n := range tree.Nodes {
		if !n.Ignored {
			role := fmt.Sprint(n.Role.Value)
			all[role] = append(all[role], fmt.Sprint(n.Name.Value))
		}
	}
	return all
}

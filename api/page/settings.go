package page

import (
	"slices"

	v1 "scomconnector/api/v1"
)

// Settings is what the page of the settings shows. Their text and values have the secrets hidden already.
type Settings struct {
	Frame
	Outcome  *Outcome // why there is nothing to show
	Shown    v1.Settings
	Values   []Setting
	Versions []v1.SettingsVersion
}

// Setting is one key with its value.
type Setting struct {
	Entry   string // the server or destination that has the key; empty at the top level
	Key     string
	Text    string
	Default bool // the file does not set the key
}

// Settings is the page of the settings in use, or of an earlier version.
func (p *Pages) Settings(s Settings) (string, error) {
	return p.render(s.Frame, layout{Page: "settings", Title: "Settings"}, s)
}

type settingsGroup struct {
	Entry  string
	Values []Setting
}

// Groups are the values that the file sets: those of the top level, and then each entry.
func (s Settings) Groups() []settingsGroup {
	groups := []settingsGroup{{}}
	for _, v := range s.Values {
		if v.Default {
			continue
		}
		i := slices.IndexFunc(groups, func(g settingsGroup) bool { return g.Entry == v.Entry })
		if i < 0 {
			i, groups = len(groups), append(groups, settingsGroup{Entry: v.Entry})
		}
		groups[i].Values = append(groups[i].Values, v)
	}
	return slices.DeleteFunc(groups, func(g settingsGroup) bool { return len(g.Values) == 0 })
}

// Defaults are the values that the file does not set.
func (s Settings) Defaults() []Setting {
	return slices.DeleteFunc(slices.Clone(s.Values), func(v Setting) bool { return !v.Default })
}

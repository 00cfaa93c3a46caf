package page

import v1 "scomconnector/api/v1"

// Settings is what the page of the settings shows. Their text has the secrets hidden already.
type Settings struct {
	Frame
	Outcome  *Outcome // why there is nothing to show
	Shown    v1.Settings
	Versions []v1.SettingsVersion
}

// Settings is the page of the settings in use, or of an earlier version.
func (p *Pages) Settings(s Settings) (string, error) {
	return p.render(s.Frame, layout{Page: "settings", Title: "Settings"}, s)
}

package normalise

import "scomconnector/poller/alert"

// Tests of the shapes in other packages are external, since those import this one. They share these helpers.
var (
	Settings, MustCompile, MustAppend = settings, compile, mustAppend
	Golden, Typical, Nasty, GUID      = golden, typical, nasty, guid
)

// ComputedTitleAndLink returns the values that are prepared for event.title and event.link.
func (n *Normaliser) ComputedTitleAndLink(a *alert.Alert) (title, link string) {
	e := n.defaultEvent(a)
	defaults := n.eventFieldsOf(&e)
	return defaults.Title, defaults.Link
}

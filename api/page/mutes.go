package page

import (
	"net/url"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Mutes renders the page that lists the mutes that have not ended, and the weekly windows.
func (p *Pages) Mutes(f Frame) (string, error) {
	planned := slices.DeleteFunc(slices.Clone(f.Mutes), func(m v1.Mute) bool { return m.Active })
	slices.SortStableFunc(planned, func(a, b v1.Mute) int { return a.From.Compare(b.From) })
	view := mutesView{Frame: f, Active: f.muteRows(v1.ActiveMutes(f.Mutes)), Planned: f.muteRows(planned)}
	return p.render(f, layout{Page: "mutes", Title: "Mutes", Live: true}, view)
}

// mutesView is the data for mutes.html.
type mutesView struct {
	Frame
	Active, Planned []muteRow
}

// muteRow is a mute with its texts for display.
type muteRow struct {
	v1.Mute
	What         string // the mute's selection, in words
	HeldBackText string // the number of muted alerts, in words; empty if only alarms are muted
	EndingText   string // see MuteEnding
	EndURL       string // empty for a weekly window, and on a witness
	ExtendURL    string // set if EndURL is
}

func (f Frame) muteRows(mutes []v1.Mute) []muteRow {
	rows := make([]muteRow, len(mutes))
	for i, m := range mutes {
		rows[i] = muteRow{Mute: m, What: m.String(), HeldBackText: v1.HeldBackText(m), EndingText: MuteEnding(m)}
		if m.Schedule == "" && f.CanMute() {
			rows[i].EndURL = "/act/end-mute?id=" + url.QueryEscape(m.ID)
			rows[i].ExtendURL = "/act/extend-mute?id=" + url.QueryEscape(m.ID)
		}
	}
	return rows
}

// MuteEnding returns a sentence on the alerts that are sent when the mute ends. It returns "" if
// the mute covers only the connector's own alarms.
func MuteEnding(m v1.Mute) string {
	switch {
	case !m.MutesAlerts():
		return ""
	case m.AtEnd == v1.AtEndMonitors:
		return "Then unhealthy monitors page, but not rules that failed meanwhile."
	}
	return "Then the open alerts that it held back are sent."
}

// CanMute reports whether this node can change mutes. A witness cannot.
func (f Frame) CanMute() bool { return f.Role != "Witness" }

// ActiveMutes returns the number of active mutes as a text for the state line, or "" if there are
// none.
func (f Frame) ActiveMutes() string {
	active := len(v1.ActiveMutes(f.Mutes))
	if active == 0 {
		return ""
	}
	return human.Count(active, "active mute", "active mutes")
}

// maxOverviewMutes limits the mutes on the Overview, so that the rest of the page stays in view.
const maxOverviewMutes = 5

// muteCard is the Overview's list of the first active mutes, with a summary of the others.
type muteCard struct {
	Rows []muteRow
	More string
}

// MuteCard returns the card of active mutes. The card has no rows if no mute is active.
func (o overviewView) MuteCard() muteCard {
	active := v1.ActiveMutes(o.Mutes)
	listed := min(len(active), maxOverviewMutes)
	c := muteCard{Rows: o.muteRows(active[:listed])}
	if others := active[listed:]; len(others) > 0 {
		c.More = human.Join(" · ", human.Count(len(others), "more active mute", "more active mutes"),
			v1.HeldBackText(others...))
	}
	return c
}

// MuteForm shows what a new mute selects. Its texts may come from untrusted sources, and are shown verbatim.
type MuteForm struct {
	What           string          // the selection, in words
	Notes          []string        // on how a pasted list was read
	Preview        *v1.MutePreview // nil if SCOM was not read
	PreviewFailure string          // why it was not
}

// Unlisted returns the number of matching alerts that the preview does not list.
func (f MuteForm) Unlisted() int { return f.Preview.Open + f.Preview.Closed - len(f.Preview.Alerts) }

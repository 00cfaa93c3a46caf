package page

import (
	"net/url"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Mutes is the page with the mutes that have not ended, and the weekly windows.
func (p *Pages) Mutes(f Frame) (string, error) {
	planned := slices.DeleteFunc(slices.Clone(f.Mutes), func(m v1.Mute) bool { return m.Active })
	slices.SortStableFunc(planned, func(a, b v1.Mute) int { return a.From.Compare(b.From) })
	view := mutesView{Frame: f, Active: f.muteRows(v1.ActiveMutes(f.Mutes)), Planned: f.muteRows(planned)}
	return p.render(f, layout{Page: "mutes", Title: "Mutes", Live: true}, view)
}

// mutesView is the value of mutes.html.
type mutesView struct {
	Frame
	Active, Planned []muteRow
}

type muteRow struct {
	v1.Mute
	What   string
	Held   string // how many alerts it holds back; empty for a mute of alarms alone
	Ending string // what is sent at its end; empty for a mute of alarms alone
	EndURL string // empty: it cannot be ended here
}

func (f Frame) muteRows(mutes []v1.Mute) []muteRow {
	rows := make([]muteRow, len(mutes))
	for i, m := range mutes {
		rows[i] = muteRow{Mute: m, What: m.String(), Held: v1.HeldBackText(m), Ending: MuteEnding(m)}
		if m.Schedule == "" && f.CanMute() {
			rows[i].EndURL = "/act/end-mute?id=" + url.QueryEscape(m.ID)
		}
	}
	return rows
}

// MuteEnding says what happens at the mute's end. It is empty for a mute of alarms alone.
func MuteEnding(m v1.Mute) string {
	switch {
	case !m.MutesAlerts():
		return ""
	case m.AtEnd == v1.AtEndMonitors:
		return "Then unhealthy monitors page, but not rules that failed meanwhile."
	}
	return "Then the open alerts that it held back are sent."
}

// CanMute is false on a witness.
func (f Frame) CanMute() bool { return f.Role != "Witness" }

// ActiveMutes counts them for the state line; empty: there is none.
func (f Frame) ActiveMutes() string {
	active := len(v1.ActiveMutes(f.Mutes))
	if active == 0 {
		return ""
	}
	return human.Count(active, "active mute", "active mutes")
}

// overviewMutes leave the rest of the Overview in sight.
const overviewMutes = 5

// muteCard is the first active mutes, and a summary of the others.
type muteCard struct {
	Rows []muteRow
	More string
}

// MuteCard has no rows while no mute is active.
func (o overview) MuteCard() muteCard {
	active := v1.ActiveMutes(o.Mutes)
	listed := min(len(active), overviewMutes)
	c := muteCard{Rows: o.muteRows(active[:listed])}
	if others := active[listed:]; len(others) > 0 {
		c.More = human.Join(" · ", human.Count(len(others), "more active mute", "more active mutes"), v1.HeldBackText(others...))
	}
	return c
}

// muteURL leads to the page that mutes alerts like this one; empty: it is not open, or nothing is known to select it by.
// The name is the record's, which is whole, and not the title's, which may be clipped.
func (a Alerts) muteURL(r *alertRow) string {
	first := &r.Lines[0].Traced
	if r.State != "Open" || first.Name+first.Host == "" || !a.CanMute() {
		return ""
	}
	form := url.Values{"host": {first.Host}, "alert": {human.Truncate(first.Name, maxLinkedText)}}
	if first.Object != "" {
		form.Set("object", human.Truncate(first.Object, maxLinkedText))
	}
	if slices.ContainsFunc(r.Lines, outcomeLine.arrived) {
		form.Set("sent", "true")
	}
	return "/act/mute?" + form.Encode()
}

// maxLinkedText keeps an address within the limit of a request's header. A name or an object that is
// cut to this many bytes is still too long for the form to offer it.
const maxLinkedText = 1024

// arrived reports whether the destination has the alert. The list of the latest alerts has only outcomes, and no receipts.
func (l outcomeLine) arrived() bool {
	return l.Traced.Delivery == v1.DeliveryConfirmed || l.Fate == v1.TracedDelivered || l.Fate == v1.TracedLate
}

// MuteForm is what the pages that add and end a mute show besides their sentences. Its texts may be anybody's, and stay as they are.
type MuteForm struct {
	What    string      // of a mute that exists
	Comment string      // of that mute
	Scopes  []MuteScope // of a new one
	Sent    bool        // the alert whose button was pressed has been sent
	Notes   []string    // on what cannot be chosen

	// The preview is of the current scope.
	Preview        *v1.MutePreview // nil: SCOM was not read
	PreviewFailure string          // why it is missing, if it was requested
	CanPreview     bool            // the reader may request it for another scope
}

// Unlisted counts the alerts that match and are not in the preview's list.
func (f MuteForm) Unlisted() int { return f.Preview.Open + f.Preview.Closed - len(f.Preview.Alerts) }

// MuteScope is a radio button that chooses what to mute.
type MuteScope struct {
	Name, Label, What string
	Reach             string // which other alerts it covers
	Current           bool
}

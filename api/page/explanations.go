package page

import (
	"html/template"
	"net/url"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// explanations says what became of one alert at each destination.
type explanations struct {
	Lines []outcomeLine // the most urgent first
}

// outcomeLine is the outcome of an alert at one destination.
type outcomeLine struct {
	Fate, Word string // one of the v1.Traced* constants, and its label
	Label      string // the destination's display name
	Traced     v1.TracedAlert
	Expanded   bool
}

// outcomesByUrgency lists the least urgent first. Where each team has a Filter, most destinations filter
// an alert out.
var outcomesByUrgency = []string{
	v1.TracedHeld, v1.TracedQuiet, v1.TracedNone, v1.TracedDelivered, v1.TracedSummarised, v1.TracedMuted,
	v1.TracedLate, v1.TracedWaiting, v1.TracedParked,
}

// maxExpanded is how many of an alert's explanations are shown at first.
const maxExpanded = 3

// explain sorts the lines of one alert, and expands the most urgent.
func (f Frame) explain(traced []v1.TracedAlert) explanations {
	lines := lists.Map(traced, f.outcomeOf)
	slices.SortStableFunc(lines, func(a, b outcomeLine) int {
		return slices.Index(outcomesByUrgency, b.Fate) - slices.Index(outcomesByUrgency, a.Fate)
	})
	for i := range lines[:min(len(lines), maxExpanded)] {
		lines[i].Expanded = lines[i].Fate != v1.TracedHeld || lines[0].Fate == v1.TracedHeld
	}
	return explanations{Lines: lines}
}

func (f Frame) outcomeOf(traced v1.TracedAlert) outcomeLine {
	line := outcomeLine{Fate: traced.Fate, Word: traced.Word, Label: f.DestinationLabel(traced.Destination()), Traced: traced}
	// Do not show "Delivered" if the destination has accepted only an earlier change of the alert.
	latestUnconfirmed := traced.LatestDelivery == v1.DeliveryUnconfirmed || traced.LatestDelivery == v1.DeliveryNone
	if line.Fate == v1.TracedDelivered && !traced.Removed && latestUnconfirmed {
		line.Fate = v1.TracedWaiting
		line.Word = "Unconfirmed"
	}
	// The destination has the alert, even if a later repeat was not sent.
	if line.Word == v1.WordDelivered || line.Word == v1.WordReminded {
		line.Fate = v1.TracedDelivered
	}
	return line
}

// Selecting returns the lines of the destinations that select the alert.
func (e explanations) Selecting() []outcomeLine {
	return lists.Filter(e.Lines, func(l outcomeLine) bool { return l.Fate != v1.TracedHeld })
}

func isSummary(alertID string) bool {
	id, err := alert.ParseID(alertID)
	return err == nil && id.IsSummary()
}

// link is a hyperlink with its label.
type link struct{ URL, Text string }

// sendLink returns a link to the form that sends the alert. It returns nil if the alert cannot be
// sent by hand, for example because it is already waiting or its destination is unknown.
func sendLink(a v1.TracedAlert) *link {
	stream, destination, hasDestination := strings.Cut(a.Pipeline, "/")
	if !hasDestination || a.Alert == "" || a.Removed || stream == "events" || isSummary(a.Alert) {
		return nil
	}

	send := &link{URL: "/act/send?" + url.Values{"id": {a.Alert}, "destination": {destination}}.Encode()}
	lacksOpenAlert := a.Delivery != v1.DeliveryConfirmed && a.Latest.State != alert.StateClosed
	nothingSent := a.Fate == v1.TracedNone || a.Fate == v1.TracedQuiet
	switch {
	case a.Fate == v1.TracedHeld, a.Fate == v1.TracedSummarised, lacksOpenAlert && nothingSent:
		send.Text = "Send now…"
	case a.Fate == v1.TracedMuted && a.Latest.State < alert.StateResolved:
		send.Text = "Send now…"
	case a.Fate == v1.TracedDelivered, a.Fate == v1.TracedLate, a.Fate == v1.TracedQuiet:
		send.Text = "Send again…"
	default:
		return nil
	}
	return send
}

// outcomeIcon returns the shape that is shown next to an outcome, for users who cannot distinguish
// the colours.
func outcomeIcon(outcome string) template.HTML {
	shape := `M1 6H15V10H1z` // a dash
	switch outcome {
	case v1.TracedHeld, v1.TracedMuted, v1.TracedSummarised:
		shape = `M2 2H6V14H2zM10 2H14V14H10z`
	case v1.TracedLate, v1.TracedWaiting:
		shape = `M8 1 15 14H1z`
	case v1.TracedParked:
		shape = `M2 2H14V14H2z`
	case v1.TracedDelivered:
		shape = `M8 1A7 7 0 1 1 7.99 1z`
	}
	return template.HTML(`<svg viewBox="0 0 16 16" aria-hidden="true"><path d="` + shape + `"/></svg>`)
}

package page

import (
	"html/template"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// chart is the Overview's summary of the history.
type chart struct {
	Title   string
	Uptime  string
	Peak    string
	Drawing template.HTML // empty if there is no history yet

	// Figures for the last hour. They are "–" if unknown, as on a witness, which keeps no record
	// of alerts.
	MedianDelay string // from the change in SCOM to its delivery
	Filtered    string // changes, counted once for each destination
	FilteredURL string // lists the filtered changes; empty if there are none
}

func (*Pages) newChart(f Frame, h v1.History) chart {
	result := chart{Title: "Alerts delivered", MedianDelay: medianDelayText(h.Hour), Filtered: "–"}
	if h.Hour.Known {
		result.Filtered = human.Number(h.Hour.HeldBack)
		result.FilteredURL = lastHourAlertsURL(v1.TracedHeld, h.Hour.HeldBack)
		if h.Hour.More {
			result.Filtered += "+"
		}
	}

	history := newTimeline(f, h)
	if history == nil {
		return result
	}

	uptime := history.availability(history.from, history.to)
	result.Title += ", last " + history.lengthText()
	result.Uptime = uptime.uptime() + " uptime"
	if len(uptime.outages) > 0 {
		result.Uptime += ", " + human.Count(len(uptime.outages), "outage", "outages")
	}
	if uptime.degraded > 0 {
		result.Uptime += ", degraded for " + human.Duration(uptime.degraded)
	}

	delivered := history.newSeries(deliveredIn, countText)
	result.Peak = history.peakText(delivered)
	var b strings.Builder
	b.WriteString(`<svg height="116" aria-hidden="true">`)
	history.drawBars(&b, 2, 80, "bar", delivered)
	history.drawStates(&b, 86, 12, history.from, history.to)
	history.drawAxis(&b, 98, 102)
	b.WriteString(`</svg>`)
	result.Drawing = template.HTML(b.String())
	return result
}

// medianDelayText formats the median delay without fractions. Delays are measured by SCOM's clock,
// which a node can read only to the second.
func medianDelayText(h v1.HistoryHour) string {
	switch {
	case h.MedianDelaySeconds == nil:
		return "–"
	case *h.MedianDelaySeconds < 1:
		return "< 1 s"
	}
	return delayText(*h.MedianDelaySeconds)
}

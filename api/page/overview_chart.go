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
}

func (*Pages) newChart(f Frame, h v1.History) chart {
	result := chart{Title: "Alerts delivered"}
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
	history.drawBars(&b, 2, 80, delivered)
	history.drawStates(&b, 86, 12, history.from, history.to)
	history.drawAxis(&b, 98, 102)
	b.WriteString(`</svg>`)
	result.Drawing = template.HTML(b.String())
	return result
}

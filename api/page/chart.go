package page

import (
	"html/template"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// chart is what the Overview shows of the history.
type chart struct {
	Title   string
	Uptime  string
	Peak    string
	Drawing template.HTML // empty: there is no history yet

	// Of the last hour, and "–" where that is not known: a witness keeps no record of alerts.
	MedianDelay string // from the change in SCOM to its delivery
	Filtered    string // changes, counted once for each destination
	FilteredURL string // lists them; empty: there are none
}

func (*Pages) newChart(f Frame, h v1.History) chart {
	c := chart{Title: "Alerts delivered", MedianDelay: medianDelay(h.Hour), Filtered: "–"}
	if h.Hour.Known {
		c.Filtered, c.FilteredURL = human.Number(h.Hour.HeldBack), alertsOfTheHour(v1.TracedHeld, h.Hour.HeldBack)
		if h.Hour.More {
			c.Filtered += "+"
		}
	}
	t := newTimeline(f, h)
	if t == nil {
		return c
	}
	a := t.availability(t.from, t.to)
	c.Title += ", last " + t.length()
	c.Uptime = a.uptime() + " uptime"
	if len(a.outages) > 0 {
		c.Uptime += ", " + human.Count(len(a.outages), "outage", "outages")
	}
	if a.degraded > 0 {
		c.Uptime += ", degraded for " + human.Duration(a.degraded)
	}
	delivered := t.series(deliveredIn, countText)
	c.Peak = t.peak(delivered)
	var b strings.Builder
	b.WriteString(`<svg height="116" aria-hidden="true">`)
	t.drawBars(&b, 2, 80, "bar", delivered)
	t.drawStates(&b, 86, 12, t.from, t.to)
	t.drawAxis(&b, 98, 102)
	b.WriteString(`</svg>`)
	c.Drawing = template.HTML(b.String())
	return c
}

// medianDelay has no fractions: delays are measured by SCOM's clock, which a node knows only to the second.
func medianDelay(h v1.HistoryHour) string {
	switch {
	case h.MedianDelaySeconds == nil:
		return "–"
	case *h.MedianDelaySeconds < 1:
		return "< 1 s"
	}
	return delayText(*h.MedianDelaySeconds)
}

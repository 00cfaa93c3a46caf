package page

import (
	"fmt"
	"html/template"
	"net/url"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// historyView is the data for history.html.
type historyView struct {
	Time     time.Time
	Length   string // the period that the charts cover; empty if there is no history yet
	Headline string
	Details  string
	Charts   template.HTML
	Settings string // legend for the dashed lines that mark changes of the settings; empty if there are none

	Outages, Degraded faultTable

	Week []historyDay // empty while the charts cover the whole history
}

// faultTable lists outages or degraded periods, newest first.
type faultTable struct {
	Rows  []faultTableRow
	Older int // number of older faults that are not listed
}

// maxListedFaults limits the rows of a faultTable. A destination that flaps for a week causes
// thousands of faults.
const maxListedFaults = 50

type faultTableRow struct {
	URL, Start, Duration, State, Effect string
	Level                               v1.Level
	Causes                              []string
	Ongoing                             bool
}

// historyDay is one row of the chart "Uptime by day".
type historyDay struct {
	Name, Uptime string
	Drawing      template.HTML
}

// History renders the page of the report, the uptime and the outages. It is not refreshed, because
// the report is costly and has a form.
func (p *Pages) History(r Report, h v1.History) (string, error) {
	view := struct {
		Report Report
		Past   historyView
	}{r, newHistoryView(r.Frame, h)}
	return p.render(r.Frame, layout{Page: "history", Title: "History"}, view)
}

// HistoryFragment renders the uptime and the outages without the layout.
func (p *Pages) HistoryFragment(f Frame, h v1.History) (string, error) {
	return p.execute(f, "past", newHistoryView(f, h))
}

func newHistoryView(f Frame, h v1.History) historyView {
	t := newTimeline(f, h)
	if t == nil {
		return historyView{Time: f.Time}
	}

	a := t.availability(t.from, t.to)
	view := historyView{
		Time:     f.Time,
		Length:   t.lengthText(),
		Headline: t.headline(a),
		Details:  a.details(),
		Charts:   t.drawCharts(),
		Week:     t.week(),
	}
	if changes := t.settingsChanges(); len(changes) > 0 {
		view.Settings = fmt.Sprintf("Dashed line: settings changed, last to version %d", changes[len(changes)-1].Settings)
	}

	for _, fault := range t.faults {
		table := &view.Outages
		if fault.Level == v1.Degraded {
			table = &view.Degraded
		}
		if len(table.Rows) == maxListedFaults {
			table.Older++
			continue
		}
		table.Rows = append(table.Rows, t.faultRow(fault))
	}
	return view
}

// headline states the uptime, and the outage that matters most: the ongoing one, or else the
// longest.
func (t *timeline) headline(a availability) string {
	uptime := "Uptime " + a.uptime() + ". "
	n := len(a.outages)
	switch {
	case n == 0 && t.level == v1.Degraded:
		return uptime + "Degraded now."
	case n == 0:
		return uptime + "No outage."
	case a.outages[0].Now && n > 1:
		return uptime + fmt.Sprintf("Outage since %s, and %s earlier.", t.startText(a.outages[0].From), human.Number(n-1))
	case a.outages[0].Now:
		return uptime + "Outage since " + t.startText(a.outages[0].From) + "."
	case n == 1:
		return uptime + "Outage at " + t.startText(a.outages[0].From) + "."
	}
	longest := slices.MaxFunc(a.outages, func(a, b v1.HistoryFault) int { return a.Seconds - b.Seconds })
	return uptime + fmt.Sprintf("%s outages, the longest at %s.", human.Number(n), t.startText(longest.From))
}

// details returns the sentences below the headline.
func (a availability) details() string {
	var sentences []string
	if a.down > 0 {
		sentences = append(sentences, "Total outage time: "+human.Duration(a.down)+".")
	}
	if a.degraded > 0 {
		sentences = append(sentences, "The connector was degraded for "+human.Duration(a.degraded)+".")
	}
	return strings.Join(sentences, " ")
}

// startText formats the start of a fault to the minute, with the date unless it is today.
func (t *timeline) startText(at time.Time) string {
	at = at.In(t.now.Location())
	if at.YearDay() != t.now.YearDay() {
		return at.Format("15:04 on Mon 2 Jan")
	}
	return t.formatTime(at)
}

func (t *timeline) faultRow(f v1.HistoryFault) faultTableRow {
	row := faultTableRow{
		URL:      alertsBetweenURL(f.From, f.To),
		Start:    t.startText(f.From),
		Duration: human.Duration(time.Duration(f.Seconds) * time.Second),
		Level:    f.Level,
		State:    historyLevelText(f.Level),
		Ongoing:  f.Now,
		Causes:   []string{f.Why},
		Effect:   "–",
	}
	if len(f.Causes) > 1 {
		row.Causes[0] = f.Causes[0].Why
		for _, c := range f.Causes[1:] {
			row.Causes = append(row.Causes, "Also at "+t.startText(c.From)+": "+c.Why)
		}
	}

	// The page says "caught up" and not "none lost", because an alert that began and ended during
	// the fault pages nobody.
	caughtUp := f.CaughtUp && !f.Now
	switch {
	case f.Late > 0:
		row.Effect = human.Count(f.Late, "alert", "alerts") + " late by up to " + delayText(f.DelaySeconds)
		if caughtUp {
			row.Effect += "; caught up"
		}
	case f.Level != v1.Degraded && caughtUp:
		row.Effect = "Caught up"
	}
	return row
}

// historyLevelText is like levelText, but also supports v1.NoNode.
func historyLevelText(l v1.Level) string {
	if l == v1.NoNode {
		return "Not running"
	}
	return levelText(l)
}

// alertsBetweenURL returns the URL that lists the alerts of a period.
func alertsBetweenURL(from, to time.Time) string {
	return "/alerts?" + url.Values{"from": {timestamp(from)}, "to": {timestamp(to)}}.Encode()
}

// week returns a row for each of the last seven days, or nil if the charts already cover the whole
// history. Each row runs from midnight to midnight, so that a nightly fault forms a column.
func (t *timeline) week() []historyDay {
	if !t.since.Before(t.from) {
		return nil
	}
	var days []historyDay
	year, month, day := t.now.Date()
	for daysAgo := 6; daysAgo >= 0; daysAgo-- {
		from := time.Date(year, month, day-daysAgo, 0, 0, 0, 0, t.now.Location())
		to := from.AddDate(0, 0, 1)
		if !to.After(t.since) {
			continue
		}
		var b strings.Builder
		b.WriteString(`<svg height="18" aria-hidden="true"><rect class="back" width="100%" height="18"/>`)
		for _, x := range []int{25, 50, 75} {
			fmt.Fprintf(&b, `<line class="grid" x1="%d%%" x2="%[1]d%%" y2="18"/>`, x)
		}
		t.drawStates(&b, 0, 18, from, to)
		b.WriteString(`</svg>`)
		days = append(days, historyDay{
			Name:    from.Format("Mon 2"),
			Uptime:  t.availability(from, to).uptime(),
			Drawing: template.HTML(b.String()),
		})
	}
	return days
}

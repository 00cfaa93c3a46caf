package page

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Report is the first part of the History page.
type Report struct {
	Frame
	Asked   v1.JournalQuery
	Outcome *Outcome // set if the query failed
	Report  v1.Report
}

// Form returns the form that selects the period. Its end is the period's last day.
func (r Report) Form() periodForm {
	lastMoment := r.Report.To
	if !lastMoment.IsZero() {
		lastMoment = lastMoment.Add(-time.Millisecond)
	}
	form := newPeriodForm(r.Frame, r.Asked, r.Report.From, lastMoment, time.DateOnly)
	form.Path = "/history"
	form.InputType = "date"
	return form
}

// Period describes the period that was summed.
func (r Report) Period() string { return r.Report.Period(r.Zone) }

// listedMonths is how many months have a link, counting back from the current one.
const listedMonths = 4

// Months returns links to the reports of the last months.
func (r Report) Months() (links []link) {
	now := r.Time.In(r.Zone)
	for back := range listedMonths {
		month := time.Date(now.Year(), now.Month()-time.Month(back), 1, 0, 0, 0, 0, r.Zone)
		q := v1.JournalQuery{Month: month.Format("2006-01"), Destination: r.Asked.Destination}
		links = append(links, link{URL: "/history?" + q.Values().Encode(), Text: month.Format("January")})
	}
	return links
}

// APIURL returns the address of the report as JSON.
func (r Report) APIURL() string { return "/api/v1/report?" + r.Asked.Values().Encode() }

// JournalURL returns the address of a destination's entries in the period.
func (r Report) JournalURL(destination string) string {
	q := v1.JournalQuery{From: timestamp(r.Report.From), To: timestamp(r.Report.To), Destination: destination}
	return "/journal?" + q.Values().Encode()
}

// Night describes the hours that count as the night.
func (Report) Night() string { return fmt.Sprintf("%02d:00 to %02d:00", v1.NightBegins, v1.NightEnds) }

// dayBar is one bar of the chart of pages. Its geometry is in per cent of the chart.
type dayBar struct {
	URL, Tooltip     string
	X, Width, Middle float64
	Y, Height        float64
	IsWeekend        bool
	Label            string // empty for most bars of a long period
	Pages            int    // zero if the bar is too narrow to show it
}

// Limits on the chart's texts, which must not overlap on a phone.
const maxDayLabels, maxNumberedBars = 6, 31

// Bars returns a bar for each day.
func (r Report) Bars() (bars []dayBar) {
	pages := r.Report.Total.PagesByDay
	if len(pages) == 0 || len(pages) != len(r.Report.Days) {
		return nil
	}
	const top, bottom = 10.0, 86.0
	most := float64(max(slices.Max(pages), 1))
	width := 100 / float64(len(pages))
	barWidth := min(0.8*width, 8) // so that a lone bar does not fill the page
	labelStep := (len(pages) + maxDayLabels - 1) / maxDayLabels
	for i, date := range r.Report.Days {
		day, _ := time.Parse(time.DateOnly, date) // the node has formatted it
		height := (bottom - top) * float64(pages[i]) / most
		bar := dayBar{
			URL:       "/journal?" + v1.JournalQuery{From: date, To: date, Destination: r.Asked.Destination}.Values().Encode(),
			Tooltip:   day.Format("Mon 2 Jan") + ": " + human.Number(pages[i]),
			X:         width*(float64(i)+0.5) - barWidth/2,
			Width:     barWidth,
			Middle:    width * (float64(i) + 0.5),
			Y:         bottom - height,
			Height:    height,
			IsWeekend: day.Weekday() == time.Saturday || day.Weekday() == time.Sunday,
		}
		if i%labelStep == labelStep/2 {
			bar.Label = day.Format("2 Jan")
		}
		if len(pages) <= maxNumberedBars {
			bar.Pages = pages[i]
		}
		bars = append(bars, bar)
	}
	return bars
}

// Busiest describes the day with the most pages, which gives the chart its scale.
func (r Report) Busiest() string {
	bars := r.Bars()
	if len(bars) == 0 {
		return ""
	}
	return slices.MaxFunc(bars, func(a, b dayBar) int { return cmp.Compare(a.Height, b.Height) }).Tooltip
}

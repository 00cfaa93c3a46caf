package page

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// This file draws the timeline as SVG. A chart is as wide as the page. Its x coordinates are
// percentages, so that text keeps its shape, while the bars are in a nested SVG that stretches.
// Levels differ in height as well as in colour. The Content Security Policy forbids style
// attributes.

// minFaultWidth is the smallest share of a chart's width that a fault gets, so that an outage of a
// few seconds is visible in a day.
const minFaultWidth = 0.004

// maxLabelledBars is the most bars that leave space for a number above each bar.
const maxLabelledBars = 10

// levelStyles lists the levels in the order of painting, the worst last. top is the y coordinate of
// a level's upper edge in a strip that is 24 units high, so a smaller top is taller.
var levelStyles = []struct {
	level v1.Level
	class string
	top   int
}{{v1.OK, "ok1", 17}, {v1.NoNode, "none1", 0}, {v1.Degraded, "warn1", 9}, {v1.Stopped, "bad1", 0}}

// drawStates draws the strip of levels between two times. Worse levels are painted over better
// levels.
func (t *timeline) drawStates(b *strings.Builder, y, height int, from, to time.Time) {
	const viewWidth = 1000.0
	fmt.Fprintf(b, `<svg y="%d" width="100%%" height="%d" viewBox="0 0 1000 24" preserveAspectRatio="none">`, y, height)
	totalSeconds := to.Sub(from).Seconds()
	for _, strip := range levelStyles {
		var path strings.Builder
		for _, span := range t.spans {
			if span.Level != strip.level || !span.To.After(from) || !span.From.Before(to) {
				continue
			}
			left := max(span.From.Sub(from).Seconds()/totalSeconds, 0) * viewWidth
			right := min(span.To.Sub(from).Seconds()/totalSeconds, 1) * viewWidth
			// Widen a short fault to the left, so that it does not hide the current state at the
			// right edge.
			if span.Level != v1.OK && right-left < minFaultWidth*viewWidth {
				left = max(right-minFaultWidth*viewWidth, 0)
				right = left + minFaultWidth*viewWidth
			}
			if span.Level != v1.NoNode {
				fmt.Fprintf(&path, "M%.1f 24V%dH%.1fV24z", left, strip.top, right)
				continue
			}
			for x := left; x < right; x += 9 { // stripes
				fmt.Fprintf(&path, "M%.1f 24V%dH%.1fV24z", x, strip.top, min(x+4, right))
			}
		}
		if path.Len() > 0 {
			fmt.Fprintf(b, `<path class="%s" d="%s"/>`, strip.class, path.String())
		}
	}
	b.WriteString(`</svg>`)
}

// series holds the values of one bar chart.
type series struct {
	values   []float64 // one for each bar
	format   func(float64) string
	maxValue float64
	// scaleMax is the top of the scale. A higher bar is drawn with a break, so that one alert storm
	// does not flatten the rest of the day.
	scaleMax float64
}

func deliveredIn(s v1.HistorySlot) float64 { return float64(s.Delivered) }

func countText(v float64) string { return human.Number(int(v)) }

// newSeries extracts a value from each of the timeline's bars, and chooses the scale.
func (t *timeline) newSeries(value func(v1.HistorySlot) float64, format func(float64) string) series {
	s := series{format: format}
	var nonZero []float64
	for _, bar := range t.bars {
		v := value(bar)
		s.values = append(s.values, v)
		s.maxValue = max(s.maxValue, v)
		if v > 0 {
			nonZero = append(nonZero, v)
		}
	}

	s.scaleMax = s.maxValue
	if len(nonZero) > maxLabelledBars {
		slices.Sort(nonZero)
		s.scaleMax = min(s.maxValue, 3*nonZero[len(nonZero)*4/5])
	}
	return s
}

// peakText describes the highest bar, which gives the chart its scale. It returns "" if all values
// are 0, or if each bar has its own label.
func (t *timeline) peakText(s series) string {
	if s.maxValue == 0 || len(s.values) <= maxLabelledBars {
		return ""
	}
	from := t.bars[slices.Index(s.values, s.maxValue)].From
	return "Peak " + s.format(s.maxValue) + ", " + t.intervalText(from, from.Add(t.step))
}

// intervalText formats the part of an interval that the history covers.
func (t *timeline) intervalText(from, to time.Time) string {
	if to.After(t.now) {
		return "since " + t.formatTime(latest(from, t.since))
	}
	return t.formatTime(latest(from, t.since)) + "–" + t.formatTime(to)
}

// drawBars draws a series as bars on a baseline.
func (t *timeline) drawBars(b *strings.Builder, y, height int, s series) {
	barCount := float64(len(s.values))
	maxBarHeight := float64(height)
	if barCount <= maxLabelledBars {
		maxBarHeight -= 14
	}
	// width is a bar's share of its slot. It is capped so that a lone bar does not fill the page.
	width := min(0.8, 0.08*barCount)

	var path strings.Builder
	for i, v := range s.values {
		if v == 0 {
			continue
		}
		left := float64(i) + (1-width)/2
		barHeight := max(maxBarHeight*v/s.scaleMax, 1.5)
		if v > s.scaleMax {
			barHeight = maxBarHeight - 7
			fmt.Fprintf(&path, "M%.2f 4V0h%.2fV4z", left, width)
		}
		fmt.Fprintf(&path, "M%.2f %dv-%.1fh%.2fv%.1[3]fz", left, height, barHeight, width)
		if barCount <= maxLabelledBars {
			fmt.Fprintf(b, `<text x="%.2f%%" y="%.0f" text-anchor="middle">%s</text>`,
				(float64(i)+0.5)/barCount*100, float64(y+height)-barHeight-3, s.format(v))
		}
	}

	fmt.Fprintf(b, `<line class="grid" x2="100%%" y1="%d.5" y2="%[1]d.5"/>`, y+height)
	fmt.Fprintf(b,
		`<svg y="%d" width="100%%" height="%d" viewBox="0 0 %.0f %[2]d" preserveAspectRatio="none"><path class="bar" d="%[4]s"/></svg>`,
		y, height, barCount, path.String())
}

// xPercent returns the horizontal position of a time in the charts, from 0 to 100.
func (t *timeline) xPercent(at time.Time) float64 {
	return min(max(100*float64(at.Sub(t.from))/float64(t.to.Sub(t.from)), 0), 100)
}

// drawAxis draws a grid line and a label at up to eight round times in the user's zone. Labels that
// would crowd a phone get the class "wide", which hides them there.
func (t *timeline) drawAxis(b *strings.Builder, top, bottom int) {
	steps := []int{1, 2, 5, 10, 15, 30, 60, 120, 180} // minutes
	step := steps[len(steps)-1]
	if i := slices.IndexFunc(steps, func(n int) bool { return t.to.Sub(t.from).Minutes() <= float64(8*n) }); i >= 0 {
		step = steps[i]
	}

	from := t.from.In(t.now.Location())
	for minute := (from.Hour()*60 + from.Minute()) / step * step; ; minute += step {
		at := time.Date(from.Year(), from.Month(), from.Day(), 0, minute, 0, 0, from.Location())
		x := t.xPercent(at)
		class := ""
		anchor := "middle"
		label := t.formatTime(at)
		switch {
		case x > 93:
			fmt.Fprintf(b, `<text x="100%%" y="%d" text-anchor="end">now</text>`, bottom+12)
			return
		case at.Before(from):
			continue
		case x < 6:
			anchor = "start"
		}
		isCrowded := minute/step%2 == 1 && t.to.Sub(t.from).Minutes() > float64(4*step)
		if x > 87 || isCrowded {
			class = "wide"
		}
		fmt.Fprintf(b, `<g class="%s"><line class="grid" x1="%.2f%%" x2="%.2[2]f%%" y1="%d" y2="%d"/>`, class, x, top, bottom)
		fmt.Fprintf(b, `<text x="%.2f%%" y="%d" text-anchor="%s">%s</text></g>`, x, bottom+12, anchor, label)
	}
}

// drawCharts returns the SVG of the History page. The chart of delays is left out if it would be empty.
func (t *timeline) drawCharts() template.HTML {
	var b strings.Builder
	y := 0
	addRow := func(name, note string, height int, draw func(y int)) {
		fmt.Fprintf(&b, `<text class="h" y="%d">%s</text><text x="100%%" y="%[1]d" text-anchor="end">%[3]s</text>`,
			y+12, name, template.HTMLEscapeString(note))
		draw(y + 18)
		y += 18 + height + 8
	}
	addBarChart := func(name string, height int, s series) {
		addRow(name, t.peakText(s), height, func(y int) {
			t.drawBars(&b, y, height, s)
			for _, bar := range t.settingsChanges() {
				fmt.Fprintf(&b, `<line class="mark" x1="%.1f%%" x2="%.1[1]f%%" y1="%d" y2="%d"/>`,
					t.xPercent(bar.From), y, y+height)
			}
		})
	}

	addBarChart("Delivered", 70, t.newSeries(deliveredIn, countText))
	if s := t.newSeries(func(s v1.HistorySlot) float64 { return math.Ceil(s.DelaySeconds) }, delayText); s.maxValue > 0 {
		addBarChart("Longest delay", 36, s)
	}
	addRow("State", "", 18, func(y int) { t.drawStates(&b, y, 18, t.from, t.to) })
	if !t.isSingleNode {
		addRow("Leader", t.formerLeaderText(), 17, func(y int) { t.drawLeaders(&b, y) })
	}
	t.drawAxis(&b, y-8, y-3)
	t.drawLinks(&b, y-8)
	return template.HTML(fmt.Sprintf(`<svg height="%d" aria-hidden="true">%s</svg>`, y+12, b.String()))
}

func delayText(seconds float64) string {
	return human.Duration(time.Duration(seconds * float64(time.Second)))
}

// settingsChanges returns the bars in which the version of the settings changed.
func (t *timeline) settingsChanges() []v1.HistorySlot {
	var changes []v1.HistorySlot
	for i, s := range t.bars[1:] {
		if previous := t.bars[i].Settings; previous != 0 && s.Settings != 0 && previous != s.Settings {
			changes = append(changes, s)
		}
	}
	return changes
}

// leaderSpans returns the periods of each leader in the charts. Spans that differ only in their
// level are merged.
func (t *timeline) leaderSpans() []v1.HistorySpan {
	var merged []v1.HistorySpan
	for i, span := range t.spans {
		if !span.To.After(t.from) || len(span.Leaders) == 0 {
			continue
		}
		// The minute of a failover lists both nodes. Attribute it to the old leader, so that the
		// two do not appear to have led at once.
		if len(span.Leaders) > 1 && span.To.Sub(span.From) <= time.Minute && i+1 < len(t.spans) &&
			len(t.spans[i+1].Leaders) == 1 {
			next := t.spans[i+1].Leaders
			span.Leaders = slices.DeleteFunc(slices.Clone(span.Leaders), func(name string) bool { return name == next[0] })
		}
		if last := len(merged) - 1; last >= 0 && slices.Equal(merged[last].Leaders, span.Leaders) &&
			span.From.Sub(merged[last].To) < t.step {
			merged[last].To = span.To
			continue
		}
		merged = append(merged, span)
	}
	return merged
}

// drawLeaders draws a labelled band for each period of a leader.
func (t *timeline) drawLeaders(b *strings.Builder, y int) {
	for i, span := range t.leaderSpans() {
		name := v1.OneLine(span.Leaders[0])
		left := t.xPercent(span.From)
		width := max(t.xPercent(span.To)-left, 100*minFaultWidth)
		if label := v1.OneLine(t.nodeLabel(span.Leaders[0])); len(span.Leaders) > 1 {
			name = "several leaders"
		} else if width > 2.3*float64(len(label)+1) { // the label fits on a phone
			name = label
		}
		fmt.Fprintf(b, `<rect class="%s" x="%.2f%%" y="%d" width="%.2f%%" height="17"/>`,
			[...]string{"led", "led other"}[i%2], left, y, width)
		class := "in"
		letters := float64(len([]rune(name)) + 1)
		if width < 2.3*letters { // a letter takes 2.3 % of a phone's width, and half of that on a tablet
			class = "in wide"
		}
		if width > 1.1*letters {
			fmt.Fprintf(b, `<text class="%s" x="%.2f%%" dx="5" y="%d">%s</text>`,
				class, left, y+13, template.HTMLEscapeString(name))
		}
	}
}

// formerLeaderText names the most recent leader other than the current one, and when it stopped
// leading. It returns "" if there was none.
func (t *timeline) formerLeaderText() string {
	spans := t.leaderSpans()
	for _, s := range slices.Backward(spans) {
		for _, name := range s.Leaders {
			if !slices.Contains(spans[len(spans)-1].Leaders, name) {
				return human.Clip(v1.OneLine(t.nodeLabel(name)), 36) + " until " + t.formatTime(s.To)
			}
		}
	}
	return ""
}

// drawLinks divides the charts into at most 24 clickable parts, each of which links to the alerts
// of its period.
func (t *timeline) drawLinks(b *strings.Builder, height int) {
	for part := range slices.Chunk(t.bars, (len(t.bars)+23)/24) {
		from := part[0].From
		to := part[len(part)-1].From.Add(t.step)
		worst := v1.NoNode
		delivered := 0
		for _, s := range part {
			delivered += s.Delivered
			if slices.Index(levelPrecedence, s.Level) > slices.Index(levelPrecedence, worst) {
				worst = s.Level
			}
		}
		title := fmt.Sprintf("%s: %s; %s delivered", t.intervalText(from, to), historyLevelText(worst), human.Number(delivered))
		fmt.Fprintf(b,
			`<a href="%s" tabindex="-1"><rect class="hit" x="%.2f%%" width="%.2f%%" height="%d"><title>%s</title></rect></a>`,
			template.HTMLEscapeString(alertsBetweenURL(from, to)), t.xPercent(from), t.xPercent(to)-t.xPercent(from),
			height, title)
	}
}

// levelPrecedence orders the levels. A part of a chart is labelled with the last level in this list
// that occurs in it.
var levelPrecedence = []v1.Level{v1.NoNode, v1.OK, v1.Degraded, v1.Stopped}

// levelIcon returns the shape that is shown next to a level.
func levelIcon(l v1.Level) template.HTML {
	shape := `<path class="bad1" d="M2 2H14V14H2z"/>`
	switch l {
	case v1.OK:
		shape = `<circle class="ok1" cx="8" cy="8" r="6.5"/>`
	case v1.Degraded:
		shape = `<path class="warn1" d="M8 1 15 14H1z"/>`
	case v1.NoNode:
		shape = `<path class="none1" d="M1 1H4V15H1zM6.5 1H9.5V15H6.5zM12 1H15V15H12z"/>`
	}
	return template.HTML(`<svg viewBox="0 0 16 16" aria-hidden="true">` + shape + `</svg>`)
}

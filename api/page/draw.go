package page

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/human"
)

// The pictures are as wide as the page: x is in percent and letters keep their shape; bars are in an inner drawing that
// stretches. Height says what colour says. There is no style attribute, which the policy forbids.

// leastWidth is how much of the width a fault has at least, so that three seconds of a day are seen.
const leastWidth = 0.004

// levelPath is a strip's class and upper edge by level: low, middle, high.
func levelPath(l v1.Level) (class string, top int) {
	switch l {
	case v1.OK:
		return "ok1", 16
	case v1.Degraded:
		return "warn1", 8
	case v1.Stopped:
		return "bad1", 0
	}
	return "none1", 0
}

// states draws the strip of levels between two times, 24 pixels high. What is worse lies above what is better.
func (d *drawing) states(b *strings.Builder, y int, from, to time.Time) {
	const wide = 1000.0
	fmt.Fprintf(b, `<svg x="0" y="%d" width="100%%" height="24" viewBox="0 0 1000 24" preserveAspectRatio="none"><path class="back" d="M0 0H1000V24H0z"/>`, y)
	whole := to.Sub(from).Seconds()
	for _, level := range []v1.Level{v1.OK, v1.NoNode, v1.Degraded, v1.Stopped} {
		var path strings.Builder
		class, top := levelPath(level)
		for _, s := range d.h.Spans {
			if s.Level != level || !s.To.After(from) || !s.From.Before(to) {
				continue
			}
			left := max(s.From.Sub(from).Seconds()/whole, 0) * wide
			right := min(s.To.Sub(from).Seconds()/whole, 1) * wide
			if level != v1.OK && right-left < leastWidth*wide {
				right = min(left+leastWidth*wide, wide)
				left = right - leastWidth*wide
			}
			if level == v1.NoNode { // stripes
				for x := left; x < right; x += 9 {
					fmt.Fprintf(&path, "M%.1f 24V%dH%.1fV24z", x, top, min(x+4, right))
				}
				continue
			}
			fmt.Fprintf(&path, "M%.1f 24V%dH%.1fV24z", left, top, right)
		}
		if path.Len() > 0 {
			if level != v1.OK && level != v1.NoNode { // nothing green shines through
				fmt.Fprintf(b, `<path class="back" d="%s"/>`, strings.ReplaceAll(path.String(), fmt.Sprintf("V%dH", top), "V0H"))
			}
			fmt.Fprintf(b, `<path class="%s" d="%s"/>`, class, path.String())
		}
	}
	b.WriteString(`</svg>`)
}

// bars draws one value for each quarter of an hour. They are logarithmic: zero, an ordinary day and a storm can be told apart in
// one picture.
func (d *drawing) bars(b *strings.Builder, y, height int, class string, least float64, value func(*v1.HistorySlot) float64) {
	most := least
	for i := range d.h.Slots {
		most = max(most, value(&d.h.Slots[i]))
	}
	fmt.Fprintf(b, `<svg x="0" y="%d" width="100%%" height="%d" viewBox="0 0 96 %[2]d" preserveAspectRatio="none"><path class="back" d="M0 0H96V%[2]dH0z"/><path class="%s" d="`, y, height, class)
	for i := range d.h.Slots {
		if v := value(&d.h.Slots[i]); v > 0 {
			up := max(float64(height)*math.Log1p(v)/math.Log1p(most), 1.5)
			fmt.Fprintf(b, "M%d.1 %dv-%.1fh.8v%.1[3]fz", i, height, up)
		}
	}
	b.WriteString(`"/></svg>`)
}

// most names the slot with the highest value; empty: all are 0.
func (d *drawing) most(value func(*v1.HistorySlot) float64, words func(v float64) string) string {
	best := -1
	for i := range d.h.Slots {
		if v := value(&d.h.Slots[i]); v > 0 && (best < 0 || v > value(&d.h.Slots[best])) {
			best = i
		}
	}
	if best < 0 {
		return ""
	}
	return "most: " + words(value(&d.h.Slots[best])) + " at " + d.clock(d.h.Slots[best].From)
}

// x is where a time is in the day's picture, in percent.
func (d *drawing) x(t time.Time) float64 {
	return min(max(t.Sub(d.from).Hours()/24*100, 0), 100)
}

// day is the picture of the last 24 hours.
func (d *drawing) day() template.HTML {
	if len(d.h.Slots) == 0 {
		return ""
	}
	perMinute := func(of func(*v1.HistorySlot) int) func(*v1.HistorySlot) float64 {
		return func(s *v1.HistorySlot) float64 {
			return float64(of(s)) / min(max(d.h.Time.Sub(s.From).Minutes(), 1), 15)
		}
	}
	delivered := perMinute(func(s *v1.HistorySlot) int { return s.Delivered })
	held := perMinute(func(s *v1.HistorySlot) int { return s.HeldBack })
	delay := func(s *v1.HistorySlot) float64 { return s.DelaySeconds }
	var b strings.Builder
	b.WriteString(`<svg height="275" aria-hidden="true">`)
	d.axis(&b, 14, 259)
	number := func(v float64) string {
		if v < 10 {
			return fmt.Sprintf("%.1f", v)
		}
		return human.Number(int(v + .5))
	}
	for _, row := range []struct {
		y           int
		name, right string
	}{
		{12, "State", ""}, {62, "Delivered, a minute", d.most(delivered, number)}, {122, "Held back, a minute", d.changed()},
		{170, "Longest delay", d.most(delay, func(v float64) string { return human.Duration(time.Duration(v * float64(time.Second))) })}, {230, "Leader", d.deputy()},
	} {
		fmt.Fprintf(&b, `<text class="h" x="0" y="%d">%s</text><text x="100%%" y="%[1]d" text-anchor="end">%[3]s</text>`, row.y, row.name, template.HTMLEscapeString(row.right))
	}
	d.states(&b, 17, d.from, d.from.Add(24*time.Hour))
	d.bars(&b, 67, 34, "bar", 10, delivered)
	d.bars(&b, 127, 22, "held1", 10, held)
	d.bars(&b, 175, 34, "bar", 60, delay)
	d.leaders(&b)
	for i := 1; i < len(d.h.Slots); i++ {
		if was, is := d.h.Slots[i-1].Settings, d.h.Slots[i].Settings; was != 0 && is != 0 && was != is {
			fmt.Fprintf(&b, `<line class="mark" x1="%.1f%%" x2="%.1[1]f%%" y1="65" y2="149"/>`, d.x(d.h.Slots[i].From))
		}
	}
	d.links(&b)
	b.WriteString(`</svg>`)
	return template.HTML(b.String())
}

// changed says which settings the dashed line begins; empty: there is none.
func (d *drawing) changed() string {
	for i := len(d.h.Slots) - 1; i > 0; i-- {
		if was, is := d.h.Slots[i-1].Settings, d.h.Slots[i].Settings; was != 0 && is != 0 && was != is {
			return fmt.Sprintf("dashed: settings %d", is)
		}
	}
	return ""
}

// axis has a line and a clock each three hours of the reader's time.
func (d *drawing) axis(b *strings.Builder, top, bottom int) {
	y, m, day := d.from.In(d.zone).Date()
	for hour := 0; hour < 51; hour += 3 {
		t := time.Date(y, m, day, hour, 0, 0, 0, d.zone)
		x := d.x(t)
		if t.Before(d.from) || x >= 100 {
			continue
		}
		class, label, anchor := "", t.Format("15:04"), "middle"
		if t.Hour()%6 != 0 {
			class = " wide"
		}
		if t.Hour() == 0 {
			label = t.Format("Mon 15:04")
		}
		if x < 4 {
			anchor = "start"
		} else if x > 96 {
			anchor = "end"
		}
		fmt.Fprintf(b, `<line class="grid%s" x1="%.2f%%" x2="%.2[2]f%%" y1="%d" y2="%d"/><text class="%s" x="%.2[2]f%%" y="%[6]d" text-anchor="%s">%s</text>`,
			class, x, top, bottom, strings.TrimSpace(class), bottom+14, anchor, label)
	}
}

// hours is the axis below the days.
func (d *drawing) hours() template.HTML {
	return `<svg height="16" aria-hidden="true"><text x="0" y="12">0:00</text><text x="25%" y="12" text-anchor="middle">6:00</text><text x="50%" y="12" text-anchor="middle">12:00</text>` +
		`<text x="75%" y="12" text-anchor="middle">18:00</text><text x="100%" y="12" text-anchor="end">24:00</text></svg>`
}

// led are the spans of the day by who led, joined over changes of the level.
func (d *drawing) led() []v1.HistorySpan {
	var all []v1.HistorySpan
	for _, s := range d.h.Spans {
		if !s.To.After(d.from) || len(s.Leaders) == 0 {
			continue
		}
		if n := len(all) - 1; n >= 0 && slices.Equal(all[n].Leaders, s.Leaders) && s.From.Sub(all[n].To) < 15*time.Minute {
			all[n].To = s.To
			continue
		}
		all = append(all, s)
	}
	return all
}

// leaders draws who led when.
func (d *drawing) leaders(b *strings.Builder) {
	var names []string
	for _, s := range d.led() {
		name := human.List(s.Leaders, "and")
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
		class := "led"
		if slices.Index(names, name)%2 == 1 {
			class = "led other"
		}
		left := d.x(s.From)
		width := max(d.x(s.To)-left, 100*leastWidth)
		fmt.Fprintf(b, `<rect class="%s" x="%.2f%%" y="235" width="%.2f%%" height="17"/>`, class, left, width)
		if width > 1.2*float64(len([]rune(name))) && width > 12 {
			fmt.Fprintf(b, `<text class="in" x="%.2f%%" y="248">%s</text>`, left+.6, template.HTMLEscapeString(v1.OneLine(name)))
		}
	}
}

// deputy names the last other leader.
func (d *drawing) deputy() string {
	all := d.led()
	for i := len(all) - 2; i >= 0; i-- {
		if s := all[i]; !slices.Equal(s.Leaders, all[len(all)-1].Leaders) {
			return v1.OneLine(human.List(s.Leaders, "and")) + " until " + d.clock(s.To)
		}
	}
	return ""
}

// links makes each hour lead to its alerts.
func (d *drawing) links(b *strings.Builder) {
	for i := 0; i < len(d.h.Slots); i += 4 {
		part := d.h.Slots[i:min(i+4, len(d.h.Slots))]
		from, to := part[0].From, part[0].From.Add(time.Hour)
		worst, delivered, held := v1.Level(""), 0, 0
		for _, s := range part {
			delivered, held = delivered+s.Delivered, held+s.HeldBack
			if slices.Index(badness, s.Level) > slices.Index(badness, worst) {
				worst = s.Level
			}
		}
		title := fmt.Sprintf("%s to %s: %s; %s delivered, %s held back", d.clock(from), d.clock(to), levelWord(worst), human.Number(delivered), human.Number(held))
		fmt.Fprintf(b, `<a href="%s" tabindex="-1"><rect class="hit" x="%.2f%%" y="0" width="4.17%%" height="259"><title>%s</title></rect></a>`,
			template.HTMLEscapeString(alertsBetween(from, to)), d.x(from), template.HTMLEscapeString(title))
	}
}

var badness = []v1.Level{v1.NoNode, v1.OK, v1.Degraded, v1.Stopped}

// levelSign is a level's shape next to its word.
func levelSign(l v1.Level) template.HTML {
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

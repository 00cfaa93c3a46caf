package page

import (
	"fmt"
	"html/template"
	"net/url"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/human"
)

// Past is how the last days went, in words and drawings for one time zone.
type Past struct {
	v1.History
	Offset int // minutes east of UTC
	Drawn  bool
	Said   string // the answer in a sentence, and more about it
	More   string
	Day    template.HTML
	Faults []pastFault
	Hidden int // faults that are not listed
	Became []became
	Week   []pastDay
	Axis   template.HTML
}

// pastFault is a row of the table.
type pastFault struct {
	URL, When, Lasted, Word, Why, Came string
	Level                              v1.Level
}

// became is a row of the last hour's table.
type became struct {
	Fate, Word string
	Count      int
	Parts      []string
}

type pastDay struct {
	Name    string
	Drawing template.HTML
	Note    string
}

// mostFaults are listed on the status page.
const mostFaults = 5

// Past makes words and drawings of a history. all lists every fault.
func (p *Pages) Past(h v1.History, zone *time.Location, all bool) Past {
	now := h.Time.In(zone)
	_, offset := now.Zone()
	out := Past{History: h, Offset: offset / 60, Drawn: len(h.Spans) > 0}
	if !out.Drawn {
		return out
	}
	d := drawing{h: h, zone: zone, now: now}
	d.from = h.Time.Add(-24 * time.Hour)
	if len(h.Slots) > 0 {
		d.from = h.Slots[0].From
	}
	out.Said, out.More = d.said()
	out.Day, out.Week, out.Axis = d.day(), d.week(), d.hours()
	for _, f := range h.Faults {
		switch {
		case !all && !f.To.After(d.from):
		case !all && len(out.Faults) == mostFaults:
			out.Hidden++
		default:
			out.Faults = append(out.Faults, d.fault(f))
		}
	}
	out.Became = becameOf(h.Hour)
	return out
}

// PastPart is the part of the status page that shows it.
func (p *Pages) PastPart(f Frame, past Past) (string, error) { return p.execute(f, "past", past) }

// History is the page of the history alone.
func (p *Pages) History(f Frame, past Past) (string, error) {
	return p.render(f, layout{Page: "history", Title: "History", Live: true}, past)
}

// drawing is what words and pictures are made from.
type drawing struct {
	h    v1.History
	zone *time.Location
	now  time.Time
	from time.Time // where the day's picture begins
}

// said answers whether it has worked all day.
func (d *drawing) said() (said, more string) {
	begin := d.h.Time.Add(-24 * time.Hour)
	whole, all := "24 hours", "Delivering for all of the last 24 hours."
	if d.h.Since.After(begin) {
		begin = d.h.Since
		whole = "the " + human.Duration(max(d.h.Time.Sub(begin), time.Minute)) + " that this history has"
		all = "Delivering since this history begins, at " + d.clock(begin) + "."
	}
	var down time.Duration
	var worst *v1.HistoryFault
	late, caughtUp := 0, true
	for i := range d.h.Faults {
		f := &d.h.Faults[i]
		if f.Level == v1.Degraded || !f.To.After(begin) {
			continue
		}
		down += min(time.Duration(f.Seconds)*time.Second, f.To.Sub(begin))
		late += f.Late
		caughtUp = caughtUp && f.CaughtUp && !f.Now
		if worst == nil || f.Seconds > worst.Seconds {
			worst = f
		}
	}
	if worst == nil {
		return all, ""
	}
	total := max(d.h.Time.Sub(begin), down)
	said = fmt.Sprintf("Delivering for %s of %s.", human.Duration(total-down), whole)
	when := "from " + d.clock(worst.From) + " to " + d.clock(worst.To)
	if worst.Seconds < 120 {
		when = "at " + d.clock(worst.From) + " for " + human.Duration(time.Duration(worst.Seconds)*time.Second)
	}
	more = human.Sentence("Not " + when + ": " + worst.Why)
	if worst.Now {
		return said, human.Sentence("Not since " + d.clock(worst.From) + ": " + worst.Why)
	}
	if caughtUp { // only then is it known
		more += " Nothing was lost"
		if late > 0 {
			more += fmt.Sprintf("; %s came late", human.Count(late, "alert", "alerts"))
		}
		more += "."
	}
	return said, more
}

// clock is a time of the last day, or with its date.
func (d *drawing) clock(t time.Time) string {
	t = t.In(d.zone)
	if d.now.Sub(t) > 24*time.Hour {
		return t.Format("Mon 2 Jan 15:04")
	}
	return t.Format("15:04")
}

func (d *drawing) fault(f v1.HistoryFault) pastFault {
	out := pastFault{
		When: d.clock(f.From) + " to " + d.clock(f.To), Lasted: human.Duration(time.Duration(f.Seconds) * time.Second), Level: f.Level,
		Word: levelWord(f.Level), Why: Brief(f.Why), Came: "–", URL: alertsBetween(f.From, f.To),
	}
	if f.To.Sub(f.From) <= time.Minute {
		out.When = d.clock(f.From)
	}
	if f.Now {
		out.When = "since " + d.clock(f.From)
	}
	switch {
	case f.Late > 0:
		out.Came = fmt.Sprintf("%s late, by up to %s", human.Count(f.Late, "alert", "alerts"), human.Duration(time.Duration(f.DelaySeconds*float64(time.Second))))
		if f.CaughtUp && !f.Now {
			out.Came += "; none lost"
		}
	case f.Level != v1.Degraded && f.CaughtUp && !f.Now:
		out.Came = "no alert late, none lost"
	}
	return out
}

func levelWord(l v1.Level) string {
	switch l {
	case v1.OK:
		return "delivering"
	case v1.Degraded:
		return "something wrong"
	case v1.NoNode:
		return "no node ran"
	}
	return "not delivering"
}

// alertsBetween leads to what became of the alerts of that time.
func alertsBetween(from, to time.Time) string {
	return "/alerts?" + url.Values{"from": {Stamp(from)}, "to": {Stamp(to)}}.Encode()
}

// becameOf are the rows of the last hour. Their sum is what was read.
func becameOf(h v1.HistoryHour) []became {
	list := func(all []v1.HistoryCount, code bool) (parts []string) {
		for _, c := range all {
			what := c.What
			if code && what != "others" && what != "the Filter" {
				what = "`" + strings.ReplaceAll(what, "`", "'") + "`"
			}
			parts = append(parts, what+" "+human.Number(c.Count))
		}
		return parts
	}
	to := list(h.To, false)
	if len(h.To) == 1 {
		to = []string{h.To[0].What}
	}
	if h.Late > 0 {
		to = append(to, human.Number(h.Late)+" of them late")
	}
	all := []became{
		{v1.TracedDelivered, "Delivered", h.Delivered, to},
		{v1.TracedHeld, "Held back", h.HeldBack, list(h.By, true)},
		{v1.TracedQuiet, "Nothing new", h.NothingNew, list(h.Quiet, false)},
		{v1.TracedParked, "Parked", h.Parked, nil},
	}
	if h.Waiting > 0 {
		all = append(all, became{v1.TracedWaiting, "Waiting", h.Waiting, []string{"for HoldSeconds, or a destination refuses them at present, or there is no room"}})
	}
	return all
}

// week has a line for each day from midnight to midnight, so that a fault of each night forms a column.
func (d *drawing) week() []pastDay {
	var all []pastDay
	y, m, day := d.now.Date()
	for back := 6; back >= 0; back-- {
		from := time.Date(y, m, day-back, 0, 0, 0, 0, d.zone)
		to := time.Date(y, m, day-back+1, 0, 0, 0, 0, d.zone)
		if !to.After(d.h.Since) {
			continue
		}
		var b strings.Builder
		b.WriteString(`<svg height="24" aria-hidden="true">`)
		d.states(&b, 0, from, to)
		for _, x := range []int{25, 50, 75} {
			fmt.Fprintf(&b, `<line class="grid" x1="%d%%" x2="%[1]d%%" y1="0" y2="24"/>`, x)
		}
		b.WriteString(`</svg>`)
		all = append(all, pastDay{Name: from.Format("Mon 2"), Drawing: template.HTML(b.String()), Note: d.worstOf(from, to)})
	}
	return all
}

// worstOf is the longest fault of a day in words; those that stopped delivery come first.
func (d *drawing) worstOf(from, to time.Time) string {
	of := slices.DeleteFunc(slices.Clone(d.h.Faults), func(f v1.HistoryFault) bool { return f.From.Before(from) || !f.From.Before(to) })
	if len(of) == 0 {
		return ""
	}
	slices.SortStableFunc(of, func(a, b v1.HistoryFault) int {
		if (a.Level == v1.Degraded) != (b.Level == v1.Degraded) {
			if a.Level == v1.Degraded {
				return 1
			}
			return -1
		}
		return b.Seconds - a.Seconds
	})
	f := of[0]
	when := " to " + f.To.In(d.zone).Format("15:04")
	if f.Seconds < 120 {
		when = ", for " + human.Duration(time.Duration(f.Seconds)*time.Second)
	}
	text := f.From.In(d.zone).Format("15:04") + when + ": " + Brief(f.Why)
	if len(of) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(of)-1)
	}
	return text
}

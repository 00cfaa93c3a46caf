package page

import (
	"fmt"
	"html/template"
	"regexp"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// clock formats the times of one page. They are all in one zone, which the footer names.
type clock struct {
	now time.Time // in the page's zone
}

func (f Frame) clock() clock { return clock{f.Time.In(f.Zone)} }

// format returns a time with seconds, and with the date unless it is today.
func (c *clock) format(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	t = t.In(c.now.Location())
	if t.Format(time.DateOnly) == c.now.Format(time.DateOnly) {
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}

// timeHTML returns a <time> element whose tooltip shows UTC, which logs and commands use.
func (c *clock) timeHTML(t time.Time) template.HTML { return timeElement(t, timestamp(t), c.format(t)) }

// ageHTML returns a <time> element that shows how long ago t was. The tooltip shows the time
// itself.
func (c *clock) ageHTML(now, t time.Time) template.HTML {
	return timeElement(t, c.format(t), human.Ago(now, t))
}

// responseAgeHTML is like ageHTML, for a server's last successful response. It avoids "never" for a
// zero time, because the server may have responded to another leader.
func (c *clock) responseAgeHTML(now, t time.Time) template.HTML {
	if t.IsZero() {
		return "none known yet"
	}
	return c.ageHTML(now, t)
}

// timeElement returns a <time> element. It does not escape title and text, which must be formatted
// times.
func timeElement(t time.Time, title, text string) template.HTML {
	if t.IsZero() {
		return "never"
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, timestamp(t), title, text))
}

// offset returns the zone's offset in minutes east of UTC.
func (c *clock) offset() int {
	_, seconds := c.now.Zone()
	return seconds / 60
}

// zoneText names the zone, such as "UTC" or "EST (UTC-05:00)".
func (c *clock) zoneText() string {
	name := c.now.Format("MST")
	offset := "UTC" + c.now.Format("-07:00")
	switch {
	case c.offset() == 0:
		return "UTC"
	case strings.ContainsAny(name, "+-"):
		return offset
	}
	return name + " (" + offset + ")"
}

// utcOrQuoted matches a UTC time as status messages write it. It also matches quoted text, so that
// localizeTimes can skip text that comes from a user or a server.
var utcOrQuoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|` + "`[^`]*`" +
	`|\b(\d{4}-\d\d-\d\d )?(\d\d:\d\d)(:\d\d)? UTC\b`)

// localizeTimes converts the times in a status message to the page's zone. Messages use UTC,
// because they are written once for all users, and possibly by another node.
func (c *clock) localizeTimes(text string) string {
	if c.offset() == 0 {
		return text
	}
	return utcOrQuoted.ReplaceAllStringFunc(text, func(found string) string {
		part := utcOrQuoted.FindStringSubmatch(found)
		date := part[1]
		minute := part[2]
		second := part[3]
		layout := "2006-01-02 15:04"
		if date == "" {
			date = c.now.UTC().Format("2006-01-02 ")
			layout = "15:04"
		}
		t, err := time.Parse("2006-01-02 15:04", date+minute)
		if err != nil { // quoted text, or an invalid time
			return found
		}
		return t.In(c.now.Location()).Format(layout) + second
	})
}

// NextTryText describes, in UTC, when an unreachable server is retried.
func NextTryText(n v1.NextTry, now time.Time) string {
	before, after := n.Words(now)
	if n.At.IsZero() {
		return before
	}
	return before + n.At.UTC().Format("15:04:05 UTC") + after
}

// timestamp formats a time for commands and URLs.
func timestamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

func elapsedText(now, t time.Time) string { return human.Duration(now.Sub(t)) }

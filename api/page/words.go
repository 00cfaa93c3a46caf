package page

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/human"
)

// words are the functions of the templates.
func (p *Pages) words() template.FuncMap {
	return template.FuncMap{
		"style":  func() template.CSS { return template.CSS(style) }, // our own file, whose hash is in the policy
		"number": human.Number, "bytes": human.Size[int64], "rate": rate, "count": count, "lag": lag, "ms": milliseconds, "millis": millis,
		"when": p.when, "age": p.age, "answered": p.answered, "clock": p.clock, "lasting": lasting, "nextTry": p.nextTry, "stamp": Stamp,
		"minute": func(t time.Time) int64 { return t.Unix() / 60 },
		"word":   word, "icon": icon, "title": title, "colour": colour, "fateSign": fateSign, "levelSign": levelSign, "other": isOther, "sending": sending,
		"brief": Brief, "coded": coded, "cause": causeWord, "scomLine": scomLine, "asked": Asked, "wanted": wanted, "ending": ending, "alertTitle": v1.AlertTitle,
	}
}

// colour is the level as people call it on the telephone.
func colour(l v1.Level) string {
	switch l {
	case v1.OK:
		return "Green"
	case v1.Degraded:
		return "Amber"
	}
	return "Red"
}

// title is what a tab shows, the worst first.
func title(s v1.Status) string {
	return fmt.Sprintf("%s, %s: %s, SCOM connector", colour(s.Verdict.Level), s.Verdict.Level, s.Node)
}

// when is a time for people and for the script, which shows it in the reader's own zone.
func (p *Pages) when(t time.Time) template.HTML {
	if t.IsZero() {
		return "never"
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s">%s</time>`, Stamp(t), template.HTMLEscapeString(p.clock(t))))
}

// age is how long ago something was, by the clock of the node that answers; the time itself shows when the pointer is on it.
func (p *Pages) age(now, t time.Time) template.HTML {
	if t.IsZero() {
		return "never"
	}
	return template.HTML(fmt.Sprintf(`<time class="age" datetime="%s" title="%s">%s</time>`, Stamp(t), template.HTMLEscapeString(p.clock(t)), ago(now, t)))
}

// nextTry says when a server that is away is tried again. The script shows the time alone, in the reader's zone.
func (p *Pages) nextTry(now time.Time, n v1.NextTry) template.HTML {
	before, after := n.Words(now)
	at := ""
	if !n.At.IsZero() {
		class, form := "clock", "15:04:05 UTC"
		if n.Account != "" {
			class, form = "minute", "15:04 UTC"
		}
		at = fmt.Sprintf(`<time class="%s" datetime="%s" title="%s">%s</time>`, class, Stamp(n.At), template.HTMLEscapeString(p.clock(n.At)), n.At.UTC().Format(form))
	}
	return template.HTML(template.HTMLEscapeString(before) + at + template.HTMLEscapeString(after))
}

// NextTry is the same as plain text, in UTC.
func NextTry(n v1.NextTry, now time.Time) string {
	before, after := n.Words(now)
	if n.At.IsZero() {
		return before
	}
	return before + n.At.UTC().Format("15:04:05 UTC") + after
}

// answered is the age of a good answer. A server without one may have answered another leader.
func (p *Pages) answered(now, t time.Time) template.HTML {
	if t.IsZero() {
		return "none known yet"
	}
	return p.age(now, t)
}

// Stamp is a time as commands and addresses take it.
func Stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

func lasting(now, t time.Time) string { return human.Duration(now.Sub(t)) }

// rate is a flow for people.
func rate(perMinute float64) string {
	if perMinute > 0 && perMinute < 10 {
		return strconv.FormatFloat(perMinute, 'f', 1, 64) + "/min"
	}
	return human.Number(int64(min(perMinute, 1e15)+.5)) + "/min"
}

// count is a rate as the number of one minute.
func count(perMinute float64) string { return human.Number(int64(min(perMinute, 1e15) + .5)) }

// millis is a duration that may be short.
func millis(ms float64) string {
	if ms < 10 {
		return strconv.FormatFloat(ms, 'f', 1, 64) + " ms"
	}
	return strconv.FormatFloat(ms, 'f', 0, 64) + " ms"
}

// clock is a time for people: UTC, and the node's own zone if that differs.
func (p *Pages) clock(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	utc, local := t.UTC(), t.In(p.zone)
	text := utc.Format("2006-01-02 15:04:05") + " UTC"
	if _, offset := local.Zone(); offset != 0 {
		if local.YearDay() != utc.YearDay() {
			return text + local.Format(" (2006-01-02 15:04:05 MST)")
		}
		text += local.Format(" (15:04:05 MST)")
	}
	return text
}

// ago is the age of t, by the clock of the node that answers.
func ago(now, t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	d := now.Sub(t)
	switch {
	case d < -5*time.Second:
		return "in " + human.Duration(-d)
	case d < time.Second:
		return "just now"
	}
	return human.Duration(d) + " ago"
}

// lag is a delay in seconds for people.
func lag(seconds float64) string {
	if seconds < 120 {
		return strconv.FormatFloat(seconds, 'f', 1, 64) + " s"
	}
	return human.Duration(time.Duration(min(seconds, 1e9)) * time.Second)
}

// Brief shortens an error that would fill the page; the JSON has all of it.
func Brief(text string) string { return human.Clip(text, 600) }

// code is text to type, as messages mark it.
var code = regexp.MustCompile("`([^`\n]+)`")

// coded is a message with the text to type marked up instead of between backticks.
func coded(text string) template.HTML {
	return template.HTML(code.ReplaceAllString(template.HTMLEscapeString(text), "<code>$1</code>"))
}

func milliseconds(ms float64) string {
	if ms <= 0 {
		return "–"
	}
	return millis(ms)
}

// word is a server's state in plain words.
func word(state string) string {
	switch state {
	case "ok":
		return "Connected"
	case "failing":
		return "Failing"
	case "reachable":
		return "Reachable again"
	}
	return "Not known yet"
}

// Asked is what a close request asks for.
func Asked(e v1.OutboxEntry) string {
	text := fmt.Sprintf("resolution state %d", e.State)
	switch e.State {
	case int(alert.StateClosed):
		text = "close"
	case -1:
		text = "change"
	}
	if len(e.Fields) > 0 {
		text += ", set " + strings.Join(slices.Sorted(maps.Keys(e.Fields)), ", ")
	}
	return text
}

// wanted is what a settled request asked for.
func wanted(e v1.SettledEntry) string { return Asked(v1.OutboxEntry{State: e.State, Fields: e.Fields}) }

// ending is how a close request ended, in words.
func ending(status string) string {
	words := map[string]string{"closed": "done", "already_closed": "was so already", "already_done": "was so already", "refused": "refused"}
	return cmp.Or(words[status], status)
}

// causeWord is why leadership changed, in a word; the reason next to it says it in full.
func causeWord(cause string) string {
	words := map[string]string{
		"formed": "first leader", "elected": "elected again", "lost": "leader lost", "takeover": "takeover", "alone": "went on alone", "transfer": "transfer",
		"maintenance": "maintenance", "stop": "planned stop", "failback": "fail-back", "work": "lack of work", "witness": "witness handed on",
	}
	return cmp.Or(words[cause], cause)
}

// icons show the level in the browser's tab. They are constants, so that the template may trust them.
var icons = map[v1.Level]template.URL{
	v1.OK:       "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Ccircle cx='8' cy='8' r='7' fill='%231a7f37'/%3E%3C/svg%3E",
	v1.Degraded: "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Cpath d='M8 1 15 14H1z' fill='%23bf8700'/%3E%3C/svg%3E",
	v1.Stopped:  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Crect x='1' y='1' width='14' height='14' fill='%23cf222e'/%3E%3C/svg%3E",
}

func icon(l v1.Level) template.URL {
	if u, ok := icons[l]; ok {
		return u
	}
	return icons[v1.Stopped]
}

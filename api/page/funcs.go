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
	"scomconnector/poller/kit/human"
)

// templateFuncs returns the functions of the templates. A message from the status, such as a fault
// or its remedy, should go through "coded", which also converts its times to the page's zone.
func templateFuncs(c *clock) template.FuncMap {
	return template.FuncMap{
		// The stylesheet is trusted: it is embedded, and its hash is in the Content Security
		// Policy.
		"style": func() template.CSS { return template.CSS(stylesheet) },

		"number": human.Number,
		"bytes":  human.Size[int64],
		"rate":   rateText,
		"lag":    lagText,
		"ms":     latencyText,
		"millis": millisText,

		"when":     c.timeHTML,
		"age":      c.ageHTML,
		"answered": c.responseAgeHTML,
		"clock":    c.format,
		"zone":     c.zoneText,
		"offset":   c.offset,
		"lasting":  elapsedText,
		"stamp":    timestamp,
		"minute":   func(t time.Time) int64 { return t.Unix() / 60 },

		"coded":     func(text string) template.HTML { return markUpCode(c.localizeTimes(text)) },
		"contains":  strings.Contains,
		"local":     c.localizeTimes,
		"sentence":  human.Sentence,
		"brief":     ClipError,
		"level":     levelText,
		"levelSign": levelIcon,
		"icon":      func(l v1.Level) template.URL { return cmp.Or(favicons[l], favicons[v1.Stopped]) },

		"deref":     func(n *int) int { return *n },
		"fateSign":  outcomeIcon,
		"sending":   sendLink,
		"severity":  v1.SeverityWord,
		"stateName": func(state int) string { return v1.StateName(uint8(state)) }, //nolint:gosec // SCOM's states fit

		"scomLine": featuresText,
		"asked":    RequestedChange,
		"single":   IsSingleNode,
		"hasLAM":   HasLAM,
	}
}

// levelText returns the label of a level.
func levelText(l v1.Level) string {
	switch l {
	case v1.OK:
		return "OK"
	case v1.Degraded:
		return "Degraded"
	}
	return "Not delivering"
}

// rateText formats a rate per minute.
func rateText(perMinute float64) string {
	if perMinute > 0 && perMinute < 10 {
		return strconv.FormatFloat(perMinute, 'f', 1, 64) + "/min"
	}
	return human.Number(int64(min(perMinute, 1e15)+.5)) + "/min"
}

// millisText formats a duration in milliseconds, with one decimal if it is below 10.
func millisText(ms float64) string {
	if ms < 10 {
		return strconv.FormatFloat(ms, 'f', 1, 64) + " ms"
	}
	return strconv.FormatFloat(ms, 'f', 0, 64) + " ms"
}

// lagText formats a delay that is given in seconds.
func lagText(seconds float64) string {
	if seconds < 60 {
		return strconv.FormatFloat(seconds, 'f', 1, 64) + " s"
	}
	return human.Duration(time.Duration(min(seconds, 1e9)) * time.Second)
}

// ClipError shortens an error that would fill the page. The JSON API has the full text.
func ClipError(text string) string { return human.Clip(text, 600) }

// codeSpan matches text between backticks, with which messages mark commands and settings.
var codeSpan = regexp.MustCompile("`([^`\n]+)`")

// markUpCode escapes a message, and turns its backtick spans into <code> elements.
func markUpCode(text string) template.HTML {
	return template.HTML(codeSpan.ReplaceAllString(template.HTMLEscapeString(text), "<code>$1</code>"))
}

// latencyText is like millisText, but returns a dash if nothing was measured.
func latencyText(ms float64) string {
	if ms <= 0 {
		return "–"
	}
	return millisText(ms)
}

// RequestedChange returns a close request's change in a few words, such as "close, set Owner".
func RequestedChange(e v1.OutboxEntry) string {
	text := fmt.Sprintf("resolution state %d", e.State)
	switch e.State {
	case int(alert.StateClosed):
		text = "close"
	case int(alert.StateAcknowledged):
		text = "acknowledge"
	case -1:
		text = "change"
	}
	if len(e.Fields) > 0 {
		text += ", set " + strings.Join(slices.Sorted(maps.Keys(e.Fields)), ", ")
	}
	return text
}

// favicons show the level in the browser's tab. They are constants, so the template can trust them.
var favicons = map[v1.Level]template.URL{
	v1.OK:       "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Ccircle cx='8' cy='8' r='7' fill='%231a7f37'/%3E%3C/svg%3E",
	v1.Degraded: "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Cpath d='M8 1 15 14H1z' fill='%23bf8700'/%3E%3C/svg%3E",
	v1.Stopped:  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Crect x='1' y='1' width='14' height='14' fill='%23cf222e'/%3E%3C/svg%3E",
}

package trace

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/normalise"
)

// lasted is a length of time: whole seconds up to two minutes, then minutes, hours and days.
func lasted(d time.Duration) string {
	switch {
	case d < time.Second:
		return "less than 1 s"
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", int(d.Round(time.Second)/time.Second))
	case d < 119*time.Minute:
		return fmt.Sprintf("%d min", int(d.Round(time.Minute)/time.Minute))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d/time.Hour))
	}
	return fmt.Sprintf("%d days", int(d/(24*time.Hour)))
}

// past turns what is wrong with a server into what was wrong with it.
var past = strings.NewReplacer(
	" cannot serve now", " could not serve", " cannot ", " could not ", " does not ", " did not ", " is behind ", " was behind ", " is at ", " was at ",
	" refuses ", " refused ", " answers ", " answered ", " hangs", " hung", " takes ", " took ", " asks ", " asked ", " has no ", " had no ",
	" redirects ", " redirected ", " shows ", " showed ", " sends ", " sent ", " is not ", " was not ",
)

// Past turns what is wrong now into what was wrong.
func Past(text string) string { return past.Replace(text) }

// because is a reason at the end of a sentence: after a colon, with a full stop.
func because(why string) string { return with("", why) + "." }

// with is a clause with its reason, if there is one.
func with(clause, why string) string {
	if why = strings.TrimRight(v1.OneLine(why), ". "); why == "" {
		return clause
	}
	return clause + ": " + why
}

// sentences joins those that are not empty.
func sentences(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), " ")
}

func quoted(words []string) string { return `"` + v1.OneLine(strings.Join(words, " ")) + `"` }

// counted is a number of alerts at the beginning of a sentence.
func counted(n int, more bool) string {
	text := fmt.Sprintf("%d alerts", n)
	if n == 1 {
		text = "1 alert"
	}
	if more {
		return "At least " + text
	}
	return text
}

// moogsofts are Moogsoft's names of its severities.
var moogsofts = []string{"Clear", "Indeterminate", "Warning", "Minor", "Major", "Critical"}

// as is the severity that an event had.
func as(f *alert.Facts) string {
	if f.As < 1 || f.As > len(moogsofts) {
		return ""
	}
	return fmt.Sprintf(", as severity %d, %s", f.As-1, moogsofts[f.As-1])
}

// code is text to type or to recognise, between backticks.
func code(text string) string { return "`" + strings.ReplaceAll(v1.OneLine(text), "`", "'") + "`" }

// inMaintenance reports whether a part of the Filter was false for maintenance mode alone.
func inMaintenance(f normalise.False) bool {
	return len(f.Values) == 1 && f.Values[0].Field == "inMaintenance" && f.Values[0].Is == "true"
}

// wasFalse says why a part of the Filter was false.
func wasFalse(f normalise.False) string {
	text := code(f.Part) + " was false"
	if inMaintenance(f) {
		return text + ", since SCOM had it in maintenance mode"
	}
	for i, v := range f.Values {
		name, is := fieldWords(v.Field), v1.OneLine(v.Is)
		if is == "" {
			is = "empty"
		}
		switch i {
		case 0:
			text += ", since its " + name + " was " + is
		case len(f.Values) - 1:
			text += " and its " + name + " " + is
		default:
			text += ", its " + name + " " + is
		}
	}
	return text
}

// fieldWords turns a field's name into words: resolutionState is "resolution state".
func fieldWords(field string) string {
	var b strings.Builder
	for _, r := range field {
		if 'A' <= r && r <= 'Z' {
			b.WriteByte(' ')
			r += 'a' - 'A'
		}
		b.WriteRune(r)
	}
	return b.String()
}

// answered is a refusal's status with the LAM's own words: HTTP 400 Bad Request, "Invalid severity".
func answered(status int, said string) string {
	text := ""
	if status != 0 {
		text = strings.TrimSpace(fmt.Sprintf("HTTP %d %s", status, http.StatusText(status)))
	}
	if said = v1.OneLine(strings.TrimSpace(said)); said != "" {
		if text != "" {
			text += ", "
		}
		text += `"` + v1.Clip(said, 200) + `"`
	}
	return text
}

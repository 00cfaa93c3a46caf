package settings

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/typedtime"
)

// parseNumber parses a finite number, with or without quotes.
func parseNumber(v *hujson.Value) (float64, bool) {
	lit, ok := v.Value.(hujson.Literal)
	if !ok {
		return 0, false
	}
	if lit.Kind() != '0' && lit.Kind() != '"' {
		return 0, false
	}
	f, err := strconv.ParseFloat(trimmed(lit.String()), 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return 0, false
	}
	return f, true
}

// checkRange reports whether the number is from lo to hi, or is the key's special value. Otherwise
// it adds a fault.
func checkRange(r *reader, path string, k *key, v *hujson.Value, number, lo, hi float64) bool {
	if k.specialValue != nil && number == *k.specialValue {
		return true
	}
	shown := trimmed(v.Value.(hujson.Literal).String())
	switch {
	case number < lo:
		r.addFault(path, k.accepted, "%s is too small", ClipRedacted(shown))
	case number > hi:
		r.addFault(path, k.accepted, "%s is too large", ClipRedacted(shown))
	default:
		return true
	}
	return false
}

func reportNotNumber(r *reader, path, accepted string, v *hujson.Value, expected string) {
	switch lit, _ := v.Value.(hujson.Literal); v.Value.Kind() {
	case '"':
		r.addFault(path, accepted, "%q is not %s", ClipRedacted(lit.String()), expected)
		return
	case '0':
		r.addFault(path, accepted, "%s is not %s", ClipRedacted(lit.String()), expected)
		return
	}
	r.addFault(path, accepted, "must be %s, not %s", expected, describeKind(v))
}

// intKey specifies an integer from lo to hi.
func intKey(name string, target *int, lo, hi int) key {
	k := key{name: name, accepted: fmt.Sprintf("%d to %d", lo, hi), specialValue: noSpecialValue()}
	k.schema = func() *jsonSchema {
		return numberSchema("integer", numberForm, float64(*target), float64(lo), float64(hi))
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		f, ok := parseNumber(v)
		if !ok || f != math.Trunc(f) {
			reportNotNumber(r, at, k.accepted, v, "a whole number")
			return
		}
		if checkRange(r, at, &k, v, f, float64(lo), float64(hi)) {
			*target = int(f)
		}
	}
	return k
}

// noSpecialValue returns a new NaN, which equals no number in a file.
func noSpecialValue() *float64 { n := math.NaN(); return &n }

// floatKey specifies a number from lo to hi.
func floatKey(name string, target *float64, lo, hi float64) key {
	k := key{name: name, accepted: fmt.Sprintf("%g to %g", lo, hi)}
	k.schema = func() *jsonSchema { return numberSchema("number", numberForm, *target, lo, hi) }
	k.read = func(r *reader, at string, v *hujson.Value) {
		f, ok := parseNumber(v)
		if !ok {
			reportNotNumber(r, at, k.accepted, v, "a number")
			return
		}
		if checkRange(r, at, &k, v, f, lo, hi) {
			*target = f
		}
	}
	return k
}

// durationKey specifies a duration, written as a number of units or as a text such as "24h".
func durationKey(name string, target *time.Duration, unit, lo, hi time.Duration) key {
	inUnits := func(d time.Duration) float64 { return float64(d) / float64(unit) }
	unitName := "seconds"
	if unit == time.Minute {
		unitName = "minutes"
	}
	k := key{
		name:         name,
		accepted:     fmt.Sprintf("%g to %g %s", inUnits(lo), inUnits(hi), unitName),
		unit:         unitName,
		specialValue: noSpecialValue(),
	}
	if hi >= 24*time.Hour {
		k.accepted += fmt.Sprintf(", that is %gh", hi.Hours())
	}
	k.schema = func() *jsonSchema {
		return numberSchema("number", durationForm, inUnits(*target), inUnits(lo), inUnits(hi))
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		f, ok := parseNumber(v)
		if !ok && v.Value.Kind() == '"' {
			d, err := typedtime.Length(trimmed(v.Value.(hujson.Literal).String()))
			f = inUnits(d)
			ok = err == nil
		}
		if !ok {
			reportNotNumber(r, at, k.accepted, v, `a number of `+unitName+` or text such as "90s", "5m" or "24h"`)
			return
		}
		if checkRange(r, at, &k, v, f, inUnits(lo), inUnits(hi)) {
			*target = time.Duration(math.Round(f * float64(unit)))
		}
	}
	return k
}

// portKey specifies a TCP port, with or without quotes. An empty text means no port.
func portKey(name string, target *int) key {
	k := key{name: name, accepted: `"", or 1 to 65535`}
	k.schema = func() *jsonSchema { return numberSchema("integer", "|"+numberForm, 0, 0, 65535) }
	k.read = func(r *reader, at string, v *hujson.Value) {
		if lit, ok := v.Value.(hujson.Literal); ok && lit.Kind() == '"' && trimmed(lit.String()) == "" {
			return
		}
		f, ok := parseNumber(v)
		if !ok || f != math.Trunc(f) {
			reportNotNumber(r, at, k.accepted, v, "a port number")
			return
		}
		if f != 0 && !checkRange(r, at, &k, v, f, 1, 65535) { // Moogsoft's connector also wrote 0 for "none"
			return
		}
		*target = int(f)
	}
	return k
}

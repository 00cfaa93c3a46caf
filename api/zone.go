package api

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // Windows and empty container images have no database of zones

	"scomconnector/api/page"
	"scomconnector/poller/kit/human"
)

// zoneCookie is set by the pages' script to "OFFSET:NAME": minutes east of UTC, and the zone's name
// in the IANA database.
const zoneCookie = "scomconnector_zone"

var zoneNamePattern = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_+/-]{0,63}$`)

// zoneOf returns the reader's time zone: from the URL, else from the browser's cookie, else the
// node's. The zone is not nil even with an error.
func (s *server) zoneOf(r *http.Request) (*time.Location, error) {
	if form := r.URL.Query(); form.Get("offset") != "" || form.Get("zone") != "" {
		return s.namedZone(form.Get("zone"), form.Get("offset"))
	}

	cookie, err := r.Cookie(zoneCookie)
	if err != nil {
		return s.defaultZone, nil //nolint:nilerr // there is no cookie
	}
	return s.parseZone(cookie.Value), nil
}

// namedZone returns the zone that a URL names. An abbreviation is ambiguous, so it has daylight saving
// rules only if it is the node's own.
func (s *server) namedZone(name, offset string) (*time.Location, error) {
	isRegion := strings.Contains(name, "/") || name == "UTC" && offset == ""
	if isRegion && zoneNamePattern.MatchString(name) {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone, nil
		}
	}
	if offset == "" {
		return s.defaultZone, fmt.Errorf("%w: zone must be a name such as Europe/Berlin, or come with offset", errBadRequest)
	}
	minutes, err := parseZoneOffset(offset)
	ownName, ownOffset := time.Now().In(s.defaultZone).Zone()
	if err != nil || name == ownName && minutes*60 == ownOffset {
		return s.defaultZone, err
	}
	return time.FixedZone(human.Truncate(name, 20), minutes*60), nil
}

// parseZone reads a zone in the form of zoneCookie. It returns the node's zone for any other text.
func (s *server) parseZone(text string) *time.Location {
	offset, name, _ := strings.Cut(text, ":")
	if zoneNamePattern.MatchString(name) {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone
		}
	}
	if minutes, err := parseZoneOffset(offset); err == nil { // the zone may be newer than this program's database
		return time.FixedZone("", minutes*60)
	}
	return s.defaultZone
}

// zoneField is the inverse of parseZone, for the zone of a page.
func zoneField(view page.Frame) string {
	name, offset := view.ZoneName()
	if !strings.Contains(name, "/") { // an abbreviation such as EST can also name another zone
		name = ""
	}
	return strconv.Itoa(offset) + ":" + name
}

// parseZoneOffset parses an offset in minutes east of UTC.
func parseZoneOffset(text string) (int, error) {
	const minutesPerDay = 24 * 60
	minutes, err := strconv.Atoi(text)
	if err != nil || minutes < -minutesPerDay || minutes > minutesPerDay {
		return 0, fmt.Errorf("%w: offset must be the minutes that your clock is ahead of UTC, not %q",
			ErrInvalidQuery, human.Clip(text, 40))
	}
	return minutes, nil
}

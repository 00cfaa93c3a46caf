package typedtime

import (
	"fmt"
	"regexp"
	"time"
)

// typedZone is the zone that follows a typed time, or else the default zone.
type typedZone struct {
	location *time.Location

	// These fields are set if the zone is an abbreviation such as CET. location is then its fixed
	// offset.
	abbreviation string
	region       *time.Location // the zone that uses the abbreviation for part of the year
}

var (
	offsetSuffix       = regexp.MustCompile(`^(.+?) *(?:UTC|GMT)?([+-]\d\d(?::?\d\d)?)$`)
	utcSuffix          = regexp.MustCompile(`^(.+?) *(?:UTC|GMT|Z)$`)
	abbreviationSuffix = regexp.MustCompile(`^(.*\d(?: ?[AP]M)?) +([A-Z]{3,5})$`)
)

// regionOfAbbreviation has the abbreviations that are accepted on a machine in any zone. Many others
// are ambiguous: CST is used in America and in China.
var regionOfAbbreviation = map[string]string{
	"WET": "Europe/Lisbon", "WEST": "Europe/Lisbon",
	"CET": "Europe/Berlin", "CEST": "Europe/Berlin",
	"EET": "Europe/Helsinki", "EEST": "Europe/Helsinki",
}

// cutZone splits the zone off a time that is written in upper case. now is in the default zone.
func cutZone(text string, now time.Time) (rest string, zone typedZone, err error) {
	if match := utcSuffix.FindStringSubmatch(text); match != nil {
		return match[1], typedZone{location: time.UTC}, nil
	}
	if match := abbreviationSuffix.FindStringSubmatch(text); match != nil {
		zone, err := parseAbbreviation(match[2], now)
		return match[1], zone, err
	}

	if match := offsetSuffix.FindStringSubmatch(text); match != nil {
		for _, layout := range []string{"-07:00", "-0700", "-07"} {
			if t, err := time.Parse(layout, match[2]); err == nil {
				_, offset := t.Zone()
				return match[1], typedZone{location: time.FixedZone("", offset)}, nil
			}
		}
	}
	return text, typedZone{location: now.Location()}, nil
}

// parseAbbreviation resolves a zone abbreviation. It avoids the parser of package time, which
// treats an unknown abbreviation as UTC.
func parseAbbreviation(abbreviation string, now time.Time) (typedZone, error) {
	regions := []*time.Location{now.Location()}
	if name, known := regionOfAbbreviation[abbreviation]; known {
		region, err := time.LoadLocation(name)
		if err != nil {
			return typedZone{}, err
		}
		regions = append(regions, region)
	}

	for _, region := range regions {
		for _, months := range []int{0, 3, 6, 9} { // finds both winter time and summer time
			if name, offset := now.AddDate(0, months, 0).In(region).Zone(); name == abbreviation {
				return typedZone{location: time.FixedZone(name, offset), abbreviation: name, region: region}, nil
			}
		}
	}
	return typedZone{}, fmt.Errorf(
		"%s is not this machine's zone, and such abbreviations are ambiguous: give UTC or an offset such as +01:00",
		abbreviation)
}

// checkSeason rejects an abbreviation that is not in use at t. People write CET in summer too, and
// then mean a time that is an hour earlier.
func (z typedZone) checkSeason(t time.Time) error {
	if z.region == nil {
		return nil
	}
	if inUse, _ := t.In(z.region).Zone(); inUse != z.abbreviation {
		return fmt.Errorf("at that time the clocks show %s, not %s: write %[1]s, or an offset such as +01:00",
			inUse, z.abbreviation)
	}
	return nil
}

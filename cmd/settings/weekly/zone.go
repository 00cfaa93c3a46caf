package weekly

import (
	"errors"
	"regexp"
	"strings"
	"time"
	_ "time/tzdata" // Windows and empty container images have no database of zones
)

// zoneForm matches the accepted zone names. It excludes "Local", because the nodes' zones may
// differ, and abbreviations such as EST, which has no summer time.
var zoneForm = regexp.MustCompile(`^(UTC|[A-Z][A-Za-z]+(/[A-Z][A-Za-z0-9_+-]*){1,2})$`)

// offsetForm matches an offset such as "UTC+1" or "-05:00".
var offsetForm = regexp.MustCompile(`^(?i:UTC|GMT)? ?[+-]\d`)

// ParseZone reads a zone's name in the IANA database, in any letter case.
func ParseZone(name string) (*time.Location, error) {
	if offsetForm.MatchString(name) {
		return nil, errors.New("is an offset, which does not follow summer time: give the IANA name of a city's zone")
	}

	// The name as written comes second, because only some systems find a zone in another letter case.
	for _, spelled := range []string{capitalised(name), name} {
		if !zoneForm.MatchString(spelled) {
			continue
		}
		if zone, err := time.LoadLocation(spelled); err == nil {
			return zone, nil
		}
	}

	if !strings.Contains(name, "/") {
		return nil, errors.New("cannot be used: give the zone's IANA name, not an abbreviation or a name of Windows")
	}
	return nil, errors.New("is not in the IANA database of time zones: check its spelling")
}

// wordStart matches the first letter of each word in a zone's name, and the whole of the region US.
var wordStart = regexp.MustCompile(`^us/[a-z]|(^|[/_-])[a-z]`)

// irregularWords corrects the words in zones' names that are not simply capitalised.
var irregularWords = strings.NewReplacer(
	"Utc", "UTC", "Gmt", "GMT", "_Of_", "_of_", "_Es_", "_es_", "-Au-", "-au-",
	"Mcmurdo", "McMurdo", "Dumontdurville", "DumontDUrville",
)

// capitalised returns a zone's name in the letter case of the database, which package time cannot list.
func capitalised(name string) string {
	return irregularWords.Replace(wordStart.ReplaceAllStringFunc(strings.ToLower(name), strings.ToUpper))
}

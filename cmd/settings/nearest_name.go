package settings

import (
	"strings"

	"scomconnector/publisher/normalise"
)

// nearestName returns the name that word was probably meant to be, or "" if none is similar.
func nearestName(word string, names []string) string {
	best, distance := normalise.NearestName(word, names)
	isPrefix := strings.HasPrefix(strings.ToLower(best), strings.ToLower(word))
	maxDistance := (max(min(len(word), 64), len(best)) + 2) / 3
	if distance > maxDistance && !isPrefix {
		return ""
	}
	return best
}

package wording

import (
	"regexp"
	"strings"
)

// Anchor is the id of a cause on the Help page. It is made from the cause's name, so that links survive any rewording.
func Anchor[Name ~string](cause Name) string {
	return separators.ReplaceAllString(strings.ToLower(strings.ReplaceAll(string(cause), "'", "")), "-")
}

var separators = regexp.MustCompile(`[^a-z0-9]+`)

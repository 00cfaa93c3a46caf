package alert

import "strings"

// Title says what is broken, and where: "NAME on HOST: OBJECT". Messages and pages all use it. It leaves out an empty host or object.
func Title(name, host, object string) string {
	title := name
	if host != "" {
		title += " on " + host
	}
	if object != "" {
		title += ": " + object
	}
	return title
}

// HostIsObjectName reports whether a title's host is only the name of an object within something
// else, as in "IF-12: IF-12 (00-1B-54-C2-10-80)". Every switch may have a port of that name.
func HostIsObjectName(host, object string) bool {
	return strings.HasPrefix(object, host+" (")
}

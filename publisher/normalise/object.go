package normalise

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"scomconnector/poller/alert"
)

// defaultInstance is the name of SQL Server's default instance, which people normally leave out.
const defaultInstance = "MSSQLSERVER"

const (
	// maxObjectChars limits the object, so that every vendor's title has room for the alert's name.
	maxObjectChars = 255
	// maxPathParts limits the work for one path. SQL Server's deepest path has an instance, a
	// database and a file group.
	maxPathParts = 6
	// maxPartBytes limits a readable part of a path. It is the maximum length of a database's name.
	maxPartBytes = 128
	// minKeyLength is the length from which a string of hexadecimal digits counts as a key, and not
	// as a name such as DB1.
	minKeyLength = 16
)

// objectName returns the name that SCOM's console displays as the alert's source.
func objectName(a *alert.Alert) string { return cmp.Or(a.ObjectDisplayName, a.ObjectName) }

// ObjectOf returns the object for an alert's title, with its containers: "Orders_log (SALES,
// Orders)". The result has at most maxObjectChars characters, and is empty if it would only repeat
// the host.
func ObjectOf(a *alert.Alert) string { return titleObject(HostOf(a), a) }

// SelectableObject returns the text that a mute's object is compared with. That is the title's
// object, or the title's host if the host is itself the object, as with a distributed application.
func SelectableObject(a *alert.Alert) string {
	if object := ObjectOf(a); object != "" {
		return object
	}
	return OneLine(HostOf(a))
}

// titleObject is ObjectOf for a title with the given host, which Mapping may have changed.
func titleObject(host string, a *alert.Alert) string {
	if !namesComputer(a) {
		if object := objectWithContainers(a); object != "" {
			return clipObject(object)
		}
	}
	return clipObject(objectOnHost(host, a))
}

// clipObject shortens an object to maxObjectChars characters. A checksum replaces the end, so that
// objects that differ only there keep different titles, and a mute can select one of them.
func clipObject(object string) string {
	if len(object) <= maxObjectChars || ClipChars(object, maxObjectChars) == object {
		return object
	}
	checksum := fmt.Sprintf(" #%08x", crc32.ChecksumIEEE([]byte(object)))
	return ClipChars(object, maxObjectChars-len(checksum)) + checksum
}

// objectOnHost returns the object's name, followed by the readable names of its containers on the
// host.
func objectOnHost(host string, a *alert.Alert) string {
	if objectName(a) == host { // as in each alert about a computer
		return ""
	}
	name := OneLine(objectName(a))
	if name == "" || strings.EqualFold(name, host) {
		return ""
	}

	unmappedHost := HostOf(a)
	parts := appendReadableParts(make([]string, 0, maxPathParts), a.ObjectPath, unmappedHost)
	object := withoutHost(name, host)
	if len(parts) == 0 {
		return object
	}

	// An object inside a container is not the host, even if it has the host's short name.
	object = cmp.Or(object, name)
	parts = slices.DeleteFunc(parts, func(part string) bool {
		return strings.EqualFold(part, defaultInstance) || strings.EqualFold(part, labelAfter(host, unmappedHost)) ||
			hasWord(object, part)
	})
	if len(parts) == 0 {
		return object
	}
	return object + " (" + strings.Join(parts, ", ") + ")"
}

// withoutHost removes the host from an object's name. It returns "" for the computer itself, and
// the instance for a name such as sql07.contoso.com.SALES.
func withoutHost(object, host string) string {
	if sameHost(object, host) {
		return ""
	}
	if server, rest, found := strings.Cut(object, `\`); found && sameHost(server, host) {
		return rest
	}
	return cmp.Or(labelAfter(object, host), object)
}

// appendReadableParts appends the readable parts of a path. The first part is the host, or a group
// such as that of the agents' watchers, so only an instance at its end is used.
func appendReadableParts(parts []string, path, host string) []string {
	first, rest := cutPath(strings.TrimLeft(path, `\ `))
	if instance := labelAfter(first, host); isReadable(instance) {
		parts = append(parts, OneLine(instance))
	}
	for rest != "" && len(parts) < maxPathParts {
		var part string
		part, rest = cutPath(rest)
		if isReadable(part) && !strings.EqualFold(part, host) && !strings.EqualFold(part, alert.WatchersPath) {
			parts = append(parts, OneLine(part))
		}
	}
	return parts
}

// isReadable reports whether a part of a path is a name, and not a number or a key such as a GUID.
func isReadable(part string) bool {
	if len(part) > maxPartBytes || !strings.ContainsFunc(part, unicode.IsLetter) {
		return false
	}
	return len(part) < minKeyLength || strings.Trim(part, "0123456789abcdefABCDEF-{}") != ""
}

// hasWord reports whether text contains word, in any letter case, other than as part of a longer
// name.
func hasWord(text, word string) bool {
	continuesName := func(r rune, _ int) bool { return r == '_' || r == '-' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	for start := 0; start+len(word) <= len(text); start++ {
		end := start + len(word)
		if !strings.EqualFold(text[start:end], word) {
			continue
		}
		if !continuesName(utf8.DecodeLastRuneInString(text[:start])) && !continuesName(utf8.DecodeRuneInString(text[end:])) {
			return true
		}
	}
	return false
}

// cutPath splits a path at its first separator. SCOM uses a semicolon, and its consoles a
// backslash.
func cutPath(path string) (first, rest string) {
	if i := strings.IndexAny(path, `;\`); i >= 0 {
		return path[:i], path[i+1:]
	}
	return path, ""
}

// labelAfter returns the last label of name, if name consists of the full host name and one more
// label. Otherwise it returns "".
func labelAfter(name, host string) string {
	before, label, hasDot := strings.CutLast(name, ".")
	if !hasDot || !strings.Contains(host, ".") || !strings.EqualFold(before, host) {
		return ""
	}
	return label
}

// sameHost reports whether two names are equal, or one is the other without its domain.
func sameHost(a, b string) bool {
	short := strings.TrimSuffix(a, ".")
	full := strings.TrimSuffix(b, ".")
	if strings.EqualFold(short, full) {
		return true
	}

	if strings.Contains(short, ".") {
		short, full = full, short
	}
	label, domain, _ := strings.Cut(full, ".")
	isAddress := strings.Trim(domain, "0123456789.") == ""
	return strings.EqualFold(short, label) && !isAddress && isHostName(full)
}

package normalise

import (
	"cmp"
	"strings"

	"scomconnector/poller/alert"
)

// defaultInstance is the name of the instance of SQL Server that people do not name.
const defaultInstance = "MSSQLSERVER"

// maxInstance is the longest name that SQL Server gives an instance.
const maxInstance = 16

// objectName is what SCOM's console shows as the alert's source.
func objectName(a *alert.Alert) string { return cmp.Or(a.ObjectDisplayName, a.ObjectName) }

// ObjectOf is the object for an alert's title, with its instance if it has one: "Orders (SALES)". It is empty where it would only
// repeat the host.
func ObjectOf(a *alert.Alert) string { return objectBeside(HostOf(a), a) }

// objectBeside is ObjectOf for a title that shows this host, which Mapping may have chosen.
func objectBeside(host string, a *alert.Alert) string {
	object, instance := OneLine(objectName(a)), instanceOf(a)
	if instance == "" || object == "" || strings.EqualFold(object, host) {
		return withoutHost(object, host)
	}
	if endsWithName(object, ".", instance) || endsWithName(object, `\`, instance) {
		return withoutHost(object, host)
	}
	// From here on the object is within the instance, so it is not the host even if it has the host's name.
	named := endsWithName(host, ".", instance) || endsWithName(strings.TrimSuffix(object, ")"), "(", instance)
	if named || strings.EqualFold(instance, defaultInstance) || strings.EqualFold(instance, object) {
		return object
	}
	return object + " (" + instance + ")"
}

// withoutHost is what the object's name says beyond the host: nothing of a computer, and the instance of sql07.contoso.com.SALES.
func withoutHost(object, host string) string {
	if sameHost(object, host) {
		return ""
	}
	if server, rest, found := strings.Cut(object, `\`); found && sameHost(server, host) {
		return rest
	}
	return cmp.Or(labelAfter(object, host), object)
}

// instanceOf is the name that follows the host in the object's path; empty if no instance could have that name.
func instanceOf(a *alert.Alert) string {
	host := HostOf(a)
	first, rest := cutPath(strings.TrimLeft(a.ObjectPath, `\ `))
	instance := labelAfter(first, host)
	if instance == "" && rest != "" && sameHost(first, host) {
		instance, _ = cutPath(rest)
	}
	foreign := func(r rune) bool { return !isLabelRune(r) && r != '$' && r != '#' }
	if len(instance) > maxInstance || strings.ContainsFunc(instance, foreign) {
		return ""
	}
	return instance
}

// cutPath cuts at the first separator, which is SCOM's semicolon or its consoles' backslash.
func cutPath(path string) (first, rest string) {
	if i := strings.IndexAny(path, `;\`); i >= 0 {
		return path[:i], path[i+1:]
	}
	return path, ""
}

// labelAfter is the last label of a name that consists of a full host name and one more label; otherwise empty.
func labelAfter(name, host string) string {
	dot := strings.LastIndexByte(name, '.')
	if dot < 0 || !strings.Contains(host, ".") || !strings.EqualFold(name[:dot], host) {
		return ""
	}
	return name[dot+1:]
}

func endsWithName(text, separator, name string) bool {
	i := strings.LastIndex(text, separator)
	return i >= 0 && strings.EqualFold(text[i+len(separator):], name)
}

// sameHost reports whether two names are equal, or one is the other without its domain.
func sameHost(a, b string) bool {
	short, full := strings.TrimSuffix(a, "."), strings.TrimSuffix(b, ".")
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

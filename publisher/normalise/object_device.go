package normalise

import (
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

// namesComputer reports whether SCOM names the computer that hosts the alert's object. It does not
// for a switch's port or an application's component, whose host is a guess or a device's key.
func namesComputer(a *alert.Alert) bool {
	if a.Computer != "" {
		return true
	}
	switch host, rule := rawHostOf(a); rule {
	case ruleObjectName, ruleURL, ruleDisplayName, ruleUnknown:
		return false
	case rulePath:
		return isReadable(host)
	}
	return true
}

// objectWithContainers returns the object for the title of an alert that names no computer, such as
// "IF-12 (00-1B-54-C2-10-80)". It returns "" if the path names no container other than the host.
//
// Numbers, GUIDs and MAC addresses are kept, because nothing else distinguishes the ports of two
// switches.
func objectWithContainers(a *alert.Alert) string {
	name := OneLine(objectName(a))
	host := HostOf(a)
	containers := appendContainers(make([]string, 0, maxPathParts), trimObjectName(a.ObjectPath, name), host)
	if len(containers) == 0 {
		return ""
	}

	// If the host is merely the object's name, the result must begin with that name. See
	// alert.HostIsObjectName.
	if ownName := OneLine(a.ObjectName); ownName != name && ownName == OneLine(host) {
		containers = slices.Insert(containers, 0, name)
		name = ownName
	}
	if name == "" {
		return strings.Join(containers, ", ")
	}
	return name + " (" + strings.Join(containers, ", ") + ")"
}

// appendContainers appends the parts of a path. It skips the first part if that is the host or the
// name of a class. If the path is very deep, the last container holds the remainder.
func appendContainers(containers []string, path, host string) []string {
	path = strings.TrimLeft(path, `\ `)
	first, afterFirst := cutPath(path)
	first = strings.TrimSpace(first)
	if sameHost(first, host) || isClassName(first) {
		path = afterFirst
	}

	for path != "" {
		part, rest := cutPath(path)
		if len(containers) == maxPathParts-1 {
			part = path
			rest = ""
		}
		part = OneLine(part)
		if part != "" {
			containers = append(containers, part)
		}
		path = rest
	}
	return containers
}

// trimObjectName removes the object's name from the end of its path, where SCOM's consoles put it.
func trimObjectName(path, name string) string {
	path = strings.TrimSpace(path)
	start := len(path) - len(name)
	if start < 0 || !strings.EqualFold(path[start:], name) {
		return path
	}
	if start > 0 && path[start-1] != ';' && path[start-1] != '\\' {
		return path
	}
	return path[:start]
}

// isClassName reports whether a part of a path is the name of a class, such as alert.WatchersPath.
// SCOM uses that name for a container that exists only once.
func isClassName(part string) bool {
	return strings.Contains(part, ".") && !strings.Contains(part, " ") && isCommonName(part)
}

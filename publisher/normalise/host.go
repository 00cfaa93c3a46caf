package normalise

import (
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"scomconnector/poller/alert"
)

// The rules by which the host is found. The values are sent as custom_info.scom.hostRule.
const (
	rulePrincipal   = "principalname"
	ruleNetbios     = "netbioscomputername"
	rulePath        = "path"        // the part before the first separator, or a path that is a host name
	ruleObjectName  = "objectname"  // the object's own name, or a host name in it: a computer, a network device
	ruleURL         = "url"         // the object watches a URL: web application availability
	ruleDisplayName = "displayname" // the object has no host: a pool, a group, a distributed application
	ruleUnknown     = "unknown"
)

// rawHostOf returns the host as the alert names it, perhaps with an instance of SQL Server, and the
// rule that found it. It caches both in the alert.
func rawHostOf(a *alert.Alert) (host, rule string) {
	if a.Host == "" {
		a.Host, a.HostRule = findHost(a)
	}
	return a.Host, a.HostRule
}

// HostOf returns the host that an alert is about, without any instance of SQL Server that it can
// recognise.
func HostOf(a *alert.Alert) string {
	if a.Computer != "" {
		return a.Computer
	}
	return guessHost(a)
}

// findHost tries the rules in order. Agents fill in PrincipalName and NetbiosComputer. Both are
// empty for a database or a cluster group, but the path of such an object begins with the server.
func findHost(a *alert.Alert) (host, rule string) {
	if s := strings.TrimSpace(a.PrincipalName); isLabel(s) || isHostName(s) {
		return s, rulePrincipal
	}
	if s := strings.TrimSpace(a.NetbiosComputer); isLabel(s) || isHostName(s) {
		return s, ruleNetbios
	}
	if s, ok := pathHost(a.ObjectPath, a.ObjectName, a.ObjectDisplayName); ok {
		return s, rulePath
	}
	for _, s := range [...]string{a.ObjectDisplayName, a.ObjectName} {
		s = strings.TrimSpace(s)
		if isHostName(s) {
			return s, ruleObjectName
		}
	}
	for _, s := range [...]string{a.ObjectDisplayName, a.ObjectName} {
		if s, ok := urlHost(s); ok {
			return s, ruleURL
		}
	}
	for _, s := range [...]string{a.ObjectDisplayName, a.ObjectName} {
		if s, ok := hostInBrackets(s); ok {
			return s, ruleObjectName
		}
	}
	return fallbackHost(a)
}

// fallbackHost picks a host for an alert that names no computer. It uses the name of the alert's
// object, unless that is a generic name that would not identify a machine, such as "Cluster Group".
// Windows translates generic names ("Clustergruppe"), so not all of them can be recognised. A path
// that looks like a machine name is therefore preferred to a display name that does not.
func fallbackHost(a *alert.Alert) (host, rule string) {
	if s := strings.TrimSpace(a.ObjectPath); looksLikeMachine(s) &&
		!looksLikeMachine(strings.TrimSpace(a.ObjectDisplayName)) {
		return s, rulePath
	}
	if s := strings.TrimSpace(a.ObjectDisplayName); s != "" && !isCommonName(s) && !commonUnixName.MatchString(s) {
		return s, ruleDisplayName
	}
	if s := strings.TrimSpace(a.ObjectPath); isLabel(s) && !commonUnixName.MatchString(s) {
		return s, rulePath
	}
	if s := strings.TrimSpace(a.ObjectName); s != "" && !isCommonName(s) && !commonUnixName.MatchString(s) {
		return s, ruleObjectName
	}
	return "unknown", ruleUnknown
}

// commonUnixName matches the names of objects that any Unix server can have: network interfaces,
// disks, file systems, and the operating system.
var commonUnixName = regexp.MustCompile(
	`^(lo|(eth|em|bond|team|br|virbr|docker|wlan|tun|tap|hme|bge|igb|en)[0-9]+([.:][0-9]+)?|en[opsx][0-9a-f]+([a-z][0-9]+)*|` +
		`[hsv]d[a-z][0-9]*|xvd[a-z][0-9]*|dm-[0-9]+|nvme[0-9]+n[0-9]+(p[0-9]+)?|/.*|` +
		`(?i:red hat|suse linux|ubuntu|centos|oracle linux|debian|universal linux)( .*)?)$`)

// pathHost returns the host at the beginning of a path. SCOM's separator is a semicolon, and its
// consoles use a backslash. A path without a separator may be anything, so it must look like a full
// host name. Some management packs append a dot and the object's name, which pathHost removes.
func pathHost(path string, objectNames ...string) (string, bool) {
	path = strings.TrimLeft(strings.TrimSpace(path), `\`)
	i := strings.IndexAny(path, `\;`)
	if i >= 0 {
		path = strings.TrimSpace(path[:i])
		if isLabel(path) {
			return path, true
		}
	}
	if !isHostName(path) {
		return path, false
	}

	for _, object := range objectNames {
		end := len(path) - len(object)
		if object == "" || strings.Contains(object, ".") || end < 2 || !strings.EqualFold(path[end-1:], "."+object) {
			continue
		}
		if host := path[:end-1]; isHostName(host) {
			return host, true
		}
	}
	return path, true
}

// hostInBrackets returns the host at the end of a cluster role's name, such as "FileRole
// (DC-DB2-FCS)". A word in brackets may be anything, so it must be a full host name, or capitals
// with a digit.
func hostInBrackets(name string) (string, bool) {
	name = strings.TrimSpace(name)
	i := strings.LastIndexByte(name, '(')
	if i < 1 || name[len(name)-1] != ')' || isCommonName(name) { // "SQL Server (INST01)" names an instance
		return "", false
	}

	host := strings.TrimSpace(name[i+1 : len(name)-1])
	const minLength = 7 // "RAID-5" and "X64" are shorter
	isMachineName := looksLikeMachine(host) && utf8.RuneCountInString(host) >= minLength
	return host, isMachineName || isHostName(host)
}

// looksLikeMachine reports whether s is a label of capitals with a digit, such as CLU01. Letters
// from writing systems without capitals are rejected: their phrases have no blanks, and so would
// look like labels.
func looksLikeMachine(s string) bool {
	isNonCapitalLetter := func(r rune) bool { return unicode.IsLetter(r) && !unicode.IsUpper(r) }
	return strings.IndexAny(s, "0123456789") > 0 && isLabel(s) && !strings.ContainsFunc(s, isNonCapitalLetter)
}

// urlHost returns the host of the first URL in a name, such as "Shop -
// https://shop.contoso.com/login".
func urlHost(name string) (string, bool) {
	schemeEnd := strings.Index(name, "://")
	if schemeEnd < 0 {
		return "", false
	}
	start := strings.LastIndexAny(name[:schemeEnd], " \t(<\"'") + 1
	end := strings.IndexAny(name[schemeEnd:], " \t)>\"'")
	if end < 0 {
		end = len(name) - schemeEnd
	}

	u, err := url.Parse(name[start : schemeEnd+end])
	if err != nil {
		return "", false
	}
	host := u.Hostname()
	return host, isLabel(host) || isHostName(host)
}

// isLabel reports whether s is one label of a host name, such as a NetBIOS name, and not a name
// that every installation has.
func isLabel(s string) bool {
	if s == "" || len(s) > 63 || s[0] == '-' || s[len(s)-1] == '-' {
		return false
	}
	return !strings.ContainsFunc(s, func(r rune) bool { return !isLabelRune(r) }) && !isCommonName(s)
}

// isLabelRune reports whether r may occur in a label. It accepts the letters of any script, as
// Windows does. Unicode marks are accents, and the vowels of some scripts.
func isLabelRune(r rune) bool {
	if r >= utf8.RuneSelf {
		return unicode.IsLetter(r) || unicode.IsMark(r) || unicode.IsDigit(r)
	}
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_'
}

// isHostName reports whether s is an IP address, or a host name with at least one dot. It rejects
// versions ("10.0.17763"), classes that begin with "Microsoft." or "System.", and files with a
// common extension ("report.log").
func isHostName(s string) bool {
	if len(s) < 2 || len(s) > 253 {
		return false
	}
	startsWithDigit := s[0] >= '0' && s[0] <= '9'
	if startsWithDigit || strings.IndexByte(s, ':') >= 0 {
		if _, err := netip.ParseAddr(s); err == nil {
			return true
		}
	}

	s = strings.TrimSuffix(s, ".")
	_, lastLabel, hasDot := strings.CutLast(s, ".")
	if !hasDot || isCommonName(s) {
		return false
	}

	labelBytes := 0
	for _, r := range s {
		if r == '.' {
			if labelBytes == 0 {
				return false
			}
			labelBytes = 0
			continue
		}
		labelBytes += utf8.RuneLen(r)
		if labelBytes > 63 || !isLabelRune(r) {
			return false
		}
	}
	return isTopLevel(lastLabel)
}

// isTopLevel reports whether a host name may end with label. Numbers and common file extensions do
// not qualify.
func isTopLevel(label string) bool {
	if len(label) < 2 {
		return false
	}
	hasLetter := false
	for i := range len(label) {
		isLetter := label[i] > '9' && label[i] != '_'
		hasLetter = hasLetter || isLetter
	}
	switch strings.ToLower(label) {
	case "exe", "dll", "sys", "log", "mdf", "ldf", "ndf", "config", "xml", "json", "ps1", "vbs", "txt":
		return false
	}
	return hasLetter
}

// isCommonName reports whether s is the name of a class, or a name that the objects of that class
// have on every server. As a host it would collect the alerts of a thousand servers.
func isCommonName(s string) bool {
	if s == "" {
		return false
	}
	// Compare the prefixes only if the first letter, in lower case, can match.
	switch s[0] | 0x20 {
	case 'm', 's', 'w':
		for _, prefix := range [...]string{"microsoft ", "microsoft.", "system.", "windows server ", "sql server "} {
			if len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix) {
				return true
			}
		}
	}
	// No name in the list below is longer than this, or has a dot.
	if len(s) > len("health service watcher") || strings.IndexByte(s, '.') >= 0 {
		return false
	}
	if len(s) == 2 && s[1] == ':' { // a drive
		return true
	}
	switch strings.ToLower(s) {
	case "master", "model", "msdb", "tempdb", "distribution", "ssisdb", "reportserver", "reportservertempdb",
		"mssqlserver", "sqlexpress", "sqlserveragent", "sql server agent",
		"cluster group", "available storage", "default web site", "defaultapppool", "ftp site",
		"health service", "health service watcher", "operating system", "localhost", "_total", "unknown", "null":
		return true
	}
	return false
}

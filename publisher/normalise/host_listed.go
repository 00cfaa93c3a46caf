package normalise

import (
	"net/netip"
	"strings"

	"scomconnector/poller/alert"
)

// Alerts from an agent name their computer. Other alerts have it at the beginning of their path,
// where SQL Server's management pack appends the instance, as in sql07.contoso.corp.SALES. The
// spelling cannot distinguish that from a host in the domain contoso.corp.sales, but SCOM's list of
// computers can.

// AmbiguousHostName returns the name in the alert that may be a computer followed by an instance of
// SQL Server. It returns "" if the alert's host is unambiguous.
func AmbiguousHostName(a *alert.Alert) string {
	_, rule := rawHostOf(a)
	if rule == rulePrincipal || rule == ruleNetbios || a.IsAboutWatcher() {
		return ""
	}
	if first := firstPathPart(a); mayHaveInstance(first) {
		return first
	}
	if rule == rulePath {
		return ""
	}
	for _, name := range [...]string{a.ObjectDisplayName, a.ObjectName} {
		name = strings.TrimSpace(name)
		if mayHaveInstance(name) {
			return name
		}
	}
	return ""
}

func firstPathPart(a *alert.Alert) string {
	path := strings.TrimLeft(strings.TrimSpace(a.ObjectPath), `\`)
	if i := strings.IndexAny(path, `\;`); i >= 0 {
		return strings.TrimSpace(path[:i])
	}
	return path
}

// mayHaveInstance reports whether name may be a server followed by an instance. It accepts any
// instance name that SQL Server allows, such as A, LOG or DB$1.
func mayHaveInstance(name string) bool {
	server, last, hasDot := strings.CutLast(name, ".")
	isInvalidInInstance := func(r rune) bool { return !isLabelRune(r) && r != '$' && r != '#' }
	if !hasDot || last == "" || strings.ContainsFunc(last, isInvalidInInstance) || isCommonName(name) {
		return false
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return false
	}
	return isLabel(server) || isHostName(server)
}

// ListedComputer resolves the result of AmbiguousHostName to a listed computer, spelled as in the
// alert. It returns "" if isListed rejects the name both with and without its last label.
func ListedComputer(name string, isListed func(string) bool) string {
	if isListed(name) {
		return name
	}
	if server, _, _ := strings.CutLast(name, "."); isListed(server) {
		return server
	}
	return ""
}

// listedHostRule returns the event's custom_info.scom.hostRule for an alert whose host, a.Computer,
// is in SCOM's list of computers. That field tells the receiver which part of the alert named the
// host: the object's path or the object's name.
func listedHostRule(a *alert.Alert) string {
	if strings.HasPrefix(firstPathPart(a), a.Computer) {
		return rulePath
	}
	return ruleObjectName
}

// hostNames holds the values that a Filter sees in the field host.
type hostNames struct {
	host string
	// withInstance is the host as releases up to 0.5.0 passed it to the Filter. It is empty unless
	// that name has an instance of SQL Server. See retryWithInstance.
	withInstance string
}

// listedHostNames returns the hostNames of an alert whose computer is in SCOM's list.
func (s *selector) listedHostNames(a *alert.Alert) hostNames {
	names := hostNames{host: a.Computer}
	if guessed := s.guessFilterHost(a); s.usesHost && strings.HasPrefix(guessed, a.Computer+".") {
		names.withInstance = guessed
	}
	return names
}

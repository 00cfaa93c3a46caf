package settings

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// This file detects addresses that are well formed but cannot work. They do not stop a node from
// starting.

// consoleAddressProblem returns why the address cannot be a SCOM web console's, or "" if it can.
func consoleAddressProblem(address string) string {
	u, problem := parseAndCheckHost(address)
	if u == nil || problem != "" {
		return problem
	}
	path := pathSegments(u.Path)
	root := slices.Index(path, "operationsmanager")

	switch {
	case u.Port() == "5723" || u.Port() == "5724":
		return "port " + u.Port() + " is for SCOM's agents and consoles; the web console has IIS's port, usually 443 or 80"
	case len(path) > 0 && path[0] == "events":
		return "is a LAM's address, which belongs in MoogServers"
	case root >= 0 && root < len(path)-1:
		return "has more after /OperationsManager: remove that"
	}
	return ""
}

// lamAddressProblem returns why the address cannot be that of a LAM, Moogsoft's receiver of events,
// or "" if it can.
func lamAddressProblem(address string) string {
	u, problem := parseAndCheckHost(address)
	if u == nil || problem != "" {
		return problem
	}
	path := pathSegments(u.Path)

	switch {
	case slices.Contains(path, "operationsmanager"):
		return "is a SCOM web console's address, which belongs in ScomServers"
	case slices.Contains(path, "event_post"):
		return "is where the connector itself receives close requests: write the LAM's address"
	}
	// A LAM may be called events, and be at /events/events.
	if half := len(path) / 2; half > 1 && slices.Equal(path[:half], path[half:]) {
		return "has its path twice: " + u.Path
	}
	return ""
}

// nodeAddressProblem returns why Moogsoft cannot reach a node at the address, or "" if it can.
func nodeAddressProblem(address string) string {
	if address == "" {
		return ""
	}
	u, problem := parseAndCheckHost(address)
	if u != nil && problem == "" && slices.Contains(pathSegments(u.Path), "event_post") {
		return "ends in /event_post, which Moogsoft adds itself: leave it out"
	}
	return problem
}

// parseAndCheckHost parses the address and returns why no machine can have its host, or "" if the
// host is possible. The URL is nil if the address is malformed.
func parseAndCheckHost(address string) (u *url.URL, problem string) {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" {
		return nil, "" // reported already
	}

	host := u.Hostname()
	ip, err := netip.ParseAddr(host)
	switch {
	case strings.EqualFold(host, "http"), strings.EqualFold(host, "https"):
		return u, "begins with " + strings.ToLower(host) + ":// twice"
	case err == nil && ip.IsUnspecified():
		return u, host + " is not a reachable address"
	case err != nil && strings.Trim(host, "0123456789.") == "":
		return u, host + " is neither an IP address nor a name"
	case strings.ContainsAny(host, ",;|"):
		return u, ClipRedacted(host) + " is more than one host: each needs its own entry"
	}
	return u, ""
}

// pathSegments splits a URL path into its segments, in lower case.
func pathSegments(path string) []string {
	return strings.FieldsFunc(strings.ToLower(path), func(r rune) bool { return r == '/' })
}

// parseProxy parses a proxy's address, which may include a user and password, or returns nil if the
// address is invalid. The host follows the last @, so that DOMAIN\user and a password with # or /
// need no percent-encoding.
func parseProxy(text string) *url.URL {
	scheme, rest, _ := strings.Cut(strings.TrimSpace(text), "://")
	at := strings.LastIndexByte(rest, '@')
	u, err := url.Parse(scheme + "://" + rest[at+1:])
	if err != nil || !slices.Contains([]string{"http", "https", "socks5"}, u.Scheme) || u.Hostname() == "" {
		return nil
	}
	if at > 0 {
		user, password, _ := strings.Cut(rest[:at], ":")
		u.User = url.UserPassword(percentDecoded(user), percentDecoded(password))
	}
	return u
}

// percentDecoded decodes percent escapes. A text with an invalid escape, such as 100%sure, is
// returned unchanged.
func percentDecoded(text string) string {
	if decoded, err := url.PathUnescape(text); err == nil {
		return decoded
	}
	return text
}

// proxyPathWarning is for a proxy's address with a path. That is not a fault, because a proxy may
// serve its own PAC file on the same port.
const proxyPathWarning = "has a path, which is ignored. PAC files and WPAD are not supported: write the proxy's own http://HOST:PORT"

func hasPath(proxy *url.URL) bool { return proxy != nil && len(pathSegments(proxy.Path)) > 0 }

package normalise

import (
	"regexp"
	"strings"
	"unicode"

	"scomconnector/poller/alert"
)

// This file guesses from the spelling whether a host name ends with an instance of SQL Server. The
// guesses apply while SCOM's list of computers is unavailable, and to servers that it does not
// contain.

// cutInstance splits the alert's host before a last label that may be an instance of SQL Server,
// whose management pack names objects like sql01.contoso.com.SALES. Instances are in capitals, and
// a label of two letters is more likely a country code.
func cutInstance(a *alert.Alert) (server, instance string) {
	host, rule := rawHostOf(a)
	server, lastLabel, hasDot := strings.CutLast(host, ".")
	isFromObject := rule == rulePath || rule == ruleObjectName
	if !hasDot || !isFromObject || a.IsAboutWatcher() {
		return host, ""
	}

	if len(lastLabel) <= 2 || strings.ContainsFunc(lastLabel, unicode.IsLower) || !isHostName(server) {
		return host, ""
	}
	return server, lastLabel
}

// certainInstanceSuffix matches only endings that no domain has. Capitals alone prove nothing, as
// srv01.contoso.LOCAL shows.
var certainInstanceSuffix = regexp.MustCompile(`(?i)\.(MSSQLSERVER|SQLEXPRESS|.+\.(com|local)\.\w*(\d|_|SQL)\w*)$`)

// guessHost returns the alert's host, without its last label if that is certainly an instance.
func guessHost(a *alert.Alert) string {
	if server, instance := cutInstance(a); instance != "" && certainInstanceSuffix.MatchString(a.Host) {
		return server
	}
	return a.Host
}

// guessFilterHost is like guessHost, but keeps an instance that the filter's text mentions. Up to
// release 0.4.0, a Filter had to name the instance to match.
func (s *selector) guessFilterHost(a *alert.Alert) string {
	host := guessHost(a)
	if ending := a.Host[len(host):]; ending != "" && strings.Contains(strings.ToUpper(s.text), ending) {
		return a.Host
	}
	return host
}

// serverInNamedDomain returns the host without its possible instance, if the filter's text names
// that server's domain but not the instance. Otherwise it returns "".
func (s *selector) serverInNamedDomain(a *alert.Alert) string {
	server, instance := cutInstance(a)
	if instance == "" || guessHost(a) == server || strings.Count(server, ".") < 2 {
		return ""
	}

	filter := strings.ToUpper(s.text)
	labels := strings.Split(strings.ToUpper(server), ".")
	endsStringLiteral := func(end string) bool {
		return strings.Contains(filter, end+"'") || strings.Contains(filter, end+`"`)
	}
	if endsStringLiteral(instance) || !endsStringLiteral(strings.Join(labels[len(labels)-2:], ".")) {
		return ""
	}
	return server
}

// evaluateWithGuessedHost evaluates the filter for an alert whose computer is not listed. If the
// filter does not match, it may be tried again without the possible instance. That is a guess, so
// it can only add matches. Otherwise an alert could pass neither of two complementary Filters.
func (n *Normaliser) evaluateWithGuessedHost(s *selector, a *alert.Alert) truthSet {
	result := n.evaluateFilter(s, a, hostNames{host: s.guessFilterHost(a)})
	if result == mayBeTrue {
		return mayBeTrue
	}
	if server := s.serverInNamedDomain(a); server != "" {
		if serverResult := n.evaluateFilter(s, a, hostNames{host: server}); serverResult != mayBeFalse {
			return serverResult
		}
	}
	return result
}

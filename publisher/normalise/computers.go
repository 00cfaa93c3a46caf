package normalise

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"scomconnector/poller/alert"
)

// Computer is a pattern for host names: one entry of the setting Computers, or the host of a mute.
type Computer struct {
	pattern         wildcardPattern
	hasNoDomain     bool // the pattern has no dot, so it also matches a host of that name in any domain
	ignoresFinalDot bool
}

// parseComputer parses a host name in which * stands for any text. The error's text is written to
// follow the name in a sentence.
func parseComputer(text string) (Computer, error) {
	text = strings.TrimSpace(text)
	switch {
	case text == "":
		return Computer{}, errors.New("is not a host name: it is empty")
	case !utf8.ValidString(text):
		return Computer{}, errors.New("is not a host name: it is not valid UTF-8")
	case strings.ContainsAny(text, `\/`):
		return Computer{}, errors.New(
			"is not a host name: it has a slash or backslash; give only the server, such as web01 or web01.contoso.com")
	case strings.ContainsAny(text, " ,;"):
		return Computer{}, errors.New(
			"is not a host name: give each host an entry of its own; * may replace any part, also a blank")
	}
	return Computer{pattern: newWildcardPattern(text), hasNoDomain: !strings.Contains(text, ".")}, nil
}

// ParseMuteHost is parseComputer, but ignores a final dot, which DNS tools print. It accepts the
// same texts as parseComputer, because a stored mute whose host is rejected would stop muting.
func ParseMuteHost(text string) (Computer, error) {
	name, hasFinalDot := strings.CutSuffix(strings.TrimSpace(text), ".")
	if !hasFinalDot || name == "" {
		return parseComputer(text)
	}

	computer, err := parseComputer(name)
	computer.ignoresFinalDot = true
	return computer, err
}

func compileComputers(texts []string) ([]Computer, []error) {
	var computers []Computer
	for i, text := range texts {
		c, err := parseComputer(text)
		if err != nil {
			return nil, []error{&Fault{Key: fmt.Sprintf("Computers[%d]", i), Err: err}}
		}
		computers = append(computers, c)
	}
	return computers, nil
}

// IsExactName reports whether c is a literal name, which matches an alert only if it equals one of
// the alert's ComputerNames, ignoring case.
func (c Computer) IsExactName() bool { return c.pattern.isLiteral() && !c.ignoresFinalDot }

// MatchesName reports whether c selects the computer with this name in SCOM's list of computers.
func (c Computer) MatchesName(name string) bool {
	if c.matches(name) {
		return true
	}
	return c.hasNoDomain && c.matches(withoutDomain(name))
}

// MatchesAlert reports whether the alert is about the computer.
func (c Computer) MatchesAlert(a *alert.Alert) bool { return c.MatchesAnyName(ComputerNamesOf(a)) }

// fullNameCount is how many of the ComputerNames are compared with every Computer. The remaining
// names are compared only with a Computer that has no domain.
const fullNameCount = 3

// ComputerNames are the names by which a Computer can match an alert. One of them may end with an
// instance of SQL Server, and some may be empty.
type ComputerNames [5]string

// ComputerNamesOf returns the alert's names.
func ComputerNamesOf(a *alert.Alert) ComputerNames {
	rawHost, _ := rawHostOf(a)
	server := a.Computer
	if server == "" {
		server, _ = cutInstance(a)
	}
	if server == rawHost {
		rawHost = ""
	}
	return ComputerNames{server, rawHost, a.PrincipalName, withoutDomain(server), a.NetbiosComputer}
}

// matchesAnyComputer reports whether the alert is about one of the computers.
func matchesAnyComputer(computers []Computer, a *alert.Alert) bool {
	names := ComputerNamesOf(a)
	return slices.ContainsFunc(computers, func(c Computer) bool { return c.MatchesAnyName(names) })
}

// MatchesAnyName reports whether an alert with these names is about the computer.
func (c Computer) MatchesAnyName(names ComputerNames) bool {
	compared := names[:fullNameCount]
	if c.hasNoDomain {
		compared = names[:]
	}
	return slices.ContainsFunc(compared, c.matches)
}

func (c Computer) matches(name string) bool {
	if c.ignoresFinalDot {
		name = strings.TrimSuffix(name, ".")
	}
	return name != "" && c.pattern.matches(name)
}

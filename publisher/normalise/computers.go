package normalise

import (
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"scomconnector/poller/alert"
)

// Computer is a pattern for host names: one entry of the setting Computers, or the host of a mute.
type Computer struct {
	pattern         wildcardPattern
	hasNoDomain     bool // the pattern has no dot, so it also matches a host of that name in any domain
	ignoresFinalDot bool
}

// newComputer compiles a host name in which * stands for any text. It accepts every text, because
// stored settings and mutes must keep working; new ones pass hostname.Check first.
func newComputer(text string) Computer {
	text = norm.NFC.String(strings.TrimSpace(text))
	return Computer{pattern: newWildcardPattern(text), hasNoDomain: !strings.Contains(text, ".")}
}

// NewMuteHost is newComputer, but ignores a final dot, which DNS tools print.
func NewMuteHost(text string) Computer {
	name, hasFinalDot := strings.CutSuffix(strings.TrimSpace(text), ".")
	computer := newComputer(name)
	computer.ignoresFinalDot = hasFinalDot
	return computer
}

// IsExactName reports whether c is a literal name, which matches an alert only if it equals one of
// the alert's ComputerNames, ignoring case.
func (c Computer) IsExactName() bool { return c.pattern.isLiteral() && !c.ignoresFinalDot }

// fullNameCount is how many of the ComputerNames are compared with every Computer. The remaining
// names are compared only with a Computer that has no domain.
const fullNameCount = 3

// ComputerNames are the names by which a Computer can match an alert. One of them may end with an
// instance of SQL Server, and some may be empty.
type ComputerNames [5]string

// ComputerNamesOf returns the alert's names, with composed accents.
func ComputerNamesOf(a *alert.Alert) ComputerNames {
	rawHost, _ := rawHostOf(a)
	server := a.Computer
	if server == "" {
		server, _ = cutInstance(a)
	}
	names := ComputerNames{server, rawHost, a.PrincipalName, withoutDomain(server), a.NetbiosComputer}
	for i, name := range names {
		if i > 0 && name == server { // a pattern need not be tried twice
			name = ""
		}
		names[i] = norm.NFC.String(name)
	}
	return names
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

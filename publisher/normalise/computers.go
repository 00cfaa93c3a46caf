package normalise

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

// Computer is one entry of Computers, or the host of a mute.
type Computer struct {
	name   *regexp.Regexp
	short  bool // without a dot: it also names the host of that name in any domain
	single bool // without a wildcard
}

// ParseComputer reads a host's name, in which * replaces any part. The error follows the name in a sentence.
func ParseComputer(text string) (Computer, error) {
	text = strings.TrimSpace(text)
	invalid := errors.New("is not a host name: give one name, without a domain and backslash; * may replace any part")
	if text == "" || strings.ContainsAny(text, `\/ ,;`) {
		return Computer{}, invalid
	}
	name, err := regexp.Compile("(?i)^" + strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, ".*") + "$")
	if err != nil { // it is not UTF-8
		return Computer{}, invalid
	}
	return Computer{name: name, short: !strings.Contains(text, "."), single: !strings.Contains(text, "*")}, nil
}

func compileComputers(all []string) ([]Computer, []error) {
	var out []Computer
	for i, text := range all {
		c, err := ParseComputer(text)
		if err != nil {
			return nil, []error{&Fault{fmt.Sprintf("Computers[%d]", i), err}}
		}
		out = append(out, c)
	}
	return out, nil
}

// IsSingle reports whether c has no wildcard. It then has only alerts with its name among their ComputerNames.
func (c Computer) IsSingle() bool { return c.single }

// Has reports whether the alert is about the computer.
func (c Computer) Has(a *alert.Alert) bool { return c.isAmong(ComputerNames(a)) }

// fullNames is how many of the ComputerNames any entry is compared with. The rest are for entries without a domain.
const fullNames = 3

// ComputerNames are the names by which an entry can select the alert. One may name the instance, and some may be empty.
func ComputerNames(a *alert.Alert) [5]string {
	named, _ := hostOf(a)
	server := a.Computer
	if server == "" {
		server, _ = cutInstance(a)
	}
	if server == named {
		named = ""
	}
	return [...]string{server, named, a.PrincipalName, withoutDomain(server), a.NetbiosComputer}
}

// isOneOf reports whether the alert is about one of the computers.
func isOneOf(all []Computer, a *alert.Alert) bool {
	names := ComputerNames(a)
	return slices.ContainsFunc(all, func(c Computer) bool { return c.isAmong(names) })
}

func (c Computer) isAmong(names [5]string) bool {
	compared := names[:fullNames]
	if c.short {
		compared = names[:]
	}
	return slices.ContainsFunc(compared, func(name string) bool { return name != "" && c.name.MatchString(name) })
}

package normalise

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"scomconnector/poller/alert"
)

// computer is one entry of Computers.
type computer struct {
	name  *regexp.Regexp
	short bool // without a dot: it also names the host of that name in any domain
}

func compileComputers(all []string) ([]computer, []error) {
	var out []computer
	for i, text := range all {
		text = strings.TrimSpace(text)
		if text == "" || strings.ContainsAny(text, `\/ ,;`) {
			return nil, []error{&Fault{fmt.Sprintf("Computers[%d]", i),
				errors.New("is not a host name: give one name, without a domain and backslash; * may replace any part")}}
		}
		x := "(?i)^" + strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, ".*") + "$"
		out = append(out, computer{regexp.MustCompile(x), !strings.Contains(text, ".")})
	}
	return out, nil
}

// isOneOf reports whether the alert is about one of the computers. An entry may also name the instance.
func isOneOf(all []computer, a *alert.Alert) bool {
	named, _ := hostOf(a)
	server := a.Computer
	if server == "" {
		server, _ = cutInstance(a)
	}
	if server == named {
		named = ""
	}
	for _, c := range all {
		if c.matches(server) || c.matches(named) || c.matches(a.PrincipalName) {
			return true
		}
		if c.short && (c.matches(withoutDomain(server)) || c.matches(a.NetbiosComputer)) {
			return true
		}
	}
	return false
}

func (c computer) matches(name string) bool { return name != "" && c.name.MatchString(name) }

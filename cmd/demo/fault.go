package demo

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// Fault is a fault that the demo can simulate, to show how the pages, the log and the commands
// report it.
type Fault struct {
	name, description string
	inject            func(s *environment)
}

var faults = []Fault{
	{"lam", "Moogsoft's LAM returns HTTP 502", func(s *environment) {
		s.lam.SetFaults(publishertest.Faults{Status: 502})
	}},
	{"scom", "SCOM's web console returns HTTP 503", func(s *environment) {
		s.console.SetFaults(scomtest.Faults{Status: 503})
	}},
	{"logon", "authentication to SCOM fails", func(s *environment) {
		s.console.SetFaults(scomtest.Faults{WrongPassword: true})
		s.console.DropSessions()
	}},
	{"alert", "the LAM rejects one alert and accepts all others", func(s *environment) {
		const name = "Report with a text that is rejected"
		s.lam.SetFaults(publishertest.Faults{RejectIf: func(event []byte) bool {
			return bytes.Contains(event, []byte(name))
		}})
		s.group.Raise(scomtest.Alert{
			Name:          name,
			Description:   "DROP TABLE reports",
			Severity:      scomtest.Error,
			PrincipalName: "sql07.contoso.com",
		})
	}},
}

// DescribeFaults lists the faults for --help.
func DescribeFaults() string {
	all := lists.Map(faults, func(f Fault) string { return f.name + " (" + f.description + ")" })
	return strings.Join(all, ", ")
}

// FindFault returns the fault of this name.
func FindFault(name string) (*Fault, error) {
	names := lists.Map(faults, func(f Fault) string { return f.name })
	if i := slices.Index(names, name); i >= 0 {
		return &faults[i], nil
	}
	return nil, fmt.Errorf("accepted are %s", strings.Join(names, ", "))
}

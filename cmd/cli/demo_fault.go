package cli

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// demoFault is a fault that the demo can simulate, to show how the pages, the log and the commands
// report it.
type demoFault struct {
	name, description string
	inject            func(s *demoEnvironment)
}

var demoFaults = []demoFault{
	{"lam", "Moogsoft's LAM returns HTTP 502", func(s *demoEnvironment) {
		s.lam.SetFaults(publishertest.Faults{Status: 502})
	}},
	{"scom", "SCOM's web console returns HTTP 503", func(s *demoEnvironment) {
		s.console.SetFaults(scomtest.Faults{Status: 503})
	}},
	{"logon", "authentication to SCOM fails", func(s *demoEnvironment) {
		s.console.SetFaults(scomtest.Faults{WrongPassword: true})
		s.console.DropSessions()
	}},
	{"alert", "the LAM rejects one alert and accepts all others", func(s *demoEnvironment) {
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

// describeDemoFaults lists the faults for --help.
func describeDemoFaults() string {
	all := lists.Map(demoFaults, func(f demoFault) string { return f.name + " (" + f.description + ")" })
	return strings.Join(all, ", ")
}

func findDemoFault(name string) (demoFault, error) {
	names := lists.Map(demoFaults, func(f demoFault) string { return f.name })
	if i := slices.Index(names, name); i >= 0 {
		return demoFaults[i], nil
	}
	return demoFault{}, fmt.Errorf("accepted are %s", strings.Join(names, ", "))
}

package api

import (
	"fmt"
	"net/http"

	v1 "scomconnector/api/v1"
)

// ErrSimulationNotRun means that the settings could not be simulated. The wrapping error gives the
// reason.
var ErrSimulationNotRun = newStatusError(http.StatusServiceUnavailable,
	"the settings could not be simulated with SCOM's alerts",
	"nothing was changed; the status page shows whether SCOM is reachable")

// simulate makes a dry run of the settings in the body. It changes nothing, but needs write access
// because it puts load on SCOM and evaluates the client's expressions.
func (s *server) simulate(r *http.Request, _ string) (writeResult, error) {
	text, err := readBody(r)
	if err != nil {
		return writeResult{}, err
	}

	form := r.URL.Query()
	query := v1.SimulateQuery{List: form.Get("list") == "true", Alert: form.Get("alert")}
	if query.Alert != "" {
		query.Alert, err = canonicalAlertID(query.Alert)
		if err != nil {
			return writeResult{}, err
		}
	}

	result, err := s.deps.Actions.Simulate(r.Context(), text, query)
	return writeResult{
		body:      result,
		auditText: fmt.Sprintf("settings simulated with %d alerts; nothing was changed", result.Tried),
	}, err
}

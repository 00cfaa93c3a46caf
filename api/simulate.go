package api

import (
	"fmt"
	"net/http"

	v1 "scomconnector/api/v1"
)

// ErrNotSimulated: settings could not be tried; the wrapping says why.
var ErrNotSimulated = newRefusal(http.StatusServiceUnavailable, "the settings could not be simulated with SCOM's alerts",
	"nothing was changed; the status page shows whether SCOM is reachable")

// simulate says what the settings in the body would do. It changes nothing, but makes SCOM work and runs expressions, so it needs the
// right to change settings.
func (s *server) simulate(r *http.Request, _ string) (done, error) {
	text, err := settingsText(r)
	if err != nil {
		return done{}, err
	}
	form := r.URL.Query()
	q := v1.SimulateQuery{List: form.Get("list") == "true", Alert: form.Get("alert")}
	if q.Alert != "" {
		if q.Alert, err = alertID(q.Alert); err != nil {
			return done{}, err
		}
	}
	result, err := s.deps.Actions.Simulate(r.Context(), text, q)
	fill(&result.Moves)
	return done{body: result, what: fmt.Sprintf("settings simulated with %d alerts; nothing was changed", result.Tried)}, err
}

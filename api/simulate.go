package api

import (
	"cmp"
	"fmt"
	"io"
	"net/http"

	v1 "scomconnector/api/v1"
)

// ErrNotSimulated: settings could not be tried; the wrapping says why.
var ErrNotSimulated = newRefusal(http.StatusServiceUnavailable, "it could not be tried on SCOM's alerts",
	"nothing was changed; the status page says whether SCOM is read")

// simulate says what the settings in the body would do. It changes nothing, but makes SCOM work and runs expressions, so it needs the
// right to change settings.
func (s *server) simulate(r *http.Request, _ string) (done, error) {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return done{}, cmp.Or(tooLarge(err), fmt.Errorf("%w: its body ends too early: %w", errRequest, err))
	}
	form := r.URL.Query()
	q := v1.SimulateQuery{List: form.Get("list") == "true", Alert: form.Get("alert")}
	if q.Alert != "" {
		if q.Alert, err = alertID(q.Alert); err != nil {
			return done{}, err
		}
	}
	result, err := s.deps.Actions.Simulate(r.Context(), text, q)
	return done{body: result, what: fmt.Sprintf("settings tried on %d alerts; nothing was changed", result.Tried)}, err
}

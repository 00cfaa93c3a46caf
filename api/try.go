package api

import (
	"fmt"
	"net/http"
	"slices"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Errors of Actions.Try.
var (
	// ErrRetryTooSoon means that another manual retry was made a moment ago.
	ErrRetryTooSoon = newStatusError(http.StatusTooManyRequests, "the last manual retry was less than 5 seconds ago",
		"see its result on the status page, or retry in 5 seconds")
	// ErrLogonRejected means that a server rejects the account's log-on, which is retried only after
	// the operator confirms that the account is unlocked. The wrapping error gives the number of
	// the attempt.
	ErrLogonRejected = newStatusError(http.StatusConflict, "confirm that the account was unlocked",
		"unlock the account or correct its password in the directory, then repeat the command with --unlocked; "+
			"a password changed in the settings is used at once")
	// ErrRetryNotRun means that the retry was not made, or that its result is unknown. The wrapping
	// error gives the reason.
	ErrRetryNotRun = newStatusError(http.StatusServiceUnavailable, "the retry was not made",
		"servers that are down are also retried automatically: the status page shows when, and whether there is a leader")
)

// errNothingDown is shown instead of the form if there is nothing to retry.
var errNothingDown = newStatusError(http.StatusConflict, "no server is down",
	"there is nothing to retry; see the status page")

// try makes the leader retry an unreachable server now.
func (s *server) try(r *http.Request, _ string, o v1.TryOrder) (writeResult, error) {
	if o.What != v1.TryLAM && o.What != v1.TrySCOM {
		return writeResult{}, fmt.Errorf(`%w: what must be "lam" or "scom", not %q`, errBadRequest, human.Clip(o.What, 40))
	}
	if o.What == v1.TrySCOM && o.Destination != "" {
		return writeResult{}, fmt.Errorf(`%w: with a destination, what must be "lam"`, errBadRequest)
	}
	tried, err := s.deps.Actions.Try(r.Context(), o)
	return writeResult{body: tried, auditText: "try " + o.What + ": " + tried.Text}, err
}

// previewTry returns the effects of a manual retry.
func previewTry(_ *server, status v1.Status, f formValues) ([]string, error) {
	var text []string
	for _, next := range status.NextTries {
		if next.What != f["what"] {
			continue
		}
		text = append(text, page.NextTryText(next, status.Time))
		if next.IsLogonPaused() {
			text = append(text, v1.LogOnWarning(next.LogOn))
		}
	}

	switch {
	case f["what"] != v1.TryLAM && f["what"] != v1.TrySCOM:
		return nil, fmt.Errorf(`%w: what must be lam or scom, not %q`, errBadRequest, human.Clip(f["what"], 40))
	case len(text) == 0:
		return nil, fmt.Errorf("%w, as far as %s knows", errNothingDown, status.Node)
	case f["what"] == v1.TryLAM:
		return append(text,
			"The leader sends the oldest waiting alert now, and this page waits up to 30 s for the result."), nil
	}
	return append(text, "The leader queries SCOM now, and this page waits up to 30 s for the result."), nil
}

// unlockedCheckbox returns the checkbox that must be ticked before a rejected log-on is retried. If
// f is nil it always returns the checkbox, so that the field is allowed in the form.
func unlockedCheckbox(status v1.Status, f formValues) []page.Choice {
	_, isRequired := v1.TryOrder{What: f["what"]}.PausedLogon(status.NextTries)
	box := page.Choice{
		Name:     "unlocked",
		Label:    "The account was unlocked, or its password corrected in the directory.",
		Required: isRequired,
	}
	logonRejected := slices.ContainsFunc(status.NextTries, func(n v1.NextTry) bool {
		return n.What == f["what"] && n.IsLogonPaused()
	})
	if f == nil || logonRejected {
		return []page.Choice{box}
	}
	return nil
}

package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// Errors of Actions.Try.
var (
	// ErrRetryTooSoon means that another manual retry was made a moment ago.
	ErrRetryTooSoon error = &statusError{
		code:       http.StatusTooManyRequests,
		text:       "the last manual retry was less than 5 seconds ago",
		hint:       "see its result on the status page, or retry in 5 seconds",
		retryAfter: shortRetryAfter,
	}
	// ErrLogonRejected means that a server rejects the account's log-on, which is retried only after
	// the operator confirms that the account is unlocked. The wrapping error gives the number of
	// the attempt.
	ErrLogonRejected = newStatusError(http.StatusConflict, "confirm that the account was unlocked",
		"unlock the account or correct its password in the directory, then repeat the command with --unlocked; "+
			"a password changed in the settings is used at once")
	// ErrRetryNotRun means that the retry was not made. The wrapping error gives the reason.
	ErrRetryNotRun = newStatusError(http.StatusServiceUnavailable, "the retry was not made",
		"servers that are down are also retried automatically: the status page shows when, and whether there is a leader")
)

var tryAction = operatorAction{
	title: "Retry a server that is down", targetFields: []string{"what", "destination"}, button: "Retry now",
	writeRoute: writeRoute{timeout: remoteTimeout, isRepeatable: true}, leaderPath: "/act/try",
	plan: planTry, choices: unlockedCheckbox,
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		return s.try(r, by, f.tryOrder())
	},
}

func (f formValues) tryOrder() v1.TryOrder {
	return v1.TryOrder{What: f["what"], Destination: f["destination"], Unlocked: f.isTicked("unlocked")}
}

// resolveTry validates the order, and corrects the letter case of its destination.
func resolveTry(status v1.Status, o *v1.TryOrder) error {
	switch {
	case o.What != v1.TryLAM && o.What != v1.TrySCOM:
		return fmt.Errorf(`%w: what must be "lam" or "scom", not %q`, errBadRequest, human.Clip(o.What, 40))
	case o.Destination == "":
		return nil
	case o.What == v1.TrySCOM:
		return fmt.Errorf(`%w: with a destination, what must be "lam"`, errBadRequest)
	}

	names := lists.Map(status.Destinations, func(d v1.Destination) string { return d.Name })
	if slices.Contains(names, o.Destination) { // two names may differ only in their letter case
		return nil
	}
	if i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, o.Destination) }); i >= 0 {
		o.Destination = names[i]
		return nil
	}
	err := fmt.Errorf("%w: there is no destination %q; the settings have %s",
		ErrUnknownDestination, human.Clip(o.Destination, 80), cmp.Or(strings.Join(names, ", "), "none"))
	return &HintedError{Err: err, Hint: "name one of them, or none", Cause: v1.CauseNoTarget}
}

// try makes the leader retry an unreachable server now.
func (s *server) try(r *http.Request, _ string, o v1.TryOrder) (writeResult, error) {
	if err := resolveTry(s.deps.Status(), &o); err != nil {
		return writeResult{}, err
	}
	tried, err := s.deps.Actions.Try(r.Context(), o)
	outcome := page.Outcome{Away: !tried.Works, Text: tried.Text}
	return writeResult{body: tried, auditText: "try " + o.What + ": " + tried.Text, outcome: outcome}, err
}

func planTry(_ *server, status v1.Status, f formValues) ([]string, error) {
	order := f.tryOrder()
	if err := resolveTry(status, &order); err != nil {
		return nil, err
	}

	if next, isPaused := order.PausedLogon(status.NextTries); isPaused && !order.Unlocked {
		return nil, fmt.Errorf("%w: %s", ErrLogonRejected, PausedLogonText(next))
	}

	var text []string
	for _, next := range order.Select(status.NextTries) {
		text = append(text, page.NextTryText(next, status.Time))
		if next.IsLogonPaused() {
			text = append(text, v1.LogOnWarning(next.LogOn))
		}
	}
	switch {
	case len(text) == 0:
		return []string{"No request waits for a retry, as far as " + status.Node + " knows. The leader repeats only such a request."}, nil
	case order.What == v1.TryLAM:
		return append(text, "The leader sends the oldest waiting alert now. The result takes up to 30 s."), nil
	}
	return append(text, "The leader queries SCOM now. The result takes up to 30 s."), nil
}

// PausedLogonText explains ErrLogonRejected for the server whose logon is paused.
func PausedLogonText(paused v1.NextTry) string {
	return "Authentication failed for " + cmp.Or(paused.Account, paused.Name) + ". " + v1.LogOnWarning(paused.LogOn)
}

// unlockedCheckbox returns the checkbox that must be ticked before a rejected log-on is retried. If
// f is nil it always returns the checkbox, so that the field is allowed in the form.
func unlockedCheckbox(status page.Frame, f formValues) []page.Choice {
	_, isRequired := f.tryOrder().PausedLogon(status.NextTries)
	box := page.Choice{
		Name:     "unlocked",
		Label:    "The account was unlocked, or its password corrected in the directory.",
		Required: isRequired,
	}
	if f == nil || slices.ContainsFunc(f.tryOrder().Select(status.NextTries), v1.NextTry.IsLogonPaused) {
		return []page.Choice{box}
	}
	return nil
}

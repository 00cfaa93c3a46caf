package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

const (
	// scomResultTimeout is how long an order on an alert's page waits for SCOM's result.
	scomResultTimeout = 15 * time.Second
	// maxParallelSubmits lets the requests for a summary's alerts share their commits.
	maxParallelSubmits = 64
)

// alertActions are the buttons of an alert's page, by the value of their field "do".
var alertActions = map[string]operatorAction{"acknowledge": acknowledgeAction, "close": closeAction, "mute": muteAlertAction}

var (
	acknowledgeAction = changeAlertAction("acknowledge", alert.StateAcknowledged)
	closeAction       = changeAlertAction("close", alert.StateClosed)
)

var errNoneHeld = newStatusError(http.StatusConflict, "this summary holds no open alert at the moment", "nothing was changed")

// changeAlertAction returns the action that sets an alert, or a summary's alerts, to a resolution state.
func changeAlertAction(verb string, state uint8) operatorAction {
	return operatorAction{
		title:        verb,
		targetFields: []string{"id"},
		writeRoute:   writeRoute{needs: rightClose, timeout: remoteTimeout, isRepeatable: true},
		leaderPath:   "/act/" + verb,
		outlastsCode: true,
		do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
			result := writeResult{auditText: verb + " alert " + human.Clip(v1.OneLine(f["id"]), 40)}
			ids, err := s.alertsToChange(r.Context(), f["id"])
			if err != nil {
				return result, err
			}
			changed, err := s.changeAlerts(r.Context(), ids, state, by)
			result.body = changed
			result.outcome = changeOutcome(changed, state)
			result.auditText += fmt.Sprintf(": %d done, %d refused, %d pending", changed.Done, changed.Refused, changed.Pending)
			return result, err
		},
	}
}

// alertsToChange returns the alert, or a summary's alerts.
func (s *server) alertsToChange(ctx context.Context, typedID string) ([]alert.ID, error) {
	id, err := parseAlertID(typedID)
	if err != nil {
		return nil, err
	}
	detail, err := s.deps.Alerts.Detail(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case !detail.IsSummary:
		return []alert.ID{id}, nil
	}
	held := s.deps.Alerts.Held(id)
	if len(held) == 0 {
		return nil, errNoneHeld
	}
	return held, nil
}

// changeAlerts submits a close request for each alert, and waits a while for SCOM's results.
func (s *server) changeAlerts(ctx context.Context, ids []alert.ID, state uint8, by string) (changed v1.AlertsChanged, _ error) {
	requests := make([]string, len(ids))
	submits, submitCtx := errgroup.WithContext(ctx)
	submits.SetLimit(maxParallelSubmits)
	for i, id := range ids {
		submits.Go(func() (err error) {
			requests[i], err = s.deps.Closes.Submit(submitCtx, CloseRequest{
				Alert:          id.String(),
				State:          state,
				Comment:        v1.StateName(state) + " by " + by,
				From:           by,
				IdempotencyKey: RequestID(ctx) + " " + id.String(),
				IsFromPage:     true,
			})
			return err
		})
	}
	if err := submits.Wait(); err != nil {
		return changed, err
	}

	waitCtx, cancel := context.WithTimeout(ctx, scomResultTimeout)
	defer cancel()
	for _, request := range requests {
		switch verdict, isSettled := s.deps.Closes.AwaitResult(waitCtx, request); {
		case !isSettled:
			changed.Pending++
		case verdict.Status == "skipped":
			changed.Refused++
			changed.Reason = verdict.Reason
		case strings.HasPrefix(verdict.Status, "already_"):
			changed.Unchanged++
		default:
			changed.Done++
		}
	}
	s.deps.Alerts.Refresh(ctx, ids)
	return changed, nil
}

func changeOutcome(changed v1.AlertsChanged, state uint8) (outcome page.Outcome) {
	word := strings.ToLower(v1.StateName(state))
	subject := func(count int) string {
		if changed.Done+changed.Unchanged+changed.Refused+changed.Pending == 1 {
			return "The alert is "
		}
		return human.Count(count, "alert is ", "alerts are ")
	}
	if changed.Done > 0 {
		outcome.Text = subject(changed.Done) + word + " in SCOM."
	}
	if changed.Unchanged > 0 {
		outcome.Text = human.Join(" ", outcome.Text, subject(changed.Unchanged)+"left unchanged, because somebody has set the state before.")
	}
	if changed.Refused > 0 {
		outcome.Text = human.Join(" ", outcome.Text, subject(changed.Refused)+"not "+word+". "+human.Sentence("SCOM has refused: "+changed.Reason))
		outcome.Refused = true
	}
	if changed.Pending > 0 {
		outcome.Text = human.Join(" ", outcome.Text, subject(changed.Pending)+"not "+word+" yet, because SCOM has not responded.")
		outcome.Next = "Look at this page later: the request is saved, and is repeated until SCOM responds."
		outcome.Away = true
	}
	return outcome
}

// muteAlertAction mutes an alert and its like, for the length in the field "for".
var muteAlertAction = operatorAction{
	title:        "mute",
	targetFields: []string{"id"},
	writeRoute:   muteRoute,
	leaderPath:   "/act/mute-alert",
	outlastsCode: true,
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		id, idErr := parseAlertID(f["id"])
		length, lengthErr := chosenMuteLength(f)
		if err := cmp.Or(idErr, lengthErr); err != nil {
			return writeResult{}, err
		}
		detail, err := s.deps.Alerts.Detail(r.Context(), id)
		if err != nil {
			return writeResult{}, err
		}
		if detail.Mute == nil {
			return writeResult{}, fmt.Errorf("%w: no mute can select just this alert", ErrInvalidMute)
		}
		return s.addMute(r, by, v1.MuteOrder{MuteSelection: *detail.Mute, Seconds: int64(length / time.Second)})
	},
}

package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"scomconnector/api/page"
	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// pageAction is an operation that an operator can start from a web page under /act/. The page
// describes the effect and has a form. Showing the page changes nothing; submitting the form is
// authorised and audited like any other write.
type pageAction struct {
	title string
	// targetFields name the fields that identify the action's target, in the URL and in the form.
	targetFields []string
	// requiredField, if set, returns the input for a target field that must be filled in before a
	// preview is possible.
	requiredField func(s *server, f formValues, zone *time.Location) page.Choice
	// preview returns sentences on the action's effects, or the reason why it cannot be done.
	preview func(s *server, now v1.Status, f formValues) ([]string, error)
	// details, if set, returns the description of a mute that is shown above the preview. The call
	// may take some seconds.
	details func(s *server, r *http.Request, now v1.Status, f formValues) (*page.MuteForm, error)
	// detailFields name the form fields that details adds. Unlike targetFields, the user may change
	// them.
	detailFields []string
	// choices, if set, returns further inputs of the form.
	choices func(now v1.Status, f formValues) []page.Choice
	button  string        // the label of the submit button
	timeout time.Duration // for run or runAudited; 0 means writeTimeout
	// run performs the action, and returns the outcome to display. by names the operator.
	run func(s *server, ctx context.Context, by string, f formValues) (page.Outcome, error)
	// runAudited replaces run for an action whose audit line needs more than the target.
	runAudited func(s *server, r *http.Request, by string, f formValues) (writeResult, page.Outcome, error)
}

// formValues holds the fields of a form or of a URL's query, by name.
type formValues map[string]string

// pageActions maps the NAME in /act/NAME to its action.
var pageActions = map[string]pageAction{
	"send":     sendAction,
	"mute":     muteAction,
	"new-mute": newMuteAction,
	"end-mute": endMuteAction,
	"transfer": {
		title: "Planned failover", button: "Fail over now", preview: previewHandover, choices: successorChoices,
		run: func(s *server, ctx context.Context, by string, f formValues) (page.Outcome, error) {
			force, err := f.checkbox("force")
			if err != nil {
				return page.Outcome{}, err
			}
			leadership, err := s.deps.Leadership.Transfer(ctx, v1.TransferOrder{To: f["to"], Force: force}, by)
			text := leadership.Leader +
				" is the leader. With Failback auto, the Primary becomes leader again once it has been healthy for FailbackDelay."
			return page.Outcome{Text: text, Warning: leadership.Warning}, err
		},
	},
	"retry-request": {
		title: "Retry a parked close request", targetFields: []string{"id"}, button: "Retry now",
		preview: func(s *server, _ v1.Status, f formValues) ([]string, error) {
			request, err := s.findParkedRequest(f["id"])
			return []string{
				fmt.Sprintf("The request for alert %s (%s, from %s) returns to the outbox, and the leader sends it to SCOM again.",
					request.Alert, page.RequestedChange(request.OutboxEntry), request.From),
				human.Sentence("SCOM's last response was: "+page.ClipError(request.Reason)) +
					" If that has not been fixed, SCOM rejects the request and it is parked again.",
			}, err
		},
		run: func(s *server, ctx context.Context, _ string, f formValues) (page.Outcome, error) {
			outcome := page.Outcome{
				Text: fmt.Sprintf("Request %s is in the outbox again.", f["id"]),
				Next: "Check its state on the SCOM page, under Close requests.",
			}
			return outcome, s.deps.Closes.Retry(ctx, f["id"])
		},
	},
	"remove-request": {
		title: "Remove a parked close request", targetFields: []string{"id"}, button: "Remove it",
		preview: func(s *server, _ v1.Status, f formValues) ([]string, error) {
			request, err := s.findParkedRequest(f["id"])
			return []string{
				fmt.Sprintf("The request for alert %s (%s, from %s) is removed permanently. Nothing is sent to SCOM.",
					request.Alert, page.RequestedChange(request.OutboxEntry), request.From),
				"The destination and SCOM continue to disagree about this alert until it is changed in one of the two.",
			}, err
		},
		run: func(s *server, ctx context.Context, _ string, f formValues) (page.Outcome, error) {
			return page.Outcome{Text: fmt.Sprintf("Request %s is removed.", f["id"])}, s.deps.Closes.Discard(ctx, f["id"])
		},
	},
	"rewind": {
		title: "Rewind a cursor", targetFields: []string{"pipeline", "to"}, button: "Rewind now", preview: previewRewind,
		requiredField: func(s *server, f formValues, zone *time.Location) page.Choice {
			choice := page.Choice{Name: "to", Label: "Send alerts again from this time", Selected: f["to"]}
			if cursor, err := s.findCursor(f["pipeline"], time.Time{}); err == nil {
				choice.Selected = cmp.Or(choice.Selected, cursor.Cursor.Add(-time.Hour).In(zone).Format(time.RFC3339))
				choice.Hint = fmt.Sprintf(
					"The cursor is at %s; the earliest is %s. A duration, such as 6h or 7d, counts back from now.",
					human.UTC(cursor.Cursor), human.UTC(cursor.Earliest))
			}
			return choice
		},
		run: func(s *server, ctx context.Context, by string, f formValues) (page.Outcome, error) {
			to, err := parseRewindTime(f["to"])
			if err != nil {
				return page.Outcome{}, err
			}
			rewound, err := s.deps.Cursors.Rewind(ctx, v1.RewindOrder{Pipeline: f["pipeline"], To: to}, by)
			return page.Outcome{
				Text: fmt.Sprintf("The cursor of %s is at %s again; it was at %s.",
					rewound.Pipeline, human.UTC(rewound.To), human.UTC(rewound.From)),
				Next: "Follow the progress on the Destinations page.",
			}, err
		},
	},
	"retry-alert": {
		title:        "Send a parked alert again",
		targetFields: []string{"pipeline", "key"},
		button:       "Send it again now",
		timeout:      resendTimeout,
		preview: func(s *server, _ v1.Status, f formValues) ([]string, error) {
			parked, err := s.deps.Parked.Entry(f["pipeline"], f["key"])
			return []string{
				fmt.Sprintf("The leader sends parked entry %s of %s again, in its current state in SCOM. This page waits for the result.",
					f["key"], f["pipeline"]),
				human.Sentence("The reason was: "+page.ClipError(parked.Entry.Reason)) +
					" If that has not been fixed, the alert is rejected again and stays parked.",
			}, err
		},
		run: func(s *server, ctx context.Context, _ string, f formValues) (page.Outcome, error) {
			retried, err := s.deps.Parked.Resend(ctx, f["pipeline"], f["key"])
			if retried.Status == v1.RetryOvertaken {
				return page.Outcome{Text: fmt.Sprintf(
					"Entry %s is no longer parked: the destination has a later state of that alert, or needs none.", f["key"])}, err
			}
			return page.Outcome{Text: fmt.Sprintf("The destination has accepted entry %s; it is no longer parked.",
				f["key"])}, err
		},
	},
	"remove-alert": {
		title: "Remove a parked alert", targetFields: []string{"pipeline", "key"}, button: "Remove it",
		preview: func(s *server, _ v1.Status, f formValues) ([]string, error) {
			parked, err := s.deps.Parked.Entry(f["pipeline"], f["key"])
			return []string{
				fmt.Sprintf(
					"The entry %s of %s is removed permanently, with the event that was rejected (%d bytes). Nothing is sent.",
					f["key"], f["pipeline"], len(parked.Payload)),
				human.Sentence("The reason was: "+page.ClipError(parked.Entry.Reason)) +
					" Later changes of that alert are sent as usual.",
			}, err
		},
		run: func(s *server, ctx context.Context, _ string, f formValues) (page.Outcome, error) {
			return page.Outcome{Text: fmt.Sprintf("Entry %s is removed.", f["key"])}, s.deps.Parked.Remove(ctx,
				f["pipeline"], f["key"])
		},
	},
	"try": {
		title: "Retry a server that is down", targetFields: []string{"what"}, button: "Retry now",
		timeout: remoteTimeout, preview: previewTry, choices: unlockedCheckbox,
		run: func(s *server, ctx context.Context, _ string, f formValues) (page.Outcome, error) {
			unlocked, err := f.checkbox("unlocked")
			if err != nil {
				return page.Outcome{}, err
			}
			tried, err := s.deps.Actions.Try(ctx, v1.TryOrder{What: f["what"], Unlocked: unlocked})
			return page.Outcome{Away: !tried.Works, Text: tried.Text}, err
		},
	},
}

// previewRewind returns the effects of a rewind.
func previewRewind(s *server, _ v1.Status, f formValues) ([]string, error) {
	to, err := parseRewindTime(f["to"])
	if err != nil {
		return nil, err
	}
	cursor, err := s.findCursor(f["pipeline"], to)
	switch {
	case err != nil:
		return nil, err
	case to.Before(cursor.Earliest):
		return nil, fmt.Errorf("%w: the earliest is %s, since SCOM has groomed what was resolved before",
			ErrInvalidRewind, human.UTC(cursor.Earliest))
	case !to.Before(cursor.Cursor):
		return nil, fmt.Errorf("%w: the cursor is at %s; it can only move back, so that no alert is skipped",
			ErrInvalidRewind, human.UTC(cursor.Cursor))
	}

	summary := fmt.Sprintf("The cursor of %s goes back from %s to %s, %s.",
		cursor.Pipeline, human.UTC(cursor.Cursor),
		human.UTC(to), human.Duration(cursor.Cursor.Sub(to)))
	if cursor.OfEvents() {
		return []string{summary,
			"All events that SCOM has received since then are sent again, and the destination counts them twice.",
			"Alerts are not affected."}, nil
	}
	return []string{
		summary,
		human.Count(cursor.Again, "open alert",
			"open alerts") + " that changed after that time " + human.Plural(cursor.Again, "is", "are") +
			" sent again, as well as closed and skipped alerts of that time. " +
			"A destination that deduplicates by signature shows no duplicates, but a pager can page.",
		"Nothing is lost. The oldest alerts are sent first; new alerts wait until then.",
	}, nil
}

// findCursor returns a pipeline's cursor, with the number of open alerts that a rewind to the given
// time would send again.
func (s *server) findCursor(pipeline string, to time.Time) (v1.Cursor, error) {
	for _, c := range s.deps.Cursors.List(to) {
		if c.Pipeline == pipeline {
			return c, nil
		}
	}
	return v1.Cursor{}, fmt.Errorf("pipeline %q: %w", human.Clip(pipeline, 64), ErrNotFound)
}

func parseRewindTime(text string) (time.Time, error) {
	to, err := v1.Moment(text, time.Now())
	if err != nil {
		return to, fmt.Errorf("%w: the time %q: %w", errBadRequest, human.Clip(text, 40), err)
	}
	return to, nil
}

func (s *server) findParkedRequest(id string) (v1.ParkedRequest, error) {
	for _, r := range s.deps.Closes.ParkedRequests() {
		if r.ID == id {
			return r, nil
		}
	}
	return v1.ParkedRequest{}, fmt.Errorf("parked request %q: %w", human.Clip(id, 64), ErrNotFound)
}

// previewHandover returns the effects of a planned failover.
func previewHandover(_ *server, status v1.Status, _ formValues) ([]string, error) {
	switch {
	case len(safety.LeaderCandidates(&status)) < 2:
		return nil, fmt.Errorf("%w: the cluster has no other node that can become leader", ErrNodeUnfit)
	case status.Leader == "":
		return nil, fmt.Errorf("%w to fail over from", ErrNoLeader)
	}
	return page.HandoverPreview(status), nil
}

func successorChoices(status v1.Status, f formValues) []page.Choice {
	to := page.Choice{Name: "to", Label: "New leader", Selected: f["to"]}
	for _, m := range safety.LeaderCandidates(&status) {
		if m.Node != status.Leader {
			to.Options = append(to.Options, m.Node)
		}
	}
	return []page.Choice{to, {
		Name:  "force",
		Label: "Force, even if that node cannot reach SCOM or a destination, or has a different password",
	}}
}

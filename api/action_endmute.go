package api

import (
	"fmt"
	"net/http"
	"slices"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// avoidPagingAdvice is for an operator who ends a mute while it holds back alerts whose faults are
// already over.
const avoidPagingAdvice = "To keep an alert from being sent, close it in SCOM first."

// endMuteAction ends a mute early.
var endMuteAction = pageAction{
	title: "End a mute", targetFields: []string{"id"}, button: "End it now", preview: previewEndMute,
	details: func(_ *server, _ *http.Request, status v1.Status, f formValues) (*page.MuteForm, error) {
		mute, err := findEndableMute(status, f["id"])
		return &page.MuteForm{What: mute.String(), Comment: mute.Comment}, err
	},
	runAudited: func(s *server, r *http.Request, by string, f formValues) (writeResult, page.Outcome, error) {
		result, err := s.endMuteByID(r.Context(), f["id"], by)
		if err != nil {
			return result, page.Outcome{}, err
		}
		mute := result.body.(v1.Mute)
		outcome := page.Outcome{Text: fmt.Sprintf("Mute `%s` has ended.", mute.ID), Warning: mute.Warning}
		if count, _ := v1.HeldBackBy([]v1.Mute{mute}); count > 0 {
			outcome.Text += " It held back " + human.Count(count, "open alert", "open alerts") + "."
			outcome.Next = "Check the delivery on the Alerts page."
		}
		return result, outcome, nil
	},
}

// findEndableMute returns the mute with the given ID, or an error if it cannot be ended here.
func findEndableMute(status v1.Status, id string) (v1.Mute, error) {
	i := slices.IndexFunc(status.Mutes, func(m v1.Mute) bool { return m.ID == id })
	if i < 0 {
		return v1.Mute{}, &HintedError{
			Err:  fmt.Errorf("%w: %q", ErrMuteNotFound, human.Clip(id, 40)),
			Hint: "it may have ended already; the Mutes page lists the others",
		}
	}
	if status.Mutes[i].Schedule != "" {
		return v1.Mute{}, fmt.Errorf("%w: it is in MuteWindows", ErrMuteWindow)
	}
	return status.Mutes[i], checkCanChangeMutes(status)
}

// previewEndMute returns the effects of ending the mute now.
func previewEndMute(_ *server, status v1.Status, f formValues) ([]string, error) {
	mute, err := findEndableMute(status, f["id"])
	if err != nil {
		return nil, err
	}
	if !mute.Active {
		return []string{fmt.Sprintf("Mute `%s` would begin at %s. It is cancelled, and no alert is sent because of that.",
			mute.ID, human.UTC(mute.From))}, nil
	}

	text := []string{fmt.Sprintf("Mute `%s` ends now, instead of at %s.", mute.ID, human.UTC(mute.Until))}
	if mute.MutesAlerts() {
		text = append(text, describeReleasedAlerts(mute, status.Mutes), v1.RemindersNote)
		if mute.AtEnd == v1.AtEndMonitors {
			text = append(text, mute.AtEnd.Effect())
		} else if mute.HeldBack == nil || *mute.HeldBack > 0 {
			text = append(text, avoidPagingAdvice)
		}
	}
	if mute.MutesAlerts() && status.Verdict.Level == v1.Stopped {
		text = append(text,
			"Delivery is stopped at present, so more alerts may be waiting, and they are sent only when it resumes.")
	}
	if mute.Alarms {
		text = append(text, "If SCOM cannot be read or a destination is down, its alarm may be sent at once.")
	}
	return text, nil
}

// describeReleasedAlerts returns a sentence on how many alerts are sent when an active mute ends,
// either for the first time or as a postponed reminder. The count may include alerts that a shorter
// mute covers too.
func describeReleasedAlerts(m v1.Mute, mutes []v1.Mute) string {
	unless := page.ExceptStillMuted(m, mutes)
	switch {
	case m.HeldBack == nil:
		return "The open alerts that it holds back are then sent" + unless + ". The leader has not told how many they are."
	case *m.HeldBack == 0:
		return "No open alert waits for this mute to end, so none is then sent."
	}
	return human.Count(*m.HeldBack, "open alert is",
		"open alerts are") + " then sent" + unless + ". That may page somebody."
}

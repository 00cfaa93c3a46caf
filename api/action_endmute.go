package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// endMuteAction ends a mute early. A mute's ID may be typed in any letter case.
var endMuteAction = operatorAction{
	title: "End a mute", targetFields: []string{"id"}, button: "End it now", plan: planEndMute,
	writeRoute: muteRoute, leaderPath: "/act/end-mute",
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		m, err := s.deps.Actions.EndMute(r.Context(), strings.ToLower(f["id"]), by)
		if err != nil {
			return writeResult{auditText: "end mute " + human.Clip(v1.OneLine(f["id"]), 40)}, err
		}
		return writeResult{
			body:      m,
			auditText: fmt.Sprintf("mute %s ended at %s: %s", m.ID, human.UTC(m.Until), m.MuteSelection),
			outcome:   page.Outcome{Text: page.MuteEnded(m), Warning: m.Warning, Next: "Check the delivery on the Alerts page."},
		}, nil
	},
}

// findOperatorsMute returns the mute with this ID, if this node may change it.
func findOperatorsMute(status v1.Status, id string) (v1.Mute, error) {
	mute, found := lists.Find(status.Mutes, func(m v1.Mute) bool { return strings.EqualFold(m.ID, id) })
	switch {
	case status.Role == "Witness":
		return v1.Mute{}, ErrWitnessMute
	case !found:
		return v1.Mute{}, fmt.Errorf("%w: %q; it may have ended already", ErrMuteNotFound, human.Clip(id, 40))
	case mute.Schedule != "":
		return v1.Mute{}, fmt.Errorf("%w: %s is in MuteWindows (%s)", ErrMuteWindow, mute.ID, mute.Schedule)
	}
	return mute, nil
}

// describeMute returns the sentences with which a plan for an existing mute begins.
func describeMute(mute v1.Mute) []string {
	text := []string{fmt.Sprintf("Mute `%s` covers %s.", mute.ID, mute.MuteSelection)}
	if mute.Comment != "" {
		text = append(text, fmt.Sprintf("Its comment is %q.", mute.Comment))
	}
	return text
}

func planEndMute(_ *server, status v1.Status, f formValues) ([]string, error) {
	mute, err := findOperatorsMute(status, f["id"])
	if err != nil {
		return nil, err
	}

	text := describeMute(mute)
	if !mute.Active {
		return append(text, "It would begin at "+human.UTC(mute.From)+". It is cancelled, and no alert is sent because of that."), nil
	}

	text = append(text, "It ends now, instead of at "+human.UTC(mute.Until)+".")
	if mute.MutesAlerts() {
		text = append(text, describeReleasedAlerts(mute, status.Mutes), v1.RemindersNote)
		if mute.AtEnd == v1.AtEndMonitors {
			text = append(text, mute.AtEnd.Effect())
		} else if mute.HeldBack == nil || *mute.HeldBack > 0 {
			text = append(text, v1.CloseFirstAdvice)
		}
	}
	if mute.MutesAlerts() && status.Verdict.Level == v1.Stopped {
		text = append(text,
			"Delivery is stopped at present, so more alerts may be waiting, and they are sent only when it resumes.")
	}
	if mute.Alarms {
		text = append(text, "If SCOM cannot be read, a destination is down, or there is no leader, its alarm may be sent at once.")
	}
	return text, nil
}

// describeReleasedAlerts returns a sentence on how many alerts are sent when an active mute ends,
// either for the first time or as a postponed reminder. The count may include alerts that a shorter
// mute covers too.
func describeReleasedAlerts(m v1.Mute, mutes []v1.Mute) string {
	unless := ""
	mayOverlap := func(other v1.Mute) bool { return other.ID != m.ID && other.Active && other.MutesAlerts() }
	if slices.ContainsFunc(mutes, mayOverlap) {
		unless = ", except any that another mute covers"
	}
	switch {
	case m.HeldBack == nil:
		return "The open alerts that it holds back are then sent" + unless + ". The leader has not told how many they are."
	case *m.HeldBack == 0:
		return "No open alert waits for this mute to end, so none is then sent."
	}
	return human.Count(*m.HeldBack, "open alert is",
		"open alerts are") + " then sent" + unless + ". That may page somebody."
}

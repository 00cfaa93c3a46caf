package api

import (
	"fmt"
	"net/http"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/typedtime"
)

// extendMuteAction moves a mute's end to a later time. The API takes that time in the field until,
// so that a request may be repeated. The form takes a length to add, in the field for.
var extendMuteAction = operatorAction{
	title:        "Extend a mute",
	targetFields: []string{"id"},
	button:       "Extend it",
	plan:         planExtendMute,
	writeRoute:   writeRoute{needs: rightMuteServers}, // a repeat would add the form's length again
	leaderPath:   "/act/extend-mute",
	choices: func(_ page.Frame, f formValues) []page.Choice {
		return []page.Choice{muteLengthChoice("For how much longer", f)}
	},
	do: (*server).extendMute,
}

func planExtendMute(_ *server, status v1.Status, f formValues) ([]string, error) {
	mute, err := findOperatorsMute(status, f["id"])
	if err != nil {
		return nil, err
	}
	text := append(describeMute(mute), "Its present end is "+human.UTC(mute.Until)+".")
	if mute.Active && mute.MutesAlerts() {
		text = append(text, "The alerts that it holds back then wait for the new end.")
	}
	return text, nil
}

func (s *server) extendMute(r *http.Request, by string, f formValues) (writeResult, error) {
	failed := writeResult{auditText: "extend mute " + human.Clip(v1.OneLine(f["id"]), 40)}
	mute, err := findOperatorsMute(s.deps.Status(), f["id"])
	if err != nil {
		return failed, err
	}
	if err := checkMuteScope(r.Context(), v1.MuteOrder{MuteSelection: mute.MuteSelection}); err != nil {
		return failed, err
	}
	until, err := extendedEnd(mute, f)
	if err != nil {
		return failed, err
	}
	mute, err = s.deps.Actions.ExtendMute(r.Context(), mute.ID, until, by)
	if err != nil {
		return failed, err
	}

	return writeResult{
		body:      mute,
		auditText: fmt.Sprintf("mute %s extended until %s: %s", mute.ID, human.UTC(mute.Until), mute.MuteSelection),
		outcome: page.Outcome{
			Text:    fmt.Sprintf("Mute `%s` now lasts until %s.", mute.ID, human.UTC(mute.Until)),
			Warning: mute.Warning,
			Next:    muteEndsItself,
		},
	}, nil
}

func extendedEnd(mute v1.Mute, f formValues) (time.Time, error) {
	if f["for"] != "" {
		length, err := chosenMuteLength(f)
		return mute.Until.Add(length), err
	}
	until, err := typedtime.Zoned(f["until"])
	if err != nil {
		return until, fmt.Errorf("%w: until must be a time such as 2026-01-02T07:00:00Z, not %q",
			errBadRequest, human.Clip(f["until"], 40))
	}
	return until, nil
}

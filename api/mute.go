package api

import (
	"fmt"
	"net/http"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Errors of Actions.Mute, EndMute, ExtendMute and PreviewMute.
var (
	// ErrInvalidMute means that the mute cannot be created. The wrapping error gives the reason.
	ErrInvalidMute = newStatusError(http.StatusUnprocessableEntity, "nothing was muted",
		"correct this, and mute again; scomconnector mute --help says what a mute can select")
	// ErrNotExtended means that the mute cannot have the new end. The wrapping error gives the reason.
	ErrNotExtended = newStatusError(http.StatusUnprocessableEntity, "the mute was not extended",
		"a mute that has not ended can get a later end, at most 30 days from now or from its start")
	// ErrMuteNotFound means that no mute has the ID, which the wrapping error names.
	ErrMuteNotFound = newStatusError(http.StatusNotFound, "there is no such mute",
		"scomconnector mute list and /api/v1/mutes list the mutes")
	// ErrMuteWindow means that the mute is a weekly window. The wrapping error names its place in
	// the settings.
	ErrMuteWindow = newStatusError(http.StatusConflict, "a weekly window is part of the settings",
		"delete or change its entry on the Settings page, or with scomconnector config edit")
	// ErrWitnessMute is returned on a witness, a node that only votes. It may not change the
	// settings, and a mute can silence as many alerts as the settings can.
	ErrWitnessMute = newStatusError(http.StatusForbidden, "a witness cannot change mutes",
		"use the Primary or the Secondary; nothing was changed")
)

// The handlers of these routes must call checkMuteScope before they mute anything.
var (
	muteRoute     = writeRoute{needs: rightMuteServers, isRepeatable: true}
	slowMuteRoute = writeRoute{needs: rightMuteServers, isRepeatable: true, timeout: remoteTimeout}
)

func (s *server) mutes(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, v1.MuteList{Mutes: s.deps.Status().Mutes})
}

func (s *server) addMute(r *http.Request, by string, o v1.MuteOrder) (writeResult, error) {
	failed := writeResult{auditText: "mute " + requestedSelection(o)}
	if err := checkMuteScope(r.Context(), o); err != nil {
		return failed, err
	}
	mute, err := s.deps.Actions.Mute(r.Context(), o, by)
	if err != nil {
		return failed, err
	}
	auditText := fmt.Sprintf("mute %s set: %s, from %s until %s",
		mute.ID, mute.MuteSelection, human.UTC(mute.From), human.UTC(mute.Until))
	if mute.AtEnd == v1.AtEndMonitors {
		auditText += "; at its end: monitors"
	}
	if mute.Comment != "" {
		auditText += "; comment: " + v1.OneLine(mute.Comment)
	}
	period := fmt.Sprintf("Mute `%s` is active until %s.", mute.ID, human.UTC(mute.Until))
	if !mute.Active {
		period = fmt.Sprintf("Mute `%s` is planned from %s until %s.", mute.ID, human.UTC(mute.From), human.UTC(mute.Until))
	}
	outcome := page.Outcome{Text: human.Join(" ", period, page.MuteEnding(mute)), Warning: mute.Warning, Next: muteEndsItself}
	return writeResult{body: mute, auditText: auditText, outcome: outcome}, nil
}

func (s *server) previewMute(r *http.Request, _ string, o v1.MuteOrder) (writeResult, error) {
	auditText := "preview of a mute of " + requestedSelection(o) + "; nothing was changed"
	if err := checkMuteScope(r.Context(), o); err != nil {
		return writeResult{auditText: auditText}, err
	}
	preview, err := s.deps.Actions.PreviewMute(r.Context(), o)
	return writeResult{body: preview, auditText: auditText}, err
}

// listComputers needs a token that may mute, because it can cause a query of SCOM.
func (s *server) listComputers(r *http.Request, _ string) (writeResult, error) {
	return writeResult{
		body:      v1.ComputerList{Computers: append([]string{}, s.deps.Actions.Computers(r.Context())...)},
		auditText: "list of SCOM's computers for a mute; nothing was changed",
	}, nil
}

// requestedSelection describes the selection of an unvalidated request for the audit log.
func requestedSelection(o v1.MuteOrder) string {
	if o.Group != "" {
		return fmt.Sprintf("the group %q", human.Clip(o.Group, 200))
	}
	if o.MuteSelection == (v1.MuteSelection{}) {
		return "nothing"
	}
	return human.Clip(o.String(), 200)
}

package api

import (
	"net/http"
)

// Errors of Actions.Mute, EndMute and PreviewMute.
var (
	// ErrMute: the order cannot be carried out; the wrapping says why.
	ErrMute = newRefusal(http.StatusUnprocessableEntity, "nothing was muted", "fix the problem named above")
	// ErrNoMute: the wrapping names the ID.
	ErrNoMute = newRefusal(http.StatusNotFound, "there is no such mute", "scomconnector mute list and /api/v1/mutes list the mutes")
	// ErrMuteWindow: the wrapping says where the window is in the settings.
	ErrMuteWindow = newRefusal(http.StatusConflict, "a weekly window is part of the settings",
		"delete or change its entry on the Settings page, or with scomconnector config edit")
	// ErrWitnessMute: a mute can silence as much as the settings, which a witness cannot change either.
	ErrWitnessMute = newRefusal(http.StatusForbidden, "a witness cannot change mutes", "use the Primary or the Secondary; nothing was changed")
)

package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
)

// newMuteAction mutes a selection that the operator types in, such as a server that has no alert
// yet.
var newMuteAction = operatorAction{
	title:     "New mute",
	button:    "Mute",
	timeout:   remoteTimeout, // addTypedMute also queries SCOM for the matching alerts
	plan:      planMute,
	muteToken: allowsMuteToken,
	choices:   newMuteChoices,
	do:        (*server).addTypedMute,
}

func newMuteChoices(status v1.Status, f formValues) []page.Choice {
	selection := []page.Choice{
		{
			Name:  "host",
			Label: "Hosts",
			Hint: "Such as `web01` or `web*`, one on each line. You can paste up to 1,000, also as a table from Excel. " +
				"Leave it empty for every host.",
			Selected:  f["host"],
			Multiline: true,
		},
		{
			Name:      "alert",
			Label:     "Alert (optional)",
			Hint:      "The alert's whole name. Leave it empty for every alert.",
			Selected:  f["alert"],
			MaxLength: maxMuteAlert,
			Verbatim:  true,
		},
		{
			Name:      "object",
			Label:     "Object (optional)",
			Hint:      "As it follows the host in an alert's title, such as `C:` or `Orders (SALES)`.",
			Selected:  f["object"],
			MaxLength: maxMuteObject,
			Verbatim:  true,
		},
	}
	return append(selection, muteChoices(status, f)...)
}

// addTypedMute adds the mute, and then shows which alerts it matches, so that a typing error is
// noticed. They cannot be shown earlier, because that query needs a token, which arrives
// only with the submitted form.
func (s *server) addTypedMute(r *http.Request, by string, f formValues) (writeResult, error) {
	selection := v1.MuteSelection{
		Alert:  strings.TrimSpace(f["alert"]),
		Object: strings.TrimSpace(f["object"]),
	}
	pasted, err := s.pastedHosts(r.Context(), f["host"])
	if errors.Is(err, hostname.ErrSeveralColumns) {
		err = fmt.Errorf("%w: paste only one of them", err)
	}
	if err != nil {
		return writeResult{}, fmt.Errorf("%w: the list of hosts %w", ErrInvalidMute, err)
	}
	selection.SetHosts(pasted.Hosts)

	added, err := s.addMuteFromForm(r, by, selection, f)
	if err != nil {
		return added, err
	}

	if pasted.Heading != "" {
		added.outcome.Text += fmt.Sprintf(" Its hosts are those below the heading %q.", human.Clip(pasted.Heading, 60))
	}
	if pasted.Warning != "" {
		added.outcome.Warning = human.Join(" ", "The list "+pasted.Warning+".", added.outcome.Warning)
	}
	mute := added.body.(v1.Mute)
	added.outcome.Mute = &page.MuteForm{What: mute.String(), Comment: mute.Comment}
	s.addMutePreview(r.Context(), added.outcome.Mute, selection)
	return added, nil
}

func (s *server) pastedHosts(ctx context.Context, text string) (hostname.Selection, error) {
	if strings.TrimSpace(text) == "" {
		return hostname.Selection{}, nil
	}
	table, err := hostname.ReadTable(text)
	if err != nil {
		return hostname.Selection{}, err
	}
	return table.Hosts("", func() []string { return s.deps.Actions.Computers(ctx) })
}

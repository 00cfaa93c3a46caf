package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// muteAction mutes alerts like the one whose name, host and object are in the URL. The operator
// chooses a scope: how widely the mute selects, such as this alert on this host, or everything on
// this host (see muteScope).
var muteAction = operatorAction{
	title:        "Mute alerts",
	targetFields: []string{"host", "alert", "object", "sent"},
	button:       "Mute",
	plan:         planMute,
	muteToken:    allowsMuteToken,
	details:      (*server).muteDetails,
	detailFields: []string{"scope", previewField},
	choices:      muteChoices,
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		scope, err := chosenScope(f)
		if err != nil {
			return writeResult{}, err
		}
		return s.addMuteFromForm(r, by, scope.selection, f)
	},
}

// Maximum lengths of a mute's fields, in bytes. They repeat the limits of package settings, which
// the leader checks again.
const (
	maxMuteAlert   = 768
	maxMuteObject  = 1024
	maxMuteComment = 256
)

// muteEndsItself is the next step after a mute was set or extended.
const muteEndsItself = "Nothing: it ends by itself. To end it earlier, use the Mutes page."

// muteLength is one of the durations that the form offers.
type muteLength struct {
	label  string
	length time.Duration
}

const defaultMuteLength = "2 hours"

var muteLengths = []muteLength{
	{"30 minutes", 30 * time.Minute},
	{"1 hour", time.Hour},
	{defaultMuteLength, 2 * time.Hour},
	{"4 hours", 4 * time.Hour},
	{"8 hours", 8 * time.Hour},
	{"12 hours", 12 * time.Hour},
	{"1 day", 24 * time.Hour},
	{"3 days", 3 * 24 * time.Hour},
	{"7 days", 7 * 24 * time.Hour},
	{"14 days", 14 * 24 * time.Hour},
	{"30 days", 30 * 24 * time.Hour},
}

var muteEndings = []page.Radio{
	{
		Value: string(v1.AtEndAll),
		Label: "Send every open alert that was held back",
		Hint: "A new alert of a failed backup pages then. So does a one-off error that is long over, " +
			"because a rule's alert never closes by itself.",
	},
	{
		Value: string(v1.AtEndMonitors),
		Label: "Page for unhealthy monitors, but not for rules that failed meanwhile",
		Hint: "For patching and reboots. A backup that failed during the mute pages only if it fails again, " +
			"as does any rule. Destinations that do not page still get every open alert that was held back.",
	},
}

// planMute returns the effects that any mute has while it lasts; muteEndings describes the effects
// of its end. The leader judges the selection, in Actions.PreviewMute.
func planMute(_ *server, status v1.Status, _ formValues) ([]string, error) {
	if status.Role == "Witness" {
		return nil, ErrWitnessMute
	}
	return v1.MutedAlertEffects(), nil
}

// muteDetails lists the scopes, that is, the narrower and wider selections that the form offers.
// For an operator, it also lists the alerts that the chosen scope matches.
func (s *server) muteDetails(r *http.Request, f formValues) (*page.MuteForm, error) {
	chosen, err := chosenScope(f)
	if err != nil {
		return nil, err
	}

	target := newMuteTarget(f)
	form := &page.MuteForm{Sent: f["sent"] == "true", Notes: target.notes}
	for _, scope := range target.scopes() {
		form.Scopes = append(form.Scopes, page.MuteScope{
			Name:    scope.name,
			Label:   scope.label,
			What:    scope.selection.String(),
			Reach:   scope.coverage,
			Current: scope.name == chosen.name,
		})
	}

	if s.mayPreviewMute(r) {
		form.CanPreview = true
		s.addMutePreview(r.Context(), form, chosen.selection)
	}
	return form, nil
}

// mayPreviewMute reports whether the request may have all open alerts read from SCOM, to show which
// of them a mute matches. If the connector uses SCOM's SDK, such a read delays the polls. So
// neither a client with only read access nor another site's page in an operator's browser may cause
// it.
func (s *server) mayPreviewMute(r *http.Request) bool {
	isOwnPage := r.Method == http.MethodGet && !isCrossOrigin(r)
	return isOwnPage && (s.isOperator(r) || s.hasMuteToken(r))
}

// addMutePreview adds the alerts that match selection to the form. It reads all open alerts from
// SCOM, so it must be called only for a client that may mute. A failure is only noted in the form,
// because another selection may still work.
func (s *server) addMutePreview(ctx context.Context, form *page.MuteForm, selection v1.MuteSelection) {
	// The duration does not affect which alerts match.
	order := v1.MuteOrder{MuteSelection: selection, Seconds: int64(time.Hour / time.Second)}
	preview, err := s.deps.Actions.PreviewMute(ctx, order)
	if err != nil {
		reason := strings.TrimPrefix(err.Error(), ErrInvalidMute.Error()+": ")
		form.PreviewFailure = human.Sentence("The matching alerts are not shown: " + page.ClipError(reason))
		return
	}
	form.Preview = &preview
}

// muteLengthChoice returns the field that chosenMuteLength reads.
func muteLengthChoice(label string, f formValues) page.Choice {
	length := page.Choice{Name: "for", Label: label, Selected: defaultMuteLength}
	length.Options = lists.Map(muteLengths, func(l muteLength) string { return l.label })
	if slices.Contains(length.Options, f["for"]) {
		length.Selected = f["for"]
	}
	return length
}

func chosenMuteLength(f formValues) (time.Duration, error) {
	chosen, found := lists.Find(muteLengths, func(l muteLength) bool { return l.label == f["for"] })
	if !found {
		return 0, fmt.Errorf("%w: %q is not one of the form's durations", errBadRequest, human.Clip(f["for"], 40))
	}
	return chosen.length, nil
}

// muteChoices are the fields that every form for a new mute has.
func muteChoices(_ v1.Status, f formValues) []page.Choice {
	ending := page.Choice{Name: "end", Label: "When the mute ends", Radios: muteEndings, Selected: string(v1.AtEndAll)}
	if f["end"] == string(v1.AtEndMonitors) {
		ending.Selected = f["end"]
	}

	return []page.Choice{
		muteLengthChoice("For how long", f),
		ending,
		{Name: "author", Label: "Your name", Selected: f["author"], MaxLength: maxOperatorName, Required: true},
		{Name: "comment", Label: "Comment (optional)", Selected: f["comment"], MaxLength: maxMuteComment},
	}
}

// addMuteFromForm mutes the selection with the values entered for muteChoices. The result's body is
// the new v1.Mute.
func (s *server) addMuteFromForm(r *http.Request, by string, selection v1.MuteSelection, f formValues) (writeResult, error) {
	order, err := newMuteOrder(selection, f)
	if err != nil {
		return writeResult{}, err
	}

	// The typed name is not verified, so the recorded author includes by, which says how the caller
	// was authorised.
	author := operatorLabel(strings.TrimSpace(f["author"]), by)
	if f["author"] != "" && author == by {
		err := fmt.Errorf("%w: the author's name is blank", ErrInvalidMute)
		return writeResult{}, &HintedError{Err: err, Hint: "enter your name"}
	}

	added, err := s.addMute(r, author, order)
	if author != by {
		added.auditText += "; author: " + v1.OneLine(author)
	}
	if err != nil {
		return added, err
	}

	mute := added.body.(v1.Mute)
	period := fmt.Sprintf("Mute `%s` is active until %s.", mute.ID, human.UTC(mute.Until))
	added.outcome = page.Outcome{
		Text:    human.Join(" ", period, page.MuteEnding(mute), v1.RepeatsNote),
		Warning: mute.Warning,
		Next:    muteEndsItself,
	}
	return added, nil
}

func newMuteOrder(selection v1.MuteSelection, f formValues) (v1.MuteOrder, error) {
	length, err := chosenMuteLength(f)
	if err != nil {
		return v1.MuteOrder{}, err
	}
	atEnd := v1.AtEnd(cmp.Or(f["end"], string(v1.AtEndAll)))
	if atEnd != v1.AtEndAll && atEnd != v1.AtEndMonitors {
		return v1.MuteOrder{}, fmt.Errorf("%w: %q is not a choice for the mute's end",
			errBadRequest, human.Clip(f["end"], 40))
	}

	return v1.MuteOrder{
		MuteSelection: selection,
		Comment:       f["comment"],
		Seconds:       int64(length / time.Second),
		AtEnd:         atEnd,
	}, nil
}

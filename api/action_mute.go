package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// muteAction is the full mute form. Its URL may fill in the fields host, group, alert and object.
var muteAction = operatorAction{
	title:      "New mute",
	button:     "Mute",
	writeRoute: slowMuteRoute, // the result shows the matching alerts
	leaderPath: "/act/mute",
	plan:       planMute,
	choices:    muteChoices,
	preview:    &previewMuteAction,
	do:         (*server).addTypedMute,
}

var previewMuteAction = operatorAction{
	writeRoute: slowMuteRoute,
	leaderPath: "/act/preview-mute",
	do: func(s *server, r *http.Request, _ string, f formValues) (writeResult, error) {
		result := writeResult{auditText: "preview of a mute; nothing was changed"}
		if f["host"]+f["group"]+f["alert"]+f["object"]+f[previewField] == "" {
			return result, nil
		}
		order, notes, err := s.typedMuteOrder(r.Context(), f)
		if err == nil {
			err = checkMuteScope(r.Context(), order)
		}
		if err != nil {
			return result, err
		}
		preview, err := s.deps.Actions.PreviewMute(r.Context(), order)
		result.outcome.Mute = &page.MuteForm{What: preview.Mute.String(), Notes: notes, Preview: &preview}
		return result, err
	},
}

// Maximum lengths of a mute's fields, in bytes. They repeat the limits of package settings, which
// the leader checks again.
const (
	maxMuteAlert   = 768
	maxMuteObject  = 1024
	maxMuteComment = 256
	maxMuteGroup   = 256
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
	{Value: string(v1.AtEndAll), Label: "Send all that is still open", Hint: "Also a rule's one-off error that is long over."},
	{
		Value: string(v1.AtEndMonitors),
		Label: "Page only for unhealthy monitors",
		Hint:  "For patching. A backup that failed meanwhile pages only if it fails again.",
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

// startLayout is the format of a browser's field for a date and a time.
const startLayout = "2006-01-02T15:04"

func muteChoices(view page.Frame, f formValues) []page.Choice {
	choices := []page.Choice{
		{
			Name:      "host",
			Label:     "Hosts",
			Hint:      "Such as `web01` or `web*`, one on each line, or a table from Excel. No hosts and no group mean all.",
			Selected:  f["host"],
			Multiline: true,
		},
		{
			Name:      "group",
			Label:     "And the computers of this SCOM group",
			Selected:  f["group"],
			MaxLength: maxMuteGroup,
			Verbatim:  true,
		},
		{Name: "alert", Label: "Only this alert (its whole name)", Selected: f["alert"], MaxLength: maxMuteAlert, Verbatim: true},
		{Name: "object", Label: "Only this object, such as C:", Selected: f["object"], MaxLength: maxMuteObject, Verbatim: true},
		{Name: "from", Label: "From (empty means now)", Selected: f["from"], IsTime: true},
		// The leader reads the start, and must use the zone in which this page shows it.
		{Name: "zone", Options: []string{zoneField(view)}},
		muteLengthChoice("For how long", f),
		{Name: "end", Label: "At its end", Radios: muteEndings, Selected: cmp.Or(f["end"], string(v1.AtEndAll))},
		{Name: "comment", Label: "Comment", Selected: f["comment"], MaxLength: maxMuteComment},
	}
	if view.IsPerson {
		return choices
	}
	return append(choices, page.Choice{Name: "author", Label: "Your name", Selected: f["author"], MaxLength: maxOperatorName, Required: true})
}

// typedMuteOrder reads the form. The notes say how a pasted table was understood.
func (s *server) typedMuteOrder(ctx context.Context, f formValues) (order v1.MuteOrder, notes []string, err error) {
	order = v1.MuteOrder{
		MuteSelection: v1.MuteSelection{Alert: strings.TrimSpace(f["alert"]), Object: strings.TrimSpace(f["object"])},
		Group:         strings.TrimSpace(f["group"]),
		Comment:       f["comment"],
		AtEnd:         v1.AtEnd(cmp.Or(f["end"], string(v1.AtEndAll))),
	}
	length, err := chosenMuteLength(formValues{"for": cmp.Or(f["for"], defaultMuteLength)})
	if err != nil {
		return order, nil, err
	}
	order.Seconds = int64(length / time.Second)
	if f["from"] != "" {
		if order.From, err = time.ParseInLocation(startLayout, f["from"], s.parseZone(f["zone"])); err != nil {
			return order, nil, fmt.Errorf("%w: the start must be like 2026-01-31T22:00, not %q", ErrInvalidMute, human.Clip(f["from"], 40))
		}
	}

	pasted, err := s.pastedHosts(ctx, f["host"])
	if errors.Is(err, hostname.ErrSeveralColumns) {
		err = fmt.Errorf("%w: paste only one of them", err)
	}
	if err != nil {
		return order, nil, fmt.Errorf("%w: the list of hosts %w", ErrInvalidMute, err)
	}
	order.SetHosts(pasted.Hosts)
	if pasted.Heading != "" {
		notes = append(notes, fmt.Sprintf("Its hosts are those below the heading %q.", human.Clip(pasted.Heading, 60)))
	}
	if pasted.Warning != "" {
		notes = append(notes, "The list "+pasted.Warning+".")
	}
	return order, notes, nil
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

// addTypedMute adds the form's mute, and then shows which alerts it matches, so that a typing error is
// noticed even without a preview.
func (s *server) addTypedMute(r *http.Request, by string, f formValues) (writeResult, error) {
	order, notes, err := s.typedMuteOrder(r.Context(), f)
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
	form := &page.MuteForm{What: mute.String(), Notes: notes}
	if preview, err := s.deps.Actions.PreviewMute(r.Context(), order); err != nil {
		form.PreviewFailure = previewFailure(err)
	} else {
		form.Preview = &preview
	}
	added.outcome.Mute = form
	return added, nil
}

func previewFailure(err error) string {
	reason := strings.TrimPrefix(err.Error(), ErrInvalidMute.Error()+": ")
	return human.Sentence("There is no preview: " + page.ClipError(reason))
}

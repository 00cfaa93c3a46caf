package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// muteAct mutes alerts like the one whose host and name are in the address.
var muteAct = act{
	title: "Mute alerts", names: []string{"host", "alert", "scope", "sent"}, button: "Mute", outlook: muting, details: muteMatches,
	choices: func(_ v1.Status, f fields) []page.Choice {
		length := page.Choice{Name: "for", Label: "For how long", Selected: usualMuteLength}
		for _, l := range muteLengths {
			length.Options = append(length.Options, l.label)
		}
		if slices.Contains(length.Options, f["for"]) {
			length.Selected = f["for"]
		}
		return []page.Choice{length, {Name: "comment", Label: "Comment (optional)", Selected: f["comment"], MaxLength: maxMuteComment}}
	},
	write: func(s *server, r *http.Request, by string, f fields) (done, page.Outcome, error) {
		o, err := muteOrderOf(f, f["for"])
		if err != nil {
			return done{}, page.Outcome{}, err
		}
		d, err := s.addMute(r, by, o)
		if err != nil {
			return d, page.Outcome{}, err
		}
		m := d.body.(v1.Mute)
		return d, page.Outcome{
			Text: fmt.Sprintf("Mute `%s` is active until %s.", m.ID, page.InText(m.Until)),
			Next: "Nothing: it ends by itself. To end it earlier, use the Mutes page.",
		}, nil
	},
}

// The limits of package settings, in bytes. The leader checks them again.
const (
	maxMuteHost    = 256
	maxMuteAlert   = 768
	maxMuteComment = 256
)

type muteLength struct {
	label  string
	length time.Duration
}

const usualMuteLength = "2 hours"

var muteLengths = []muteLength{
	{"30 minutes", 30 * time.Minute}, {"1 hour", time.Hour}, {usualMuteLength, 2 * time.Hour}, {"4 hours", 4 * time.Hour},
	{"8 hours", 8 * time.Hour}, {"12 hours", 12 * time.Hour}, {"1 day", 24 * time.Hour}, {"3 days", 3 * 24 * time.Hour},
	{"7 days", 7 * 24 * time.Hour}, {"14 days", 14 * 24 * time.Hour}, {"30 days", 30 * 24 * time.Hour},
}

// muteScope is a way to select alerts like one.
type muteScope struct {
	name, label string
	selection   v1.MuteSelection
}

// oneHost matches the name of a single host. An alert without a server has an object's name in its place, which may have blanks, or
// characters that a mute would take for a wildcard.
var oneHost = regexp.MustCompile(`^[\p{L}\p{N}][\p{L}\p{N}._:$-]*$`)

// muteScopes are those that are possible for the alert, the narrowest first. notes say why others are not.
func muteScopes(f fields) (scopes []muteScope, notes []string) {
	host, name := strings.TrimSpace(f["host"]), strings.TrimSpace(f["alert"])
	hasHost := oneHost.MatchString(host) && len(host) <= maxMuteHost && host != "unknown"
	printable := name == v1.OneLine(name) && !strings.ContainsRune(name, utf8.RuneError)
	hasName := name != "" && len(name) <= maxMuteAlert && printable
	if hasHost && hasName {
		scopes = append(scopes, muteScope{name: "both", label: "This alert on this host", selection: v1.MuteSelection{Host: host, Alert: name}})
	}
	if hasHost {
		scopes = append(scopes, muteScope{name: "host", label: "Everything on this host", selection: v1.MuteSelection{Host: host}})
	} else {
		notes = append(notes, "This alert has no host name, so it can be muted only by its name.")
	}
	if hasName {
		scopes = append(scopes, muteScope{name: "name", label: "This alert on every host", selection: v1.MuteSelection{Alert: name}})
	} else {
		notes = append(notes, "This alert's name is missing, is too long or has control characters, so it can be muted only by its host.")
	}
	return scopes, notes
}

// chosenScope is the narrowest, unless the address names another.
func chosenScope(f fields) (muteScope, error) {
	scopes, _ := muteScopes(f)
	if len(scopes) == 0 {
		err := fmt.Errorf("%w: the alert has neither a host nor a name that a mute can select", ErrMute)
		return muteScope{}, &Unfit{Err: err, Hint: "exclude such alerts with a Filter, or use SCOM's maintenance mode"}
	}
	i := slices.IndexFunc(scopes, func(s muteScope) bool { return s.name == f["scope"] || f["scope"] == "" })
	if i < 0 {
		return muteScope{}, fmt.Errorf("%w: %q is not a choice for this alert", errRequest, human.Clip(f["scope"], 40))
	}
	return scopes[i], nil
}

func muteOrderOf(f fields, length string) (v1.MuteOrder, error) {
	scope, err := chosenScope(f)
	if err != nil {
		return v1.MuteOrder{}, err
	}
	i := slices.IndexFunc(muteLengths, func(l muteLength) bool { return l.label == length })
	if i < 0 {
		return v1.MuteOrder{}, fmt.Errorf("%w: %q is not one of the form's durations", errRequest, human.Clip(length, 40))
	}
	return v1.MuteOrder{MuteSelection: scope.selection, Comment: f["comment"], Seconds: int64(muteLengths[i].length / time.Second)}, nil
}

// mayChangeMutes spares the reader a form that would be refused, and the wait for a leader.
func mayChangeMutes(now v1.Status) error {
	switch {
	case now.Role == "Witness":
		return ErrWitnessMute
	case now.Leader == "":
		return ErrNoLeader
	}
	return nil
}

// muting says what any mute does.
func muting(_ *server, now v1.Status, _ fields) ([]string, error) {
	return []string{
		"No destination gets a new alert that matches. If it is still open when the mute ends, it is sent then.",
		"Alerts that were already sent get no reminders, but are still updated and closed.",
	}, mayChangeMutes(now)
}

// muteMatches has the choices, and the alerts that the chosen one matches.
func muteMatches(s *server, ctx context.Context, _ v1.Status, f fields) (*page.MuteForm, error) {
	o, err := muteOrderOf(f, usualMuteLength)
	if err != nil {
		return nil, err
	}
	scopes, notes := muteScopes(f)
	form := &page.MuteForm{Sent: f["sent"] == "true", Notes: notes}
	for _, scope := range scopes {
		address := url.Values{"host": {f["host"]}, "alert": {f["alert"]}, "sent": {f["sent"]}, "scope": {scope.name}}
		form.Scopes = append(form.Scopes, page.MuteScope{
			URL: "/act/mute?" + address.Encode(), Label: scope.label, What: scope.selection.String(), Current: scope.selection == o.MuteSelection,
		})
	}
	if !s.previews.allow(time.Now()) {
		form.Notes = append(form.Notes, "The matching alerts are not shown, because this page was opened too often within a minute. The mute works all the same.")
		return form, nil
	}
	o.Comment = "" // one that was refused must not keep the form away
	p, err := s.deps.Actions.PreviewMute(ctx, o)
	if err != nil {
		return nil, err
	}
	form.Notes = append(form.Notes, p.Warnings()...)
	form.Matches = p.Matches()
	form.Alerts = p.Alerts
	form.More = p.Open + p.Closed - len(p.Alerts)
	return form, nil
}

// previewsPerMinute limits what readers can cost SCOM: each preview reads all open alerts, and the page needs no operator token.
const previewsPerMinute = 12

// previewLimit counts the previews of the last minute. The zero value is ready.
type previewLimit struct {
	mu    sync.Mutex // guards times
	times []time.Time
}

func (l *previewLimit) allow(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times = slices.DeleteFunc(l.times, func(t time.Time) bool { return now.Sub(t) >= time.Minute })
	if len(l.times) >= previewsPerMinute {
		return false
	}
	l.times = append(l.times, now)
	return true
}

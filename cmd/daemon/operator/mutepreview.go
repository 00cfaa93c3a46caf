package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/normalise"
)

// Limits of a preview.
const (
	// previewReadTimeout is short, because mutes are often needed while SCOM is being patched.
	previewReadTimeout = 8 * time.Second
	// previewTimeout allows for an election, after which the next leader reads again.
	previewTimeout   = 20 * time.Second
	previewLookback  = 24 * time.Hour
	maxPreviewListed = 10
	// maxPreviewCounted limits the IDs that are kept to detect alerts that SCOM returns twice.
	maxPreviewCounted = 100_000
)

// PreviewMute implements api.Actions.
func (a *Actions) PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
	if err := checkMuteTexts(o); err != nil { // check here, because JSON would replace invalid UTF-8
		return v1.MutePreview{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, previewTimeout)
	defer cancel()
	resp, err := a.callLeaderForMute(ctx, previewMuteCall, muteRequest{ID: newID(), Request: o})
	if err != nil {
		return v1.MutePreview{}, err
	}
	return *resp.Preview, nil
}

// servePreviewMute starts or polls a preview.
func (a *Actions) servePreviewMute(ctx context.Context, req muteRequest) (muteResponse, error) {
	if a.calledByWitness(ctx) {
		return muteRejectionResponse(api.ErrWitnessMute), nil
	}
	if !a.View().Leading {
		return muteResponse{}, nil
	}
	resp, _ := a.previews.startOrPoll(req.ID, previewReadTimeout, func() (func(context.Context) muteResponse, muteResponse) {
		now := muteClock()
		m, err := a.plannedMute(req.Request, now)
		if err == nil {
			err = checkMuteCapacity(a.State.Mutes(), now)
		}
		if err != nil {
			return nil, muteRejectionResponse(err)
		}
		return func(ctx context.Context) muteResponse { return a.runPreview(ctx, apiMute(m, now), now) }, muteResponse{}
	})
	return resp, nil
}

func (a *Actions) runPreview(ctx context.Context, m v1.Mute, now time.Time) muteResponse {
	matches, err := newMuteMatches(m)
	if err != nil {
		return muteRejectionResponse(invalidMuteError("%w", err))
	}
	if !m.MutesAlerts() {
		return muteResponse{Preview: &matches.preview}
	}

	switch err := a.readRecent(ctx, now, matches.add); {
	case err == nil:
	case ctx.Err() != nil:
		matches.preview.Unread = "SCOM has not sent its alerts within " + human.Duration(previewReadTimeout)
	default:
		matches.preview.Unread = human.Clip(err.Error(), 400)
	}

	preview := &matches.preview
	if preview.Open+preview.Closed == 0 && preview.Unread == "" {
		preview.HostListed = a.isHostListed(ctx, m.Host)
		if matches.objects != nil {
			preview.Objects = matches.objects.names()
		}
	}
	return muteResponse{Preview: preview}
}

// isHostListed reports whether the host is in SCOM's list of computers. It is false for an empty
// host, and if the list cannot be read.
func (a *Actions) isHostListed(ctx context.Context, host string) bool {
	computer, err := normalise.ParseMuteHost(host)
	return err == nil && a.delivery.HasComputer(ctx, computer.MatchesName)
}

// readRecent calls onRow for each open or recently changed alert. Only one preview reads at a time,
// to spare SCOM.
func (a *Actions) readRecent(ctx context.Context, now time.Time, onRow func(alert.Row) error) error {
	select {
	case a.previewLock <- struct{}{}:
		defer func() { <-a.previewLock }()
	case <-ctx.Done():
		return ctx.Err()
	}

	source, err := a.delivery.AlertSource()
	if err != nil {
		return err
	}
	result, err := source.Poll(ctx, alert.Query{
		From:          alert.MillisOf(now.Add(-previewLookback)),
		Open:          true,
		OpenOrChanged: true,
	}, onRow)
	switch {
	case errors.Is(err, errTooManyMatches):
		return errTooManyMatches
	case err != nil:
		return fmt.Errorf("SCOM cannot be read: %w", err)
	case result.Incomplete:
		return errors.New("SCOM's list of computers is still being read")
	}
	return nil
}

var errTooManyMatches = fmt.Errorf("the count stopped at %s", human.Number(maxPreviewCounted))

// muteMatches builds a preview from SCOM's rows.
type muteMatches struct {
	preview       v1.MutePreview
	rule          mute.Rule
	shortHostRule *mute.Rule         // rule without the host's domain; nil if it has none
	objects       *objectSuggestions // nil if the mute has no object
	seen          map[alert.ID]bool
}

func newMuteMatches(m v1.Mute) (*muteMatches, error) {
	s := settings.MuteSelection(m.MuteSelection)
	rule, err := mute.NewRule(s)
	if err != nil {
		return nil, err
	}
	matches := &muteMatches{
		preview: v1.MutePreview{Mute: m, Alerts: []v1.MuteMatch{}},
		rule:    rule,
		seen:    map[alert.ID]bool{},
	}
	if s.Object != "" {
		matches.objects, err = newObjectSuggestions(s)
		if err != nil {
			return nil, err
		}
	}

	name, _, hasDomain := strings.Cut(s.Host, ".")
	_, addrErr := netip.ParseAddr(strings.TrimSuffix(s.Host, "."))
	if !hasDomain || addrErr == nil || strings.Trim(name, "*") == "" {
		return matches, nil
	}
	s.Host = name
	short, err := mute.NewRule(s)
	matches.shortHostRule = &short
	return matches, err
}

func (m *muteMatches) add(row alert.Row) error {
	a := row.Alert
	if a == nil || m.seen[a.ID] {
		return nil
	}
	switch {
	case m.rule.Matches(a):
		m.count(a)
	case m.isMissingDomain(a):
		m.preview.Missed++
		m.preview.ShortHost = m.shortHostRule.Host
	default:
		if m.objects != nil {
			m.objects.add(a)
		}
		return nil
	}
	m.seen[a.ID] = true
	if len(m.seen) == maxPreviewCounted {
		return errTooManyMatches
	}
	return nil
}

// isMissingDomain reports whether the mute misses the alert only because the alert's host has no
// domain. A host with the same name in another domain does not count.
func (m *muteMatches) isMissingDomain(a *alert.Alert) bool {
	return m.shortHostRule != nil && m.shortHostRule.Matches(a) && !strings.Contains(normalise.HostOf(a), ".")
}

func (m *muteMatches) count(a *alert.Alert) {
	p := &m.preview
	match := v1.MuteMatch{
		Alert:    a.ID.String(),
		Severity: a.Severity.String(),
		Open:     a.ResolutionState != alert.StateClosed,
		Modified: a.LastModified,
	}
	if match.Open {
		p.Open++
	} else {
		p.Closed++
	}

	index, _ := slices.BinarySearchFunc(p.Alerts, match, openAndNewestFirst)
	if index == maxPreviewListed {
		return
	}
	// The row's memory is reused.
	clone := func(text string) string { return strings.Clone(human.Clip(text, alert.MaxTitleLength)) }
	match.Name = clone(a.Name)
	match.Host = clone(normalise.HostOf(a))
	match.Object = clone(normalise.ObjectOf(a))
	p.Alerts = slices.Insert(p.Alerts, index, match)
	p.Alerts = p.Alerts[:min(len(p.Alerts), maxPreviewListed)]
}

func openAndNewestFirst(a, b v1.MuteMatch) int {
	switch {
	case a.Open && !b.Open:
		return -1
	case b.Open && !a.Open:
		return 1
	}
	return cmp.Or(b.Modified.Compare(a.Modified), cmp.Compare(a.Alert, b.Alert))
}

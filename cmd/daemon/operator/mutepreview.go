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

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/source"
	"scomconnector/publisher/normalise"
)

// Limits of a preview.
const (
	// previewReadTimeout is short, because mutes are often needed while SCOM is being patched.
	previewReadTimeout = 8 * time.Second
	previewLookback    = 24 * time.Hour
	maxPreviewListed   = 10
	// maxPreviewCounted limits the IDs that are kept to detect alerts that SCOM returns twice.
	maxPreviewCounted = 100_000
)

// PreviewMute implements api.Actions.
func (a *Actions) PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
	if err := a.checkMayMute(ctx); err != nil {
		return v1.MutePreview{}, err
	}
	group, err := a.resolveGroup(ctx, &o)
	if err != nil {
		return v1.MutePreview{}, err
	}
	now := muteClock()
	m, err := a.plannedMute(o, now)
	if err == nil {
		err = checkMuteCapacity(a.State.Mutes(), m, now)
	}
	if err != nil {
		return v1.MutePreview{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, previewReadTimeout)
	defer cancel()
	preview := a.runPreview(ctx, apiMute(m, now), now)
	preview.Group = group
	return *preview, nil
}

// Computers implements api.Actions.
func (a *Actions) Computers(ctx context.Context) []string {
	if a.checkMayMute(ctx) != nil { // the mute that follows reports that
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, previewReadTimeout)
	defer cancel()
	return lists.Map(a.delivery.ComputerNames(ctx), func(name string) string {
		short, _, _ := strings.Cut(name, ".")
		return short
	})
}

func (a *Actions) runPreview(ctx context.Context, m v1.Mute, now time.Time) *v1.MutePreview {
	matches := newMuteMatches(m)
	if !m.MutesAlerts() {
		return &matches.preview
	}

	switch err := a.readRecent(ctx, m.Destination, now, matches.add); {
	case err == nil:
	case ctx.Err() != nil:
		matches.preview.Unread = "SCOM has not sent its alerts within " + human.Duration(previewReadTimeout)
	default:
		matches.preview.Unread = human.Clip(err.Error(), 400)
	}

	preview := &matches.preview
	if preview.Unread != "" {
		return preview
	}
	noMatches := preview.Open+preview.Closed == 0
	if noMatches && matches.objects != nil {
		preview.Objects = matches.objects.names()
	}
	isDoubtfulHost := m.Host != "" && noMatches
	if isDoubtfulHost || !m.Hosts.IsZero() {
		matches.checkHosts(a.delivery.ComputerNames(ctx))
	}
	return preview
}

// readRecent calls onRow for each open or recently changed alert that the destination, if any,
// selects. Only one preview reads at a time, to spare SCOM.
func (a *Actions) readRecent(ctx context.Context, destination string, now time.Time, onRow func(alert.Row) error) error {
	select {
	case a.previewLock <- struct{}{}:
		defer func() { <-a.previewLock }()
	case <-ctx.Done():
		return ctx.Err()
	}

	alerts, err := a.delivery.AlertSource()
	if err != nil {
		return err
	}
	groups, selection, err := a.selectionOf(destination)
	if err != nil {
		return err
	}
	result, err := source.LimitToGroups(alerts, groups, nil).Poll(ctx, alert.Query{
		From:          alert.MillisOf(now.Add(-previewLookback)),
		Open:          true,
		OpenOrChanged: true,
	}, func(row alert.Row) error {
		if row.Alert == nil || !selection.Wants(row.Alert) {
			return nil
		}
		return onRow(row)
	})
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

// selectionOf returns the groups and the filters of a destination. Without a destination, they select
// every alert.
func (a *Actions) selectionOf(destination string) (groups []string, _ *normalise.Normaliser, _ error) {
	cfg, err := a.CurrentSettings.Get()
	if err != nil {
		return nil, nil, err
	}
	var filters normalise.Config
	d, found := lists.Find(cfg.AlertPipelines(), func(d settings.Destination) bool { return d.Name == destination })
	if found {
		filters = delivery.EventConfig(a.Node, cfg, a.State.ManagementGroup(), d, 0)
	}
	selection, err := normalise.Compile(filters)
	return d.Groups, selection, err
}

var errTooManyMatches = fmt.Errorf("the count stopped at %s", human.Number(maxPreviewCounted))

// muteMatches builds a preview from SCOM's rows.
type muteMatches struct {
	preview    v1.MutePreview
	selection  *mute.Matcher
	shortHosts *mute.Matcher      // selection with only the hosts that have a domain, and without it; may be nil
	objects    *objectSuggestions // nil if the mute has no object
	hasAlert   []bool             // for each host of the mute, whether any alert is about it
	seen       map[alert.ID]bool
}

func newMuteMatches(m v1.Mute) *muteMatches {
	s := settings.MuteSelection(m.MuteSelection)
	hosts := s.HostNames()
	matches := &muteMatches{
		preview:   v1.MutePreview{Mute: m, Alerts: []v1.MuteMatch{}},
		selection: mute.NewMatcher(s),
		hasAlert:  make([]bool, len(hosts)),
		seen:      map[alert.ID]bool{},
	}
	if s.Object != "" {
		matches.objects = newObjectSuggestions(s)
	}
	if short := shortNames(hosts); len(short) > 0 {
		s.Host = ""
		s.Hosts = hostname.NewList(short...)
		matches.shortHosts = mute.NewMatcher(s)
	}
	return matches
}

// shortNames returns the names without their domains. It leaves out hosts that have no domain, and
// those whose short name would match every host.
func shortNames(hosts []string) (short []string) {
	for _, host := range hosts {
		name, _, hasDomain := strings.Cut(host, ".")
		_, addrErr := netip.ParseAddr(strings.TrimSuffix(host, "."))
		if hasDomain && addrErr != nil && !settings.MatchesEveryHost(name) {
			short = append(short, name)
		}
	}
	return short
}

// checkHosts compares the mute's hosts with the names in SCOM's list of computers.
func (m *muteMatches) checkHosts(computers []string) {
	p := &m.preview
	isListed := make([]bool, len(m.hasAlert))
	for _, name := range computers {
		m.selection.MarkHosts(&alert.Alert{Computer: name}, isListed)
	}
	p.HostListed = !slices.Contains(isListed, false)

	for i, host := range p.Mute.Hosts.Names() { // newMute never sets both Host and Hosts
		if !isListed[i] && !m.hasAlert[i] {
			p.UnknownHosts = append(p.UnknownHosts, host)
		}
	}
	if len(computers) == 0 && len(p.UnknownHosts) > 0 {
		p.UnknownHosts = nil
		p.HostsUnchecked = true
	}
}

func (m *muteMatches) add(row alert.Row) error {
	a := row.Alert
	if m.seen[a.ID] {
		return nil
	}
	m.selection.MarkHosts(a, m.hasAlert)
	switch {
	case m.selection.Matches(a):
		m.count(a)
	case m.isMissingDomain(a):
		m.preview.Missed++
		m.preview.ShortHost = m.shortHostOf(a)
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
	return m.shortHosts != nil && m.shortHosts.Matches(a) && !strings.Contains(normalise.HostOf(a), ".")
}

// shortHostOf returns the host to give so that the mute includes an alert that it misses.
func (m *muteMatches) shortHostOf(a *alert.Alert) string {
	if name, _, _ := strings.Cut(m.preview.Mute.Host, "."); name != "" {
		return name
	}
	return strings.Clone(human.Clip(normalise.HostOf(a), hostname.MaxBytes)) // the row's memory is reused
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

package openalerts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/redact"
	"scomconnector/poller/ledger"
	"scomconnector/poller/mirror"
	"scomconnector/poller/scom"
	"scomconnector/poller/summary"
	"scomconnector/publisher/normalise"
)

const (
	// readTimeout limits each query to SCOM, so that a page appears even while SCOM is down.
	readTimeout = 1500 * time.Millisecond
	// maxTextLength is how much of a description or an article is shown, in characters.
	maxTextLength = 8000
)

// Detail implements api.Alerts.
func (a *Alerts) Detail(ctx context.Context, id alert.ID) (v1.AlertDetail, error) {
	s, err := a.current()
	if err != nil {
		return v1.AlertDetail{}, api.AskAgain(fmt.Errorf("%w: %w", api.ErrAlertUnknown, err))
	}
	cfg, err := s.session.Settings.Get()
	if err != nil {
		return v1.AlertDetail{}, err
	}

	var detail v1.AlertDetail
	var example *alert.Alert // the alert whose article applies; nil if there is none
	if id.IsSummary() {
		detail, example, err = s.describeSummary(id)
	} else if example, err = a.read(ctx, s.session.Alerts.Mirror, id); err == nil {
		detail = s.describeDetail(example, cfg)
	}
	if err != nil {
		return v1.AlertDetail{}, err
	}
	detail.ResetsMonitor = cfg.CloseUnhealthyMonitor == "reset"
	if example != nil {
		detail.Knowledge = longText(a.knowledgeOf(ctx, s.session.SCOM, example))
		detail.Mutes = lists.Filter(v1.ActiveMutes(a.delivery.MuteList()), func(m v1.Mute) bool {
			return m.MutesAlerts() && mute.NewMatcher(settings.MuteSelection(m.MuteSelection)).Matches(example)
		})
	}
	return detail, nil
}

// read returns an alert from the cache, or else from SCOM.
func (a *Alerts) read(ctx context.Context, all *mirror.Mirror, id alert.ID) (*alert.Alert, error) {
	if row := all.OpenRow(id); row != nil {
		return row.Unpack(new(alert.Alert)).Alert, nil
	}
	if !a.reads.Allow() {
		return nil, fmt.Errorf("%w: too many alerts were read from SCOM just now", api.ErrAlertUnknown)
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	refreshed, err := all.Refresh(ctx, []alert.ID{id})
	for _, row := range refreshed.Rows {
		if found := row.Unpack(new(alert.Alert)).Alert; found != nil {
			return found, nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: SCOM cannot be read at the moment", api.ErrAlertUnknown)
	}
	return nil, fmt.Errorf("%w: %s", api.ErrAlertNotFound, id)
}

func (a *Alerts) knowledgeOf(ctx context.Context, client *scom.Client, of *alert.Alert) string {
	if client.Workflow(of.ID, true) == nil && a.reads.Allow() {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		_ = client.LookUpWorkflows(ctx, []alert.WorkflowRef{of.WorkflowRef()}, true) // the page then lacks the article
	}
	return cmp.Or(client.Workflow(of.ID, true), new(alert.Workflow)).Knowledge
}

func longText(text string) string {
	return v1.Harmless(human.Clip(redact.URLPasswords(strings.TrimSpace(text)), maxTextLength))
}

func (s *snapshot) describeDetail(a *alert.Alert, cfg *settings.Cluster) v1.AlertDetail {
	detail := v1.AlertDetail{
		AlertRow:    describeAlert(a),
		Description: longText(a.Description),
		IsMonitor:   a.IsMonitorAlert,
		Repeats:     a.RepeatCount,
		Mute:        narrowestMute(a),
	}
	if console := cfg.WebConsoleLink(); console != "" {
		detail.Link = normalise.AlertLink(console, a.ID)
	}
	if it := s.byID[a.ID]; it != nil {
		s.addCounts(&detail.AlertRow, []*item{it})
	}
	return detail
}

// describeSummary also returns one of the summary's alerts, or nil if it holds none at the moment.
func (s *snapshot) describeSummary(id alert.ID) (detail v1.AlertDetail, example *alert.Alert, _ error) {
	var found *summary.Summary
	for _, p := range s.session.State.ActivePipelines() {
		if stored, ok := lists.Find(p.Flags.Summaries, func(stored ledger.Summary) bool { return stored.Number.ID() == id }); ok {
			found = &summary.Summary{Summary: stored}
		}
	}
	if found == nil {
		return detail, nil, api.ErrSummaryOver
	}

	held := s.session.State.HeldBy(id)
	members := lists.Filter(s.items, func(it *item) bool { return held[it.row.ID] })
	heading := found.Heading()
	heading.TimeAdded = found.BeganAt.Time()
	detail = v1.AlertDetail{AlertRow: describeAlert(heading), IsSummary: true, IsMonitor: heading.IsMonitorAlert}
	s.addCounts(&detail.AlertRow, members)
	if len(members) > 0 {
		example = members[0].row.Unpack(new(alert.Alert)).Alert
		detail.Description = longText(example.Description)
	}
	if len(members) > 0 && detail.Acknowledged == len(members) {
		detail.State = alert.StateAcknowledged
	}

	switch {
	case found.Flaps:
		detail.Mute = narrowestMute(cmp.Or(example, found.Template()))
	case len(members) == len(held): // otherwise the cache lacks some hosts
		detail.Mute = stormMute(members)
	}
	return detail, example, nil
}

// Held implements api.Alerts.
func (a *Alerts) Held(summaryID alert.ID) []alert.ID {
	session, err := a.delivery.Session()
	if err != nil {
		return nil
	}
	return slices.Collect(maps.Keys(session.State.HeldBy(summaryID)))
}

// Refresh implements api.Alerts.
func (a *Alerts) Refresh(ctx context.Context, ids []alert.ID) {
	defer a.forget()
	session, err := a.delivery.Session()
	if err != nil || session.Alerts.Mirror == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	_, _ = session.Alerts.Mirror.Refresh(ctx, ids[:min(len(ids), alert.MaxQueryIDs)]) // the next poll has them too
}

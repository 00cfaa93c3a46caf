package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

const (
	// muteIDLength is short enough to type. A collision among 500 mutes is rare, and the second
	// mute is then rejected.
	muteIDLength       = 8
	maxMuteAuthorBytes = 200
)

// Mute implements api.Actions. It runs on the leader, whose clock ends the mute. The mute's ID is that of
// the request, so that a repeat adds no second mute.
func (a *Actions) Mute(ctx context.Context, o v1.MuteOrder, by string) (v1.Mute, error) {
	id := cmp.Or(api.RequestID(ctx), newID())
	by = a.muteAuthor(ctx, by)
	if _, err := a.resolveGroup(ctx, &o); err != nil {
		return v1.Mute{}, err
	}
	return a.changeMute(ctx, stillSends, func(now time.Time) (v1.Mute, error) {
		return a.addMute(ctx, id[:min(len(id), muteIDLength)], o, by, now)
	})
}

// EndMute implements api.Actions.
func (a *Actions) EndMute(ctx context.Context, id, by string) (v1.Mute, error) {
	return a.changeMute(ctx, "keeps the mute", func(now time.Time) (v1.Mute, error) { return a.endMute(ctx, id, by, now) })
}

// ExtendMute implements api.Actions.
func (a *Actions) ExtendMute(ctx context.Context, id string, until time.Time, by string) (v1.Mute, error) {
	return a.changeMute(ctx, stillSends, func(now time.Time) (v1.Mute, error) { return a.extendMute(ctx, id, by, until, now) })
}

func (a *Actions) muteAuthor(ctx context.Context, by string) string {
	return human.Clip(v1.OneLine(a.author(ctx, by)), maxMuteAuthorBytes)
}

const stillSends = "sends what is muted here"

// changeMute runs one change at a time. missedEffect says what a node does that has missed the change.
func (a *Actions) changeMute(ctx context.Context, missedEffect string, change func(now time.Time) (v1.Mute, error)) (v1.Mute, error) {
	if err := a.checkMayMute(ctx); err != nil {
		return v1.Mute{}, err
	}
	select {
	case a.muteLock <- struct{}{}:
		defer func() { <-a.muteLock }()
	case <-ctx.Done():
		return v1.Mute{}, ctx.Err()
	}
	m, err := change(muteClock())
	if unreachable := a.mayLeadAlone(); err == nil && len(unreachable) > 0 {
		m.Warning = fmt.Sprintf("not received by %s, which is unreachable: if it leads too, it %s until the nodes are in contact again",
			human.List(unreachable, "and"), missedEffect)
	}
	return m, err
}

func (a *Actions) checkMayMute(ctx context.Context) error {
	switch {
	case a.isFromWitness(ctx):
		return api.ErrWitnessMute
	case !a.View().Leading:
		return api.AskAgain(api.ErrNoLeader)
	}
	return nil
}

func muteClock() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

// mayLeadAlone returns the unreachable members that may be leading on their own. That is impossible with
// etcd, and for a voter, because a change has just reached a quorum without it.
func (a *Actions) mayLeadAlone() (nodes []string) {
	for _, m := range a.View().Members {
		isApart := m.Role != cluster.Witness && m.Retired == "" && !m.IsCandidate()
		if a.Node.Coordination != "etcd" && isApart && m.NodeID != a.Node.NodeID && !m.InContact() {
			nodes = append(nodes, m.NodeID)
		}
	}
	return nodes
}

func (a *Actions) addMute(ctx context.Context, id string, o v1.MuteOrder, by string, now time.Time) (v1.Mute, error) {
	if known, found := a.State.Mute(id); found {
		if !sameAuthor(known, by, o.Comment) {
			return v1.Mute{}, fmt.Errorf("%w: its random ID is taken: try again", api.ErrInvalidMute)
		}
		return a.listedMute(known, now), nil // a repeated call whose response was lost
	}

	m, err := a.plannedMute(o, now)
	if err != nil {
		return v1.Mute{}, err
	}
	m.ID = id
	m.By = by

	stored := a.State.Mutes()
	if i := slices.IndexFunc(stored, func(earlier state.Mute) bool {
		return isRepeat(m, earlier, o, now)
	}); i >= 0 {
		return a.listedMute(stored[i], now), nil
	}
	if err := checkMuteCapacity(stored, m, now); err != nil {
		return v1.Mute{}, err
	}

	if err := a.storeMute(ctx, m, v1.WhySet, by, now); err != nil {
		return v1.Mute{}, err
	}
	return a.listedMute(m, now), nil
}

// plannedMute validates the order and returns its mute, without ID and author.
func (a *Actions) plannedMute(o v1.MuteOrder, now time.Time) (state.Mute, error) {
	version := a.State.ConfigVersionNumber()
	cfg, err := a.CurrentSettings.AtVersion(version)
	if err != nil {
		return state.Mute{}, fmt.Errorf("%w: %w", api.ErrStalled, err)
	}
	m, err := newMute(o, cfg, now)
	if err != nil {
		return state.Mute{}, err
	}
	if m.Destination != "" {
		m.SettingsVersion = version
	}
	return m, nil
}

func (a *Actions) endMute(ctx context.Context, id, by string, now time.Time) (v1.Mute, error) {
	m, found := a.State.Mute(id)
	if !found {
		return v1.Mute{}, a.unknownMuteError(id, now)
	}
	shown := a.listedMute(m, now) // while it still has its count
	if !now.Before(m.Until) {
		return shown, nil
	}

	m.Until = now
	shown.Until = now
	shown.Active = false
	return shown, a.storeMute(ctx, m, v1.WhyEnded, a.muteAuthor(ctx, by), now)
}

// extendMute keeps the mute's ID, so that a script that has set the mute can still end it.
func (a *Actions) extendMute(ctx context.Context, id, by string, until, now time.Time) (v1.Mute, error) {
	m, found := a.State.Mute(id)
	if !found {
		return v1.Mute{}, a.unknownMuteError(id, now)
	}
	until = until.UTC().Truncate(time.Millisecond)
	if err := checkExtension(m, until, now); err != nil {
		return v1.Mute{}, err
	}
	if until.Equal(m.Until) { // a repeated call whose response was lost
		return a.listedMute(m, now), nil
	}

	m.Until = until
	m.Revision++
	if err := a.storeMute(ctx, m, v1.WhyExtended, a.muteAuthor(ctx, by), now); err != nil {
		return v1.Mute{}, err
	}
	return a.listedMute(m, now), nil
}

// unknownMuteError explains that id is a weekly window, which no command can end, or does not
// exist.
func (a *Actions) unknownMuteError(id string, now time.Time) error {
	for _, w := range a.Mutes.List().Summaries(now, nil) {
		position, err := strconv.Atoi(strings.TrimPrefix(w.ID, mute.WindowPrefix))
		if w.ID == id && err == nil {
			return fmt.Errorf("%w: %s is entry %d of MuteWindows (%s)", api.ErrMuteWindow, id, position, w.Schedule)
		}
	}
	return fmt.Errorf("%w: %q", api.ErrMuteNotFound, human.Clip(id, 40))
}

// storeMute commits a change of a mute, and enters it in the journal.
func (a *Actions) storeMute(ctx context.Context, m state.Mute, why, by string, now time.Time) error {
	others := lists.Filter(a.State.Mutes(), func(other state.Mute) bool { return other.ID != m.ID })
	err := proposalError(a.Propose(ctx, state.SetMute{Mute: m, ForgetBefore: forgetBefore(append(others, m), now)}))
	if err == nil {
		a.Journal.Add(journal.MuteEntry(apiMute(m, now), why, by, now))
	}
	return err
}

// forgetBefore returns the end of the oldest mute that is kept. Ended mutes go after mute.Retention,
// or earlier if the lists of hosts exceed mute.MaxHosts. It sorts the mutes.
func forgetBefore(mutes []state.Mute, now time.Time) time.Time {
	expiry := now.Add(-mute.Retention)
	slices.SortFunc(mutes, func(a, b state.Mute) int { return b.Until.Compare(a.Until) })
	hosts := 0
	for _, m := range mutes {
		hosts += m.Hosts.Len()
		if hosts > mute.MaxHosts && !m.Until.After(now) && m.Until.After(expiry) {
			return m.Until.Add(time.Millisecond)
		}
	}
	return expiry
}

// listedMute returns the mute with its count and its destination's current name. If the mute is not
// in the list, it has neither.
func (a *Actions) listedMute(m state.Mute, now time.Time) v1.Mute {
	for _, listed := range a.Mutes.List().Summaries(now, a.delivery.MutedCounts()) {
		if listed.ID == m.ID {
			return listed
		}
	}
	return apiMute(m, now)
}

func apiMute(m state.Mute, now time.Time) v1.Mute {
	result := v1.Mute{
		ID:            m.ID,
		MuteSelection: v1.MuteSelection(mute.SelectionOf(m)),
		From:          m.From.UTC(),
		Until:         m.Until.UTC(),
		Active:        !now.Before(m.From) && now.Before(m.Until),
		By:            m.By,
		Comment:       m.Comment,
	}
	if m.AtEndMonitors {
		result.AtEnd = v1.AtEndMonitors
	}
	return result
}

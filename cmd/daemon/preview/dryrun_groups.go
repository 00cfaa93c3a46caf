package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/mirror"
	"scomconnector/poller/source"
)

// groupIndex holds the SCOM groups of a dry run's alerts.
type groupIndex struct {
	byAlert       map[alert.ID]alert.GroupSet
	faults        map[string]error  // by group
	watcherFaults map[string]string // by group: why the alerts of its dead servers are missing
}

// readAllGroups reads the groups of the tried settings, and of the settings in use.
func (r *DryRun) readAllGroups(ctx context.Context, q alert.Query) {
	inUse := r.inUse.AllGroups()
	tried := r.tried.AllGroups()
	if slices.ContainsFunc(tried, func(group string) bool { return !slices.Contains(inUse, group) }) {
		r.scom.GroupNames(ctx) // refresh the names, because a group may just have been created
	}
	r.readGroups(ctx, q, slices.Concat(tried, inUse))
}

// readGroups runs the query once for each group, so that the dry run's source can set Alert.Groups.
func (r *DryRun) readGroups(ctx context.Context, q alert.Query, groups []string) {
	ctx, cancel := withHalfOfTimeLeft(ctx)
	defer cancel()
	index := groupIndex{byAlert: map[alert.ID]alert.GroupSet{}, faults: map[string]error{}, watcherFaults: map[string]string{}}
	q.InGroups = true
	for _, group := range lists.Unique(groups) {
		response, err := r.limitToGroups(r.alerts, []string{group}).Poll(ctx, q, func(row alert.Row) error {
			index.byAlert[row.ID] = index.byAlert[row.ID].With(group)
			return nil
		})
		index.faults[group] = err
		index.watcherFaults[group] = response.HostStatus.WatchersFault
	}
	r.groups = index
}

// fault returns why a pipeline with these Groups could read nothing, or nil.
func (x *groupIndex) fault(groups []string) error {
	isKnown := func(group string) bool { return !source.IsUnknownGroup(x.faults[group]) }
	anyIsKnown := slices.ContainsFunc(groups, isKnown)
	for _, group := range groups {
		if err := x.faults[group]; err != nil && (isKnown(group) || !anyIsKnown) {
			return err
		}
	}
	return nil
}

// gap returns which alerts of these groups are missing from the index, or nil.
func (x *groupIndex) gap(groups []string) error {
	var unknown []string
	watcherFault := ""
	for _, group := range slices.Sorted(slices.Values(groups)) {
		if source.IsUnknownGroup(x.faults[group]) {
			unknown = append(unknown, strconv.Quote(group))
		} else if err := x.faults[group]; err != nil {
			return fmt.Errorf("the group %q could not be read: %w", group, err)
		}
		watcherFault = cmp.Or(watcherFault, x.watcherFaults[group])
	}
	switch {
	case len(unknown) > 0:
		return fmt.Errorf("SCOM cannot identify %s in Groups", human.List(unknown, "and"))
	case watcherFault != "":
		return fmt.Errorf("the alerts of dead servers are not counted: %s", watcherFault)
	}
	return nil
}

// indexedSource is a mirror.Source that sets Alert.Groups from an index.
type indexedSource struct {
	mirror.Source
	index *groupIndex
}

// Poll runs the query.
func (s indexedSource) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	return s.Source.Poll(ctx, q, func(r alert.Row) error {
		if r.Alert != nil {
			r.Alert.Groups = s.index.byAlert[r.Alert.ID]
		}
		return row(r)
	})
}

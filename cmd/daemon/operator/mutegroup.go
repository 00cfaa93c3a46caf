package operator

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/source"
	"scomconnector/publisher/normalise"
)

// maxGroupNameBytes is the limit of the setting Groups.
const maxGroupNameBytes = 256

// resolveGroup replaces the order's group by its computers, and names the group in the comment. The
// result is nil if the order has no group.
func (a *Actions) resolveGroup(ctx context.Context, o *v1.MuteOrder) (*v1.MuteGroup, error) {
	if o.Group == "" {
		return nil, nil
	}
	name := strings.TrimSpace(o.Group)
	if name == "" || len(name) > maxGroupNameBytes { // to SCOM's client, no name means all computers
		return nil, invalidMuteError("the group's name must have 1 to %d bytes", maxGroupNameBytes)
	}
	computers, err := a.readGroup(ctx, name)
	if err != nil {
		return nil, err
	}

	switch {
	case len(computers) == 0: // without hosts, the mute would apply to all
		return nil, invalidMuteError("the group %q has no computers", name)
	case len(computers) > hostname.MaxListed:
		return nil, invalidMuteError("the group %q has %s computers, and a mute may have %s",
			name, human.Number(len(computers)), human.Number(hostname.MaxListed))
	}
	o.SetHosts(hostname.Distinct(append(o.HostNames(), computers...)))
	comment := human.Join("; ", strings.TrimSpace(o.Comment), "group "+v1.OneLine(name))
	if len(comment) <= settings.MaxMuteComment {
		o.Comment = comment
	}
	return &v1.MuteGroup{Name: name, Computers: computers}, nil
}

// readGroup returns the group's computers in order. It bypasses the cache, because people often
// edit a group just before they mute it.
func (a *Actions) readGroup(ctx context.Context, name string) ([]string, error) {
	if err := a.checkMayMute(ctx); err != nil {
		return nil, err
	}
	client, err := a.delivery.SCOMClient()
	var computers, listed []string
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, previewReadTimeout)
		defer cancel()
		listed = client.GroupNames(ctx)
		computers, err = client.ComputersOfListedGroup(ctx, name)
	}

	switch {
	case source.IsUnknownGroup(err):
		reason := err.Error() // for an ambiguous name, it has the IDs
		isName := func(other string) bool { return strings.EqualFold(other, name) }
		if len(listed) > 0 && !slices.ContainsFunc(listed, isName) {
			reason = "SCOM lists no group " + strconv.Quote(name)
		}
		return nil, invalidMuteError("%s", human.Join(". The nearest names are ", reason, nearestGroups(name, listed)))
	case err != nil:
		return nil, &api.HintedError{
			Err:  invalidMuteError("the group's computers cannot be read: %s", human.Clip(err.Error(), 400)),
			Hint: "try again, or give the hosts instead",
		}
	}
	// A cluster or a device can have a name that no alert has as its host.
	computers = lists.Filter(computers, func(name string) bool { return hostname.Check(name) == nil })
	return slices.Sorted(slices.Values(hostname.Distinct(computers))), nil
}

// nearestGroups lists the names that contain the typed one, and then those with the fewest typos.
func nearestGroups(typed string, names []string) string {
	const maxNearest = 3
	distances := map[string]int{}
	for _, name := range names {
		if name == "" || strings.EqualFold(name, typed) {
			continue
		}
		_, distances[name] = normalise.NearestName(typed, []string{name})
		if strings.Contains(strings.ToLower(name), strings.ToLower(typed)) {
			distances[name] = 0
		}
	}
	nearest := slices.SortedFunc(maps.Keys(distances), func(a, b string) int {
		return cmp.Or(distances[a]-distances[b], strings.Compare(a, b))
	})
	return human.List(lists.Map(nearest[:min(len(nearest), maxNearest)], strconv.Quote), "and")
}

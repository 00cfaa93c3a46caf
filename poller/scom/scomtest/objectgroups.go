package scomtest

import (
	"cmp"
	"crypto/md5" //nolint:gosec // only to derive an id from a name
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"uuid"
)

// GroupID returns the id of the SCOM group with this full name, which is its key in Options.Groups.
func GroupID(name string) string {
	if validGUID(name) {
		return strings.ToLower(name)
	}
	b := md5.Sum([]byte(name)) //nolint:gosec // see above
	return uuid.UUID(b).String()
}

// resolveGroupID returns the full name of the group that a query's groupId refers to. It returns ""
// and no error for an unknown group that counts as empty.
func (g *Group) resolveGroupID(key string) (string, error) {
	for name := range g.Groups() {
		if strings.EqualFold(GroupID(name), key) || name == key && !g.opt.GroupsByIDOnly {
			return name, nil
		}
	}
	if g.opt.UnknownGroupIsEmpty {
		return "", nil
	}
	return "", fmt.Errorf("groupId: there is no group %q", key)
}

var displayNameLike = regexp.MustCompile(`^DisplayName LIKE '%([^'%]*)%?'$`)

// serveGroupList serves data/scomGroups. It supports only the criteria of Microsoft's example.
func (c *Console) serveGroupList(w http.ResponseWriter, r *request) {
	var criteria string
	err := readJSON(r.body, &criteria)
	like := displayNameLike.FindStringSubmatch(criteria)
	if err != nil || like == nil {
		writeSCOMError(w, http.StatusBadRequest, "The criteria could not be parsed.")
		return
	}
	displayNames := map[string]string{"Microsoft.SystemCenter.AllComputersGroup": "All Windows Computers"}
	for name := range c.group.Groups() {
		displayNames[name] = cmp.Or(c.group.opt.GroupDisplayNames[name], name)
	}
	list := []map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(displayNames)) {
		if strings.Contains(strings.ToLower(displayNames[name]), strings.ToLower(like[1])) {
			list = append(list, map[string]any{
				"id": GroupID(name), "displayName": displayNames[name], "className": displayNames[name],
				"path": nil, "fullName": name,
			})
		}
	}
	writeJSON(w, map[string]any{"scopeDatas": list})
}

// DeleteGroup removes a group. Its objects and their alerts stay.
func (g *Group) DeleteGroup(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.members = maps.Clone(g.members)
	delete(g.members, name)
	g.computers.byGroup = maps.Clone(g.computers.byGroup)
	delete(g.computers.byGroup, name)
}

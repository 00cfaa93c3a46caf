package rest

import (
	"bytes"
	"encoding/json/v2"
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

const (
	// PathGroups lists SCOM's groups of monitored objects that match the criteria in the request
	// body, a JSON string.
	PathGroups = "/data/scomGroups"
	// AllGroupsRequest is the body that lists all groups. Names are then compared locally, so that
	// a user's text never becomes part of the criteria.
	AllGroupsRequest = `"DisplayName LIKE '%'"`
)

// Group is one of SCOM's groups of monitored objects.
type Group struct {
	ID          string `json:"id"`
	FullName    string `json:"fullName"`
	DisplayName string `json:"displayName"`
}

// ParseGroups parses a response of PathGroups, and returns nil if it is not a list of groups. Every
// SCOM has groups, so an empty list also gives nil.
func ParseGroups(body []byte) []Group {
	var response struct {
		Groups []Group `json:"scopeDatas"`
	}
	if json.Unmarshal(bytes.Trim(body, "[] \t\r\n\uFEFF"), &response, lenientJSON) != nil {
		return nil
	}
	var list []Group
	for _, g := range response.Groups {
		if id, err := alert.ParseID(g.ID); err == nil {
			g.ID = id.String()
			list = append(list, g)
		}
	}
	return list
}

// FindGroupIDs returns the id of the group whose id or full name equals the given name. If there is
// none, it returns the ids of all groups with that display name.
func FindGroupIDs(list []Group, name string) (ids []string) {
	name = strings.TrimSpace(name)
	for _, g := range list {
		switch {
		case strings.EqualFold(g.ID, name), strings.EqualFold(g.FullName, name):
			return []string{g.ID}
		case strings.EqualFold(strings.TrimSpace(g.DisplayName), name) && !slices.Contains(ids, g.ID):
			// A group may be listed once for each language.
			ids = append(ids, g.ID)
		}
	}
	return ids
}

package servicenow

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/syncback"
)

// HiddenFields returns the incident fields that SyncBack needs, but that this user cannot see in
// any of the newest alerts with an incident. An access rule omits or empties a field without an
// error. tried is false if no alert has an incident.
func (Source) HiddenFields(ctx context.Context, api syncback.API) (hidden []string, tried bool, err error) {
	hidden = []string{"incident.number", "incident.state", "incident.sys_updated_on", "incident.sys_updated_by"}
	body := struct{ Result syncback.Page[map[string]any] }{syncback.Page[map[string]any]{Limit: 100}}
	_, err = api.Get(ctx, "/api/now/table/em_alert", url.Values{
		"sysparm_query": {"incidentISNOTEMPTY^ORDERBYDESCsys_updated_on"}, "sysparm_limit": {"100"},
		"sysparm_fields": {"incident," + strings.Join(hidden, ",")},
	}, &body)
	for _, r := range body.Result.Entries {
		tried = tried || r["incident"] != "" // check, because ServiceNow ignores a condition that it does not understand
		hidden = slices.DeleteFunc(hidden, func(field string) bool { return r[field] != nil && r[field] != "" })
	}
	return hidden, tried, err
}

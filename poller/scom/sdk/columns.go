package sdk

import (
	"net/http"
	"slices"
	"strings"

	"scomconnector/poller/kit/lists"
)

// These lists name the columns that the gateway offers for alerts and events. Apart from
// derivedColumns, each column is a property with a simple value in SCOM's SDK. The names are in
// lower case, as in SCOM's web console. The web console also has UTC variants of its time columns,
// such as lastmodifiedutc. They are omitted here on purpose, because their absence makes the client
// verify the time zone of the dates that it receives.
var (
	// derivedColumns are not properties in the SDK. scomsdk.exe fills them with the names of the
	// alert's object and monitor.
	derivedColumns  = []string{"alertsource", "monitorname"}
	alertProperties = append(strings.Fields(`id name description category severity priority resolutionstate repeatcount owner ticketid resolvedby lastmodifiedby
		ismonitoralert lastmodified timeadded timeraised timeresolved timeresolutionstatelastmodified statelastmodified
		customfield1 customfield2 customfield3 customfield4 customfield5 customfield6 customfield7 customfield8 customfield9 customfield10
		monitoringobjectid monitoringobjectname monitoringobjectdisplayname monitoringobjectpath monitoringobjectfullname
		monitoringobjectinmaintenancemode monitoringobjecthealthstate netbioscomputername netbiosdomainname principalname sitename
		context connectorid connectorstatus problemid classid ruleid monitoringclassid monitoringruleid tfsworkitemid tfsworkitemowner`), derivedColumns...)
	eventProperties = strings.Fields(`id originalid number channel publishername loggingcomputer level levelid category categoryid user description
		eventdata parameters timeadded timegenerated monitoringobjectid monitoringobjectname monitoringobjectdisplayname monitoringobjectpath
		monitoringobjectfullname classid monitoringclassid monitoringruleid monitoringruledisplayname`)
)

// supportedColumns returns the columns that occur in properties, the property names of the
// installed SDK.
func supportedColumns(columns, properties []string) []string {
	return lists.Filter(columns, func(c string) bool {
		return slices.ContainsFunc(properties, func(p string) bool { return strings.EqualFold(p, c) })
	})
}

// selectColumns returns the ID column and the requested columns. Like SCOM's web console, it
// ignores unknown names. If no column is requested, it returns all known columns.
func selectColumns(requested, columns []string) []string {
	if len(requested) == 0 {
		return columns
	}
	list := []string{"id"}
	for _, c := range requested {
		c = strings.ToLower(strings.TrimSpace(c))
		if slices.Contains(columns, c) && !slices.Contains(list, c) {
			list = append(list, c)
		}
	}
	return list
}

func (g *Gateway) serveAlertColumns(w http.ResponseWriter, r *request) {
	c, err := r.pollConn.waitForLogOn(r.Context())
	if err != nil {
		g.writeCallError(w, r, err, false)
		return
	}
	columns := []map[string]string{}
	for _, id := range supportedColumns(alertProperties, c.logOnInfo.Alert) {
		columns = append(columns, map[string]string{"id": id, "name": id, "typename": "text"})
	}
	writeJSON(w, columns)
}

func (g *Gateway) serveManagementGroup(w http.ResponseWriter, r *request) {
	c, err := r.pollConn.waitForLogOn(r.Context())
	if err != nil {
		g.writeCallError(w, r, err, false)
		return
	}
	writeJSON(w, map[string]string{"name": c.logOnInfo.Group, "id": c.logOnInfo.GroupID})
}

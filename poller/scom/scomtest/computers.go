package scomtest

import (
	"bufio"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

const (
	// ManagementServer is among the computers of every management group.
	ManagementServer = "scom-ms1.contoso.com"
	// GatewayWatchersPath and ManagementServerWatchersPath are the paths of those servers' watchers. They
	// are inferred from the names of relationships in Microsoft.SystemCenter.Library.
	GatewayWatchersPath          = "Microsoft.SystemCenter.GatewayManagementServerWatchersGroup"
	ManagementServerWatchersPath = "Microsoft.SystemCenter.CollectionManagementServerWatchersGroup"
	// ComputersPath as Faults.Path selects the requests for computers. It is also their key in Counters.Requests.
	ComputersPath = "data/state"
)

// ComputersForm is how data/state answers.
type ComputersForm int

// The forms. Only the first is documented.
const (
	ComputersDocumented ComputersForm = iota
	ComputersOtherForm                // in an array of one, with keys in capitals, the rows first, and each row twice
	ComputersEmpty                    // no rows
	ComputersMissing                  // 404
	ComputersError                    // 500
	ComputersAnyGroup                 // groupId is ignored
)

// computers are replaced, never changed. The group's mutex guards them.
type computers struct {
	all     []string
	byGroup map[string][]string
	form    ComputersForm
}

// SetComputers replaces Options.Computers.
func (g *Group) SetComputers(names ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.computers.all = slices.Clone(names)
}

// SetGroupComputers replaces the computers of a group, which exists from now on. It does not change which alerts the group has.
func (g *Group) SetGroupComputers(group string, names ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	byGroup := map[string][]string{}
	maps.Copy(byGroup, g.computers.byGroup)
	byGroup[group] = slices.Clone(names)
	g.computers.byGroup = byGroup
	members := map[string][]string{group: nil}
	maps.Copy(members, g.members)
	g.members = members
}

// SetComputersForm replaces Options.ComputersForm.
func (g *Group) SetComputersForm(form ComputersForm) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.computers.form = form
}

// Computers are the sorted names in the group with this key in Options.Groups. For "" they are all: Options.Computers, those of each
// group, and ManagementServer.
func (g *Group) Computers(group string) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	names := slices.Clone(g.computers.byGroup[group])
	if group == "" {
		names = append(slices.Clone(g.computers.all), ManagementServer)
		for _, members := range g.computers.byGroup {
			names = append(names, members...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ComputersForm is the present one.
func (g *Group) ComputersForm() ComputersForm {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.computers.form
}

// healthCriteria is the only kind of criteria that the reference shows for a class. All simulated computers are healthy, which is 1.
var healthCriteria = regexp.MustCompile(`^\((?:(?:\(HealthState = '[0-3]'\)|HealthState is null)(?: OR )?)+\)$`)

// state answers data/state for the class of computers.
func (c *Console) state(w http.ResponseWriter, r *request) {
	form := c.group.ComputersForm()
	q, err := c.parseQuery(r)
	switch {
	case form == ComputersMissing:
		http.NotFound(w, r.Request)
		return
	case form == ComputersError:
		refuse(w, http.StatusInternalServerError, "An error has occurred.")
		return
	case err != nil:
		refuse(w, http.StatusBadRequest, "The request is invalid: "+err.Error())
		return
	case q.ClassID == nil || *q.ClassID != "System.Library!System.Computer" || len(q.ObjectIDs) > 0:
		refuse(w, http.StatusBadRequest, "The simulator has only the class of computers, and takes no objectIds.")
		return
	case q.Criteria == nil || !healthCriteria.MatchString(*q.Criteria):
		refuse(w, c.group.opt.RefusalStatus, "The criteria could not be parsed.")
		return
	}
	names := c.group.Computers("")
	if q.GroupID != nil && *q.GroupID != "" && c.group.atLeast("2022") && form != ComputersAnyGroup {
		name, err := c.group.groupCalled(*q.GroupID)
		if err != nil {
			refuse(w, c.group.opt.RefusalStatus, err.Error())
			return
		}
		names = nil
		if name != "" {
			names = c.group.Computers(name)
		}
	}
	if form == ComputersEmpty || !strings.Contains(*q.Criteria, "'1'") {
		names = nil
	}
	w.Header().Set("Content-Type", jsonType)
	writeComputers(bufio.NewWriterSize(w, chunk), names, q.DisplayColumns, form == ComputersOtherForm)
}

// writeComputers prints the known columns that were asked for, and the id, which comes unasked.
func writeComputers(w *bufio.Writer, names, asked []string, otherForm bool) {
	defer w.Flush()
	key := strings.ToLower
	if otherForm {
		key = strings.ToUpper
		names = slices.Concat(names, names)
	}
	values := map[string]string{"id": "", "displayname": "", "healthstate": "healthy", "path": "", "maintenancemode": "false"}
	columns := slices.DeleteFunc(append(slices.Clone(asked), "id"), func(name string) bool {
		_, known := values[name]
		return !known
	})
	var table []map[string]any
	for _, name := range columns {
		table = append(table, map[string]any{"field": name, "header": name, "type": nil, "hidden": name == "id"})
	}
	head, tail := `{"tableColumns":`+string(mustJSON(table))+`,"rows":[`, "]}"
	if otherForm {
		head, tail = `[{"Rows":[`, `],"TableColumns":`+string(mustJSON(table))+"}]"
	}
	w.WriteString(head)
	row := map[string]string{}
	for i, name := range names {
		values["id"] = GroupID(name)
		values["displayname"] = name
		for _, column := range columns {
			row[key(column)] = values[column]
		}
		if i > 0 {
			w.WriteByte(',')
		}
		w.Write(mustJSON(row))
	}
	w.WriteString(tail)
}

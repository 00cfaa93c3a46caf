package scomtest

import "strings"

// These are for simulators of SCOM's other interfaces, so that a management group can be reached in
// several ways at once.

// LogOn checks an account as a domain controller does, and counts bad log-ons.
func (g *Group) LogOn(user, password string) (Account, bool) {
	return g.logOn(user, false, func(right string) bool { return password == right })
}

// Select reads the database as data/alert does: in no order, and some alerts twice. objects limits it
// to alerts of these objects; nil: all.
func (g *Group) Select(criteria string, objects []string) ([]Alert, error) {
	where, err := parseCriteria(criteria, g.opt.rules())
	if err != nil {
		return nil, err
	}
	var in map[string]bool
	if objects != nil {
		in = map[string]bool{}
		for _, id := range objects {
			in[strings.ToLower(id)] = true
		}
	}
	found := g.find(where, in, nil, 0)
	list := make([]Alert, len(found.rows))
	for i, v := range found.rows {
		list[i] = v.alert
	}
	return list, nil
}

// Change changes an alert as a person at a console would. If SCOM refuses, it returns the exception's
// name and words.
func (g *Group) Change(id, by, comment string, edit func(*Alert)) (exception, message string) {
	now := g.now()
	f := g.write(id, by, comment, func(a *Alert) {
		before := a.ResolutionState
		edit(a)
		if a.ResolutionState != before {
			a.setState(a.ResolutionState, by, now)
		}
		a.LastModifiedBy = by
	})
	if f == nil {
		return "", ""
	}
	name := *f.ExceptionType
	return name[strings.LastIndexByte(name, '.')+1:], *f.FailureMessage
}

// StateNames are the names of the resolution states.
func (g *Group) StateNames() map[int]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.states // replaced, never changed
}

// Identity is the management group's name and id.
func (g *Group) Identity() (name, id string) { return g.opt.Name, g.id }

// Groups are the ids of the objects in each group.
func (g *Group) Groups() map[string][]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.members
}

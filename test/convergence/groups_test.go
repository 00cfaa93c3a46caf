package convergence

import (
	"slices"
	"time"
)

// The ids of SCOM's groups.
const (
	databases  = "00000000-0000-4000-9000-0000000000db"
	backends   = "00000000-0000-4000-9000-0000000000be"
	webServers = "00000000-0000-4000-9000-0000000000fe"
)

const db1, app2, web3 = "db1.emea.contoso.com", "APP2.EMEA.Contoso.com", "web3.amer.contoso.com"

// objectIDs are the monitored objects, by host.
var objectIDs = map[string]string{
	db1:  "00000000-0000-4000-a000-000000000001",
	app2: "00000000-0000-4000-a000-000000000002",
	web3: "00000000-0000-4000-a000-000000000003",
}

// members are the objects of each group at first.
var members = map[string][]string{
	databases:  {objectIDs[db1]},
	backends:   {objectIDs[db1], objectIDs[app2]},
	webServers: {objectIDs[web3]},
}

// groupChoices are the values of Groups: none, one, two that overlap, and the same two in either order. Each includes db1.
var groupChoices = [][]string{nil, {databases}, {backends}, {backends, databases}, {databases, webServers}, {webServers, databases}}

// drawGroups gives the destinations of every third site one of two values of Groups, so that some share theirs and some do not.
func (s *site) drawGroups(all []destination) {
	if !s.oneIn(3) {
		return
	}
	one, other := pick(s, groupChoices...), pick(s, groupChoices...)
	for i := range all {
		all[i].groups = pick(s, one, other)
	}
}

// groupsOf are the groups that an object is in now.
func (s *site) groupsOf(object string) (groups []string) {
	for group, objects := range s.scom.Groups() {
		if slices.Contains(objects, object) {
			groups = append(groups, group)
		}
	}
	return groups
}

// regroup has an object join or leave a group. db1 stays, so that selectedByAll is.
func (s *site) regroup() {
	s.toggleMember(pick(s, databases, backends, webServers), pick(s, app2, web3))
}

func (s *site) toggleMember(group, host string) {
	object, objects, verb := objectIDs[host], slices.Clone(s.scom.Groups()[group]), "joins"
	if i := slices.Index(objects, object); i < 0 {
		objects = append(objects, object)
	} else {
		objects, verb = slices.Delete(objects, i, i+1), "leaves"
	}
	for _, a := range s.alerts {
		s.observe(a)
	}
	s.scom.SetMembers(group, objects)
	s.note("", "%s %s the group %s", host, verb, group)
	for _, a := range s.alerts {
		if v := a.now(); v.ObjectID == object { // a lagging console still shows a groomed alert, in the groups of the present
			a.versions = append(a.versions, version{Alert: v.Alert, at: time.Now(), groups: s.groupsOf(object), silent: true, failedAgain: a.now().failedAgain})
		}
	}
}

func (d destination) inGroups(v version) bool {
	return len(d.groups) == 0 || slices.ContainsFunc(d.groups, func(g string) bool { return slices.Contains(v.groups, g) })
}

// outsideGroups reports whether Groups may have kept the destination's polls from showing the alert's present LastModified.
func (d difference) outsideGroups() bool { return d.outsideGroupsSince(d.alert.now().LastModified) }

func (d difference) outsideGroupsSince(modified time.Time) bool {
	return slices.ContainsFunc(d.alert.versions[d.alert.index(modified):], func(v version) bool {
		return d.everHad(func(o destination) bool { return !o.inGroups(v) })
	})
}

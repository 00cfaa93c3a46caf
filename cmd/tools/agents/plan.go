package agents

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/kit/lists"
)

// Server is a SCOM management server or gateway server. Name is its full name.
type Server struct {
	Name    string `json:"name"`
	Gateway bool   `json:"gateway,omitempty"`
}

// Agent is a Windows computer that SCOM monitors, with the servers that it reports to.
type Agent struct {
	ID           string   `json:"id"`
	Name         string   `json:"name"`
	Primary      string   `json:"primary"`
	Failover     []string `json:"failover"`
	Health       string   `json:"health"`                    // SCOM's health state; "Success" is healthy
	Silent       bool     `json:"silent,omitempty"`          // it has no heartbeat, so Health is the last known state
	Manual       bool     `json:"manual,omitempty"`          // installed by hand
	AssignedByAD bool     `json:"activeDirectory,omitempty"` // Active Directory assigns its servers
}

// Microsoft's limits of agents for one server. A plan must meet them even after the loss of a
// server.
const (
	maxPerServer  = 3000
	maxPerGateway = 2000
)

// imbalanceThreshold is the fraction by which a server's load may differ from an even share before
// agents are moved. Moving agents at every small difference does more harm than the difference.
const imbalanceThreshold = 0.05

// Options are the user's constraints for a plan.
type Options struct {
	Exclude   []string   // servers to empty; see Plan.NeedsSecondPlan
	Sites     [][]string // groups of gateway servers that can replace each other
	KeepApart [][]string // agents that get different primary servers where possible, such as a cluster's nodes
}

// Move changes the servers of an agent.
type Move struct {
	ID           string   `json:"id"`
	Name         string   `json:"name"`
	From         string   `json:"from"`
	FromFailover []string `json:"fromFailover"`
	To           string   `json:"to"`
	ToFailover   []string `json:"toFailover"`
}

// SkippedAgent is an agent that the plan leaves unchanged, with the reason.
type SkippedAgent struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Load is the number of agents that have a server as their primary server, before and after a plan.
type Load struct {
	Server string `json:"server"`
	Before int    `json:"before"`
	After  int    `json:"after"`
}

// Plan lists the changes to make to the agents' servers.
type Plan struct {
	Moves   []Move         `json:"moves"`
	Skipped []SkippedAgent `json:"left"`
	Loads   []Load         `json:"loads"`
	// NeedsSecondPlan is true if an excluded server stays in the failover lists of agents that
	// leave it. A second plan removes it from them.
	NeedsSecondPlan bool `json:"again"`
}

// MakePlan returns a plan that spreads the agents evenly. The management servers form one pool, and
// the gateway servers of each site another. If a pool could not carry its agents after the loss of
// one server, those agents are skipped. MakePlan fails instead if that pool has an excluded server,
// or if no pool can be planned.
func MakePlan(all []Agent, servers []Server, opts Options) (*Plan, error) {
	pools, err := newPools(servers, opts)
	if err != nil {
		return nil, err
	}
	if err := checkKeepApartNames(all, opts.KeepApart); err != nil {
		return nil, err
	}

	plan := &Plan{Moves: []Move{}, Skipped: []SkippedAgent{}, Loads: []Load{}}
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b Agent) int { return cmp.Or(compareFold(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	for _, a := range all {
		pool := findPool(pools, a.Primary)
		if pool == nil {
			plan.Skipped = append(plan.Skipped, SkippedAgent{Name: a.Name, Reason: reasonOutsidePools(a.Primary, servers)})
			continue
		}
		if reason := reasonNotToMove(&a); reason != "" {
			plan.Skipped = append(plan.Skipped, SkippedAgent{Name: a.Name, Reason: reason})
			pool.fixedLoad[foldCase(a.Primary)]++
			continue
		}
		pool.movable = append(pool.movable, a)
	}

	var firstErr error
	for _, pool := range pools {
		err := pool.addToPlan(plan, opts.KeepApart)
		if err == nil {
			continue
		}
		// Fail if a server is excluded, or the user would think that it has been emptied.
		if len(pool.activeServers) < len(pool.isMember) {
			return nil, err
		}
		firstErr = cmp.Or(firstErr, err)
		for _, a := range pool.movable {
			plan.Skipped = append(plan.Skipped, SkippedAgent{Name: a.Name, Reason: err.Error()})
		}
	}
	if firstErr != nil && len(plan.Loads) == 0 {
		return nil, firstErr
	}
	return plan, nil
}

// checkKeepApartNames rejects a name that belongs to no agent. Otherwise a typo would silently
// leave agents together.
func checkKeepApartNames(all []Agent, groups [][]string) error {
	for _, name := range slices.Concat(groups...) {
		if slices.ContainsFunc(all, func(a Agent) bool { return foldCase(a.Name) == foldCase(name) }) {
			continue
		}
		if i := slices.IndexFunc(all, func(a Agent) bool {
			return strings.HasPrefix(foldCase(a.Name), foldCase(name)+".")
		}); i >= 0 {
			return fmt.Errorf("SCOM has no agent %q: use full names, such as %s", name, all[i].Name)
		}
		return fmt.Errorf("SCOM has no agent %q: `scomconnector agents list` shows the names", name)
	}
	return nil
}

// reasonNotToMove returns why the agent must stay on its servers, or "" if it may be moved.
func reasonNotToMove(a *Agent) string {
	switch {
	case a.AssignedByAD:
		return "Active Directory assigns its servers, and would undo a change"
	case a.Silent:
		return "it has no heartbeat, so it would not learn of a change"
	case a.Health != "Success" && a.Health != "Warning":
		return "its health is " + cmp.Or(a.Health, "unknown")
	}
	return ""
}

// reasonOutsidePools explains why an agent is skipped whose primary server is in no pool.
func reasonOutsidePools(name string, servers []Server) string {
	if slices.ContainsFunc(servers, func(s Server) bool { return s.Gateway && foldCase(s.Name) == foldCase(name) }) {
		return "it reports to the SCOM gateway server " + name + ", which is in no site with others"
	}
	return fmt.Sprintf("its primary server %q is not among SCOM's servers", name)
}

func foldCase(name string) string { return strings.ToLower(name) }

// pool is a set of servers that can replace each other, with their agents.
type pool struct {
	activeServers []string        // the servers that are not excluded, sorted, in SCOM's spelling
	isMember      map[string]bool // all servers, including excluded ones, by lower-case name
	maxAgents     int             // limit for one server
	fixedLoad     map[string]int  // number of agents that cannot be moved, by lower-case server name
	movable       []Agent         // the agents that may be moved
}

// newPools returns the pool of the management servers, followed by one pool for each site.
func newPools(servers []Server, opts Options) ([]*pool, error) {
	known := map[string]Server{}
	for _, s := range servers {
		known[foldCase(s.Name)] = s
	}
	management := []string{}
	for _, s := range servers {
		if !s.Gateway {
			management = append(management, s.Name)
		}
	}
	groups := append([][]string{management}, opts.Sites...)

	excluded := map[string]bool{}
	for _, name := range opts.Exclude {
		if _, is := known[foldCase(name)]; !is {
			return nil, fmt.Errorf("SCOM has no server %q: it has %s", name, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
		excluded[foldCase(name)] = true
	}

	var pools []*pool
	for i, group := range groups {
		p := &pool{isMember: map[string]bool{}, fixedLoad: map[string]int{}, maxAgents: maxPerServer}
		for _, name := range group {
			s, is := known[foldCase(name)]
			if !is || s.Gateway != (i > 0) {
				return nil, fmt.Errorf("%q is not a SCOM gateway server", name)
			}
			if findPool(pools, name) != nil {
				return nil, fmt.Errorf("the SCOM gateway server %s is in two sites", s.Name)
			}
			p.isMember[foldCase(name)] = true
			if !excluded[foldCase(name)] {
				p.activeServers = append(p.activeServers, s.Name)
			}
		}
		if i > 0 {
			p.maxAgents = maxPerGateway
		}
		slices.SortFunc(p.activeServers, compareFold)
		pools = append(pools, p)
	}
	return pools, nil
}

func findPool(pools []*pool, server string) *pool {
	found, _ := lists.Find(pools, func(p *pool) bool { return p.isMember[foldCase(server)] })
	return found
}

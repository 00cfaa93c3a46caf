package agents

import (
	"fmt"
	"slices"
	"strings"
)

// addToPlan adds the pool's moves and loads to out. It fails if the pool could not carry its agents
// after the loss of one server.
func (p *pool) addToPlan(out *Plan, keepApart [][]string) error {
	total := len(p.movable)
	for _, n := range p.fixedLoad {
		total += n
	}
	if total == 0 {
		return nil
	}
	if len(p.activeServers) < 2 {
		return fmt.Errorf("%d agents would have one server or none: at least two have to take part", total)
	}
	if after := (total + len(p.activeServers) - 2) / (len(p.activeServers) - 1); after > p.maxAgents {
		return fmt.Errorf("after the loss of one of %d servers each other one would have %d agents; SCOM supports %d: exclude fewer servers, or add one",
			len(p.activeServers), after, p.maxAgents)
	}

	before := map[string]int{}
	for _, a := range p.movable {
		before[foldCase(a.Primary)]++
	}
	primaries := p.assignPrimaries(before, indexGroups(keepApart))
	after := map[string]int{}
	for i, a := range p.movable {
		after[foldCase(primaries[i])]++
		if m, is := p.moveFor(a, primaries[i]); is {
			out.Moves = append(out.Moves, m)
			out.NeedsSecondPlan = out.NeedsSecondPlan || !p.isActive(a.Primary)
		}
	}

	for name := range p.isMember {
		displayName := name
		if i := slices.IndexFunc(p.activeServers, func(n string) bool { return foldCase(n) == name }); i >= 0 {
			displayName = p.activeServers[i]
		}
		out.Loads = append(out.Loads, Load{
			Server: displayName,
			Before: before[name] + p.fixedLoad[name],
			After:  after[name] + p.fixedLoad[name],
		})
	}
	slices.SortFunc(out.Loads, func(a, b Load) int { return compareFold(a.Server, b.Server) })
	return nil
}

func compareFold(a, b string) int { return strings.Compare(foldCase(a), foldCase(b)) }

// isActive reports whether the server belongs to the pool and is not excluded.
func (p *pool) isActive(server string) bool {
	return slices.ContainsFunc(p.activeServers, func(n string) bool { return foldCase(n) == foldCase(server) })
}

// assignPrimaries returns the new primary server of each movable agent. before counts the movable
// agents that each server has now. Each server keeps as many of its agents as fit its share. It
// keeps the first ones by name, so that the same agents give the same plan.
func (p *pool) assignPrimaries(before map[string]int, groupOf map[string]int) []string {
	primaries := make([]string, len(p.movable))
	share := p.targetShares(before)
	assigned := map[string]int{}     // number of agents, by server
	hasGroup := map[[2]string]bool{} // the pairs of server and keep-apart group that have an agent
	groupKey := func(server string, a *Agent) ([2]string, bool) {
		g, is := groupOf[foldCase(a.Name)]
		return [2]string{foldCase(server), fmt.Sprint(g)}, is
	}
	assign := func(i int, server string) {
		primaries[i] = server
		assigned[foldCase(server)]++
		if k, is := groupKey(server, &p.movable[i]); is {
			hasGroup[k] = true
		}
	}
	allowed := func(i int, server string) bool {
		k, is := groupKey(server, &p.movable[i])
		return !is || !hasGroup[k]
	}

	for i := range p.movable {
		a := &p.movable[i]
		if p.isActive(a.Primary) && assigned[foldCase(a.Primary)] < share[foldCase(a.Primary)] && allowed(i, a.Primary) {
			assign(i, a.Primary)
		}
	}
	for i := range p.movable {
		if primaries[i] == "" {
			assign(i, p.chooseServer(func(s string) int {
				return share[foldCase(s)] - assigned[foldCase(s)]
			}, func(s string) bool { return allowed(i, s) }))
		}
	}
	return primaries
}

// chooseServer returns the allowed server with the most free capacity. If no server is allowed, it
// returns the first server.
func (p *pool) chooseServer(capacity func(server string) int, allowed func(server string) bool) string {
	best := p.activeServers[0]
	found := false
	for _, s := range p.activeServers {
		if !allowed(s) {
			continue
		}
		if !found || capacity(s) > capacity(best) {
			best = s
			found = true
		}
	}
	return best
}

// targetShares returns how many of the movable agents each server should have, by lower-case name.
// It counts the fixed load, so servers with fewer unmovable agents get more movable ones. Ties go
// to the servers that have more agents now, which needs the fewest moves.
//
// If all servers are within imbalanceThreshold of their share, and no agent has to leave an
// excluded server, it returns before.
func (p *pool) targetShares(before map[string]int) map[string]int {
	share := map[string]int{}
	for range p.movable {
		share[foldCase(p.leastLoaded(share, before))]++
	}

	for _, s := range p.activeServers {
		if off := before[foldCase(s)] - share[foldCase(s)]; float64(max(off,
			-off)) > imbalanceThreshold*float64(share[foldCase(s)]+p.fixedLoad[foldCase(s)])+1 {
			return share
		}
	}

	onActiveServers := 0
	for _, s := range p.activeServers {
		onActiveServers += before[foldCase(s)]
	}
	if onActiveServers == len(p.movable) {
		return before
	}
	return share
}

// leastLoaded returns the server that should get the next agent, given the shares so far. Among
// equally loaded servers, it prefers the one with the most current agents beyond its share.
func (p *pool) leastLoaded(share, before map[string]int) string {
	load := func(server string) int { return share[foldCase(server)] + p.fixedLoad[foldCase(server)] }
	surplus := func(server string) int { return before[foldCase(server)] - share[foldCase(server)] }

	least := ""
	for _, s := range p.activeServers {
		winsTie := load(s) == load(least) && surplus(s) > surplus(least)
		if least == "" || load(s) < load(least) || winsTie {
			least = s
		}
	}
	return least
}

// moveFor returns the move that makes the server named by to the agent's primary server. changed is
// false if the agent needs no change. The pool's other active servers become its failover servers.
// So does its old primary server, if that is excluded.
func (p *pool) moveFor(a Agent, to string) (m Move, changed bool) {
	if foldCase(to) == foldCase(a.Primary) && p.hasValidFailover(a) {
		return Move{}, false
	}
	failover := make([]string, 0, len(p.activeServers))
	for _, s := range p.activeServers {
		if foldCase(s) != foldCase(to) {
			failover = append(failover, s)
		}
	}
	if foldCase(to) != foldCase(a.Primary) && !p.isActive(a.Primary) {
		failover = append(failover, a.Primary)
	}
	return Move{ID: a.ID, Name: a.Name, From: a.Primary, FromFailover: a.Failover, To: to, ToFailover: failover}, true
}

// hasValidFailover reports whether the agent has failover servers, and each of them is an active
// server other than its primary.
func (p *pool) hasValidFailover(a Agent) bool {
	isInvalid := func(s string) bool { return !p.isActive(s) || foldCase(s) == foldCase(a.Primary) }
	return len(a.Failover) > 0 && !slices.ContainsFunc(a.Failover, isInvalid)
}

// indexGroups maps each agent's lower-case name to the index of its keep-apart group.
func indexGroups(groups [][]string) map[string]int {
	groupOf := map[string]int{}
	for i, group := range groups {
		for _, name := range group {
			groupOf[foldCase(name)] = i
		}
	}
	return groupOf
}

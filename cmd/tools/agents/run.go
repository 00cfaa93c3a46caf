package agents

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
)

// SCOM reads and changes the agents' servers. A call may block until ctx is done.
type SCOM interface {
	// Agents returns all agents, without their failover servers.
	Agents(ctx context.Context) ([]Agent, error)
	// Failover returns the failover servers of at most batchSize agents, by ID. SCOM needs one call
	// for each agent. Agents that SCOM no longer has are omitted.
	Failover(ctx context.Context, ids []string) (map[string][]string, error)
	// SetServers sets the agents' primary and failover servers. After an error, some or all of the
	// agents may have been changed.
	SetServers(ctx context.Context, ids []string, primary string, failover []string) error
}

const (
	batchSize = 50 // agents that are moved at the same time
	maxSilent = 2  // agents of a batch that may lose their heartbeat; a machine or two may be restarting
)

// DefaultSettleDelay is how long agents have to reach their new server. It suits SCOM's default,
// which reports an agent as silent after four missed heartbeats, one a minute. Waiting is the only
// test, because SCOM does not report that an agent has reached its new server.
const DefaultSettleDelay = 5 * time.Minute

// Progress reports how many of a plan's moves Run has processed.
type Progress struct {
	Done, Total int
	Waiting     bool // Run is waiting for agents to report to their new server
}

// Run applies the moves in batches, and stops if more than maxSilent agents of a batch lose their
// heartbeat. It skips an agent that somebody else has changed since the plan was made.
//
// After the first batch for each server, Run waits for settleDelay, to prove that the server is
// reachable. After later batches it waits only one heartbeat, a fifth of settleDelay, but still
// watches them for the full time. With a plan from MakePlan, an agent that cannot reach its new
// server still has the old one in its list.
func Run(ctx context.Context, scom SCOM, moves []Move, settleDelay time.Duration, onProgress func(Progress)) error {
	r := runner{scom: scom, settleDelay: settleDelay, reachable: map[string]bool{}}
	done := 0
	err := r.checkAgents(ctx)
	for _, batch := range splitIntoBatches(moves) {
		if err != nil {
			break
		}
		var moved bool
		if moved, err = r.applyBatch(ctx, batch); err != nil {
			break
		}
		done += len(batch)
		onProgress(Progress{Done: done, Total: len(moves), Waiting: moved})
		if moved {
			err = r.waitAndCheck(ctx, batch[0].To)
		} else {
			err = r.checkAgents(ctx)
		}
	}

	if err == nil && len(r.watched) > 0 {
		err = r.checkAgentsAfter(ctx, time.Until(r.watched[len(r.watched)-1].movedAt.Add(settleDelay)))
	}
	if err != nil {
		return fmt.Errorf("stopped after %d of %d agents: %w", done, len(moves), err)
	}
	return nil
}

// runner holds the state of one call of Run.
type runner struct {
	scom        SCOM
	settleDelay time.Duration
	reachable   map[string]bool  // servers whose first batch has kept its heartbeat, by lower-case name
	watched     []watchedBatch   // recently moved batches, oldest first
	agentsByID  map[string]Agent // as last read from SCOM, without failover servers
}

// watchedBatch is a batch of agents that were moved so recently that a lost heartbeat may not show
// yet.
type watchedBatch struct {
	ids     []string
	movedAt time.Time
}

// applyBatch sets the servers of a batch of agents, and reports whether their primary server has
// changed.
func (r *runner) applyBatch(ctx context.Context, batch []Move) (moved bool, err error) {
	var known []Agent
	for _, m := range batch {
		if a, is := r.agentsByID[m.ID]; is {
			known = append(known, a)
		}
	}
	if known, err = LoadFailover(ctx, r.scom, known, func(int, int) {}); err != nil {
		return false, err
	}

	ids := []string{}
	current := byID(known)
	for _, m := range batch {
		if a, is := current[m.ID]; is && a.hasServers(m.From, m.FromFailover) {
			ids = append(ids, m.ID)
		}
	}
	if len(ids) == 0 {
		return false, nil
	}

	if err := setServersVerified(ctx, r.scom, ids, batch[0]); err != nil {
		return false, err
	}
	if foldCase(batch[0].To) == foldCase(batch[0].From) { // only the failover lists have changed
		return false, nil
	}
	// Do not watch agents that were already silent before the move.
	ids = slices.DeleteFunc(ids, func(id string) bool { return r.agentsByID[id].Silent })
	r.watched = append(r.watched, watchedBatch{ids: ids, movedAt: time.Now()})
	return true, nil
}

// waitAndCheck gives the moved agents time to reach the server, and then checks their heartbeats.
func (r *runner) waitAndCheck(ctx context.Context, server string) error {
	delay := r.settleDelay / 5
	if !r.reachable[foldCase(server)] {
		delay = r.settleDelay
	}
	if err := r.checkAgentsAfter(ctx, delay); err != nil {
		return err
	}
	r.reachable[foldCase(server)] = true
	return nil
}

// checkAgents reads the agents again. It fails if more than maxSilent agents of a watched batch
// have no heartbeat.
func (r *runner) checkAgents(ctx context.Context) error {
	current, err := r.scom.Agents(ctx)
	if err != nil {
		return err
	}
	r.agentsByID = byID(current)

	for _, w := range r.watched {
		var silent []string
		for _, id := range w.ids {
			if r.agentsByID[id].Silent {
				silent = append(silent, r.agentsByID[id].Name)
			}
		}
		if len(silent) > maxSilent {
			return fmt.Errorf("%d of %d agents have had no heartbeat since they were moved: %s",
				len(silent), len(w.ids), strings.Join(silent[:min(len(silent), 10)], ", "))
		}
	}
	r.watched = slices.DeleteFunc(r.watched, func(w watchedBatch) bool { return time.Since(w.movedAt) >= r.settleDelay })
	return nil
}

func (r *runner) checkAgentsAfter(ctx context.Context, d time.Duration) error {
	if !retry.Sleep(ctx, d) {
		return ctx.Err()
	}
	return r.checkAgents(ctx)
}

// splitIntoBatches groups the moves into batches that one call can make. The moves of a batch have
// the same old primary server and the same new servers.
func splitIntoBatches(moves []Move) [][]Move {
	var batches [][]Move
	lastBatchByKey := map[string]int{}
	for _, m := range moves {
		key := foldCase(m.From) + "\n" + foldCase(m.To) + "\n" + foldCase(strings.Join(m.ToFailover, "\n"))
		i, is := lastBatchByKey[key]
		if !is || len(batches[i]) == batchSize {
			i = len(batches)
			lastBatchByKey[key] = i
			batches = append(batches, nil)
		}
		batches[i] = append(batches[i], m)
	}
	return batches
}

// setServersVerified gives the agents the new servers of m. If the call fails, its effect is
// unknown, so it reads the agents again, and succeeds if all of them have the new servers.
func setServersVerified(ctx context.Context, scom SCOM, ids []string, m Move) error {
	err := scom.SetServers(ctx, ids, m.To, m.ToFailover)
	if err == nil {
		return nil
	}

	current, readErr := scom.Agents(ctx)
	if readErr == nil {
		current = slices.DeleteFunc(current, func(a Agent) bool { return !slices.Contains(ids, a.ID) })
		current, readErr = LoadFailover(ctx, scom, current, func(int, int) {})
	}
	if readErr != nil {
		return errors.Join(err, fmt.Errorf("and whether it was done is not known: %w", readErr))
	}

	agents := byID(current)
	changed := 0
	for _, id := range ids {
		if a := agents[id]; a.hasServers(m.To, m.ToFailover) {
			changed++
		}
	}
	if changed == len(ids) {
		return nil
	}
	return fmt.Errorf("%d of %d agents got their new servers: %w", changed, len(ids), err)
}

// LoadFailover returns the agents with their failover servers filled in, and calls onProgress after
// each batch. Agents that SCOM no longer has are omitted.
func LoadFailover(ctx context.Context, scom SCOM, agents []Agent, onProgress func(done, total int)) ([]Agent, error) {
	loaded := make([]Agent, 0, len(agents))
	done := 0
	for batch := range slices.Chunk(agents, batchSize) {
		ids := lists.Map(batch, func(a Agent) string { return a.ID })
		failovers, err := scom.Failover(ctx, ids)
		if err != nil {
			return nil, fmt.Errorf("read the failover servers after %d of %d agents: %w", done, len(agents), err)
		}
		for _, a := range batch {
			if list, is := failovers[a.ID]; is {
				a.Failover = list
				loaded = append(loaded, a)
			}
		}
		done += len(batch)
		onProgress(done, len(agents))
	}
	return loaded, nil
}

func byID(all []Agent) map[string]Agent {
	m := make(map[string]Agent, len(all))
	for _, a := range all {
		m[a.ID] = a
	}
	return m
}

// hasServers reports whether the agent has exactly these servers. It ignores letter case, and the
// order of the failover servers, which SCOM may change.
func (a Agent) hasServers(primary string, failover []string) bool {
	return foldCase(a.Primary) == foldCase(primary) && slices.Equal(foldAndSort(a.Failover), foldAndSort(failover))
}

func foldAndSort(names []string) []string {
	all := lists.Map(names, foldCase)
	slices.Sort(all)
	return all
}

// PlanUndo returns a plan that reverses the moves. It skips agents that somebody has changed since.
func PlanUndo(moves []Move, current []Agent) *Plan {
	p := &Plan{Moves: []Move{}, Skipped: []SkippedAgent{}, Loads: []Load{}}
	agents := byID(current)
	for _, m := range moves {
		a, is := agents[m.ID]
		switch {
		case !is:
			p.Skipped = append(p.Skipped, SkippedAgent{Name: m.Name, Reason: "it is no longer in SCOM"})
		case a.hasServers(m.From, m.FromFailover): // never moved, or already moved back
		case !a.hasServers(m.To, m.ToFailover):
			p.Skipped = append(p.Skipped, SkippedAgent{Name: m.Name, Reason: "its servers were changed since"})
		default:
			p.Moves = append(p.Moves, Move{
				ID:           m.ID,
				Name:         m.Name,
				From:         m.To,
				FromFailover: m.ToFailover,
				To:           m.From,
				ToFailover:   m.FromFailover,
			})
		}
	}
	return p
}

package agents

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// group is a management group with faults.
type group struct {
	agents  []Agent
	calls   int
	lists   int // of fail-over servers that were read
	most    int // agents in one call
	silent  int // how many fall silent in each move
	fail    int // the call that fails, from 1
	half    bool
	applies bool // the call that fails does its work all the same
}

func (g *group) Agents(context.Context) ([]Agent, error) {
	all := slices.Clone(g.agents)
	for i := range all {
		all[i].Failover = nil
	}
	return all, nil
}

func (g *group) Failover(_ context.Context, ids []string) (map[string][]string, error) {
	g.lists += len(ids)
	lists := map[string][]string{}
	for _, a := range g.agents {
		if slices.Contains(ids, a.ID) {
			lists[a.ID] = a.Failover
		}
	}
	return lists, nil
}

func (g *group) SetServers(_ context.Context, ids []string, primary string, failover []string) error {
	g.calls++
	g.most = max(g.most, len(ids))
	if g.calls == g.fail && !g.applies && !g.half {
		return errors.New("refused")
	}
	if slices.Contains(failover, primary) {
		return errors.New("the failover server cannot be the same as the primary server")
	}
	for n, id := range ids {
		if g.calls == g.fail && g.half && n >= len(ids)/2 {
			break
		}
		i := slices.IndexFunc(g.agents, func(a Agent) bool { return a.ID == id })
		g.agents[i].Primary, g.agents[i].Failover = primary, failover
		g.agents[i].Silent = n < g.silent
	}
	if g.calls == g.fail {
		return errors.New("connection lost")
	}
	return nil
}

func uneven(t *testing.T) (*group, *Plan) {
	t.Helper()
	servers := serversOf(4, 0)
	all := evenly(600, servers[:3])
	p, err := MakePlan(all, servers, Options{})
	if err != nil || len(p.Moves) != 150 {
		t.Fatalf("got %d moves, %v", len(p.Moves), err)
	}
	return &group{agents: all}, p
}

func TestAPlanIsCarriedOutInStepsAndUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, p := uneven(t)
		was := slices.Clone(g.agents)
		start, told := time.Now(), 0
		if err := Run(t.Context(), g, p.Moves, DefaultSettleDelay, func(x Progress) { told = x.Done }); err != nil {
			t.Fatal(err)
		}
		// The first have the whole time, the others follow after a heartbeat, and the last have the whole time again.
		if took := DefaultSettleDelay + time.Duration(g.calls-2)*DefaultSettleDelay/5 + DefaultSettleDelay; told != 150 ||
			g.most > batchSize || time.Since(start) != took {
			t.Errorf("%d moved in %d calls of up to %d in %v", told, g.calls, g.most, time.Since(start))
		}
		if g.lists != 150 {
			t.Errorf("%d lists of fail-over servers were read, want one for each agent that moves", g.lists)
		}
		g.agents[slices.IndexFunc(g.agents, func(a Agent) bool { return a.ID == p.Moves[0].ID })].Failover = []string{"MS9"} // by somebody else
		undo := PlanUndo(p.Moves, g.agents)
		if len(undo.Moves) != 149 || len(undo.Skipped) != 1 {
			t.Fatalf("undo has %d moves and leaves %+v", len(undo.Moves), undo.Skipped)
		}
		if err := Run(t.Context(), g, undo.Moves, DefaultSettleDelay, func(Progress) {}); err != nil {
			t.Fatal(err)
		}
		for i, a := range g.agents {
			if a.ID != p.Moves[0].ID && !a.hasServers(was[i].Primary, was[i].Failover) {
				t.Errorf("%+v was %+v", a, was[i])
			}
		}
	})
}

func TestARunStopsWhereAgentsFallSilentOrSCOMRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(g *group)
		says   string // empty: it goes on
		calls  int
	}{
		"three of fifty are silent":        {func(g *group) { g.silent = 3 }, "3 of 50 agents have had no heartbeat", 1},
		"two of fifty are silent":          {func(g *group) { g.silent = 2 }, "", 3},
		"refused":                          {func(g *group) { g.fail = 2 }, "stopped after 50 of 150 agents: 0 of 50 agents got their new servers: refused", 2},
		"lost, and done":                   {func(g *group) { g.fail, g.applies = 2, true }, "", 3},
		"lost in the middle of the agents": {func(g *group) { g.fail, g.half = 2, true }, "25 of 50", 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, p := uneven(t)
			c.change(g)
			err := Run(t.Context(), g, p.Moves, DefaultSettleDelay, func(Progress) {})
			if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) || g.calls != c.calls {
				t.Errorf("%s: got %v after %d calls", name, err, g.calls)
			}
		})
	}
}

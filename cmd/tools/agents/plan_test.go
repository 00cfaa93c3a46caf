package agents

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func serversOf(n, gateways int) []Server {
	var all []Server
	for i := range n {
		all = append(all, Server{Name: fmt.Sprintf("MS%d.example.com", i+1)})
	}
	for i := range gateways {
		all = append(all, Server{Name: fmt.Sprintf("gw%d.example.com", i+1), Gateway: true})
	}
	return all
}

// follow is how the agents are after a plan was carried out.
func follow(all []Agent, p *Plan) []Agent {
	all = slices.Clone(all)
	for _, m := range p.Moves {
		i := slices.IndexFunc(all, func(a Agent) bool { return a.ID == m.ID })
		all[i].Primary, all[i].Failover = m.To, m.ToFailover
	}
	return all
}

// randomGroup is a management group as people have it: uneven, with lists that SCOM or a script has left behind.
func randomGroup(r *rand.Rand) ([]Agent, []Server, Options) {
	servers := serversOf(2+r.IntN(5), r.IntN(4))
	var o Options
	if gateways := servers[slices.IndexFunc(append(servers, Server{Gateway: true}), func(s Server) bool { return s.Gateway }):]; len(gateways) > 1 {
		site := []string{}
		for _, g := range gateways {
			site = append(site, strings.ToUpper(g.Name))
		}
		o.Sites = [][]string{site}
	}
	if servers[2%len(servers)].Name == "MS3.example.com" && r.IntN(2) == 0 {
		o.Exclude = []string{"ms3.EXAMPLE.com"}
	}
	all := make([]Agent, r.IntN(400))
	for i := range all {
		s := servers[min(r.IntN(len(servers)), r.IntN(len(servers)))]
		all[i] = Agent{ID: fmt.Sprint(i), Name: fmt.Sprintf("srv%03d", r.IntN(1000)), Primary: s.Name, Health: "Success"}
		for _, f := range servers {
			if r.IntN(2) == 0 && f.Gateway == s.Gateway {
				all[i].Failover = append(all[i].Failover, f.Name)
			}
		}
		switch r.IntN(20) {
		case 0:
			all[i].AssignedByAD = true
		case 1:
			all[i].Silent = true
		case 2:
			all[i].Health = "Uninitialized"
		}
	}
	return all, servers, o
}

func TestPlansOfRandomGroups(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		all, servers, o := randomGroup(r)
		p, err := MakePlan(all, servers, o)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		check := func(p *Plan) {
			t.Helper()
			for _, m := range p.Moves {
				known := append([]string{m.To}, m.ToFailover...)
				switch {
				case !slices.Contains(known, m.From):
					t.Fatalf("seed %d: %+v: the agent loses every server that it knows for sure", seed, m)
				case len(m.ToFailover) == 0 || slices.Contains(m.ToFailover, m.To):
					t.Fatalf("seed %d: %+v: no good list", seed, m)
				case strings.HasPrefix(m.To, "gw") != strings.HasPrefix(m.From, "gw"):
					t.Fatalf("seed %d: %+v: between gateways and management servers", seed, m)
				case m.To == "MS3.example.com" && o.Exclude != nil:
					t.Fatalf("seed %d: %+v: to an excluded server", seed, m)
				}
			}
		}
		check(p)
		after := follow(all, p)
		again, err := MakePlan(after, servers, o)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		check(again)
		if (len(again.Moves) > 0) != p.NeedsSecondPlan {
			t.Fatalf("seed %d: a second plan has %d moves, and the first one says %v", seed, len(again.Moves), p.NeedsSecondPlan)
		}
		for _, m := range again.Moves {
			if m.From != m.To {
				t.Fatalf("seed %d: the second plan moves %+v", seed, m)
			}
		}
		after = follow(after, again)
		if third, err := MakePlan(after, servers, o); err != nil || len(third.Moves) > 0 {
			t.Fatalf("seed %d: the third plan has %d moves, %v", seed, len(third.Moves), err)
		}
		for i := range after {
			touched := after[i].Primary != all[i].Primary || !slices.Equal(after[i].Failover, all[i].Failover)
			if touched && reasonNotToMove(&all[i]) != "" {
				t.Fatalf("seed %d: %+v was touched", seed, all[i])
			}
		}
		for _, l := range p.Loads {
			for _, other := range p.Loads {
				same := strings.HasPrefix(l.Server, "gw") == strings.HasPrefix(other.Server, "gw")
				excluded := o.Exclude != nil && (l.Server+other.Server != strings.ReplaceAll(l.Server+other.Server, "ms3", "") || strings.Contains(l.Server+other.Server, "MS3"))
				if most := max(2*imbalanceThreshold*float64(other.After)+4, 0); same && !excluded && float64(l.After-other.After) > most && movable(all, l.Server) > 0 {
					t.Fatalf("seed %d: %s has %d agents and %s %d", seed, l.Server, l.After, other.Server, other.After)
				}
			}
		}
	}
}

// movable is how many agents could leave the server.
func movable(all []Agent, server string) (n int) {
	for i := range all {
		if all[i].Primary == server && reasonNotToMove(&all[i]) == "" {
			n++
		}
	}
	return n
}

func evenly(n int, servers []Server) []Agent {
	all := make([]Agent, n)
	for i := range all {
		s := servers[i%len(servers)]
		all[i] = Agent{ID: fmt.Sprint(i), Name: fmt.Sprintf("srv%05d", i), Primary: s.Name, Health: "Success"}
		for _, f := range servers {
			if f != s {
				all[i].Failover = append(all[i].Failover, f.Name)
			}
		}
	}
	return all
}

func TestOnlyTheSurplusMoves(t *testing.T) {
	servers := serversOf(4, 0)
	all := evenly(300, servers[:3]) // the fourth server is new
	for i := range all {
		all[i].Failover = append(all[i].Failover, servers[3].Name)
	}
	p, err := MakePlan(all, servers, Options{})
	if err != nil || len(p.Moves) != 75 {
		t.Fatalf("got %d moves, %v; want 75", len(p.Moves), err)
	}
	for _, m := range p.Moves {
		if m.To != "MS4.example.com" {
			t.Errorf("%+v", m)
		}
	}
}

func TestASmallDifferenceMovesNobody(t *testing.T) {
	servers := serversOf(3, 0)
	all := evenly(300, servers)
	all[0].Primary, all[0].Failover = servers[1].Name, []string{servers[0].Name}
	if p, err := MakePlan(all, servers, Options{}); err != nil || len(p.Moves) > 0 {
		t.Errorf("got %+v, %v", p, err)
	}
}

func TestTheNodesOfAClusterAreKeptApart(t *testing.T) {
	servers := serversOf(3, 0)
	all := evenly(30, servers)
	for i := range 3 { // all on the first server
		all[i].Primary, all[i].Failover = servers[0].Name, []string{servers[1].Name, servers[2].Name}
	}
	o := Options{KeepApart: [][]string{{"SRV00000", "srv00001", "srv00002"}}}
	p, err := MakePlan(all, servers, o)
	if err != nil {
		t.Fatal(err)
	}
	after := follow(all, p)
	if after[0].Primary == after[1].Primary || after[1].Primary == after[2].Primary || after[0].Primary == after[2].Primary {
		t.Errorf("got %s, %s, %s", after[0].Primary, after[1].Primary, after[2].Primary)
	}
}

func TestPlansThatWouldNotOutliveTheLossOfAServerAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		agents, servers int
		o               Options
		says            string
	}{
		"too many agents":        {7000, 3, Options{}, "SCOM supports 3000"},
		"one server":             {10, 1, Options{}, "at least two"},
		"an unknown name":        {10, 3, Options{Exclude: []string{"ms9"}}, `no server "ms9"`},
		"a site without gateway": {10, 3, Options{Sites: [][]string{{"MS1.example.com"}}}, "not a SCOM gateway server"},
	} {
		servers := serversOf(c.servers, 0)
		if _, err := MakePlan(evenly(c.agents, servers), servers, c.o); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestAgentsToKeepApartMustExist(t *testing.T) {
	servers := serversOf(2, 0)
	all := []Agent{{ID: "1", Name: "srv5.example.com", Primary: servers[0].Name}, {ID: "2", Name: "srv6.example.com", Primary: servers[0].Name}}
	for name, want := range map[string]string{"SRV6": "such as srv6.example.com", "srv7.example.com": `no agent "srv7.example.com"`} {
		_, err := MakePlan(all, servers, Options{KeepApart: [][]string{{"srv5.example.com", name}}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
}

func TestASiteIsSpreadBesideASingleManagementServer(t *testing.T) {
	servers := serversOf(1, 2)
	all := evenly(100, servers[:2]) // half of them on the first gateway
	site := Options{Sites: [][]string{{servers[1].Name, servers[2].Name}}}
	p, err := MakePlan(all, servers, site)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Skipped) != 50 || !strings.Contains(p.Skipped[0].Reason, "one server or none") || len(p.Loads) != 2 ||
		p.Loads[0].After != 25 || p.Loads[1].After != 25 {
		t.Errorf("got the loads %+v, and %d agents left", p.Loads, len(p.Skipped))
	}
	if _, err := MakePlan(all, servers, Options{}); err == nil {
		t.Error("a plan in which nothing can be spread is not refused")
	}
	site.Exclude = []string{servers[0].Name}
	if _, err := MakePlan(all, servers, site); err == nil {
		t.Error("an excluded server keeps its agents, and the plan is not refused")
	}
}

package page

import (
	"cmp"
	"html/template"
	"net/url"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// row is a SCOM server, a node or a destination at a glance. Every page takes its state words from here, so that no two disagree.
type row struct {
	Name, URL string
	state
	Detail string
}

// state is a word with its tone. The template "state" in layout.html shows it.
type state struct {
	Tone tone
	Word string
}

// tone is a class in page.css.
type tone string

const (
	toneBad     tone = "failing"
	toneWarning tone = "caution"
	toneGood    tone = "ok"
	toneIdle    tone = "unknown"
)

// Sign is a shape for each tone, so that colour alone never tells the state.
func (t tone) Sign() template.HTML {
	shape := `<circle cx="8" cy="8" r="5.5" fill="none" stroke="currentColor" stroke-width="1.5"/>`
	switch t {
	case toneBad:
		shape = `<path d="M2 2H14V14H2z"/>`
	case toneWarning:
		shape = `<path d="M8 1 15 14H1z"/>`
	case toneGood:
		shape = `<circle cx="8" cy="8" r="6.5"/>`
	case toneIdle:
	}
	return template.HTML(`<svg viewBox="0 0 16 16" aria-hidden="true">` + shape + `</svg>`)
}

// worstFirst orders rows with a problem before the others, which keep their order.
func worstFirst(rows []row) []row {
	urgency := map[tone]int{toneBad: 2, toneWarning: 1}
	slices.SortStableFunc(rows, func(a, b row) int { return urgency[b.Tone] - urgency[a.Tone] })
	return rows
}

var (
	stateConnected = state{toneGood, "Connected"}
	stateDown      = state{toneBad, "Down"}
	stateStandby   = state{toneIdle, "Standby"}
	stateUnknown   = state{toneIdle, "Unknown"}
)

// serverState is that of a SCOM server, or of one server of a destination.
func serverState(reported string, inUse, anotherInUse bool) state {
	switch {
	case reported == "failing":
		return stateDown
	case inUse && reported == "ok":
		return stateConnected
	case !inUse && anotherInUse:
		return stateStandby
	}
	return stateUnknown
}

func scomRows(s *v1.Status) []row {
	used := slices.ContainsFunc(s.SCOM, func(c v1.Console) bool { return c.InUse })
	var rows []row
	for _, c := range s.SCOM {
		r := row{Name: c.Name, URL: "/cluster#scom", state: serverState(c.State, c.InUse, used)}
		switch {
		case r.state == stateDown:
			r.Detail = cmp.Or(c.Brief, c.LastError)
		case r.state == stateStandby && c.State == "reachable":
			r.Detail = "reachable again"
		case r.state == stateStandby:
			r.Detail = "used if the active server fails"
		case !c.LastOK.IsZero():
			r.Detail = "polled " + ago(s.Time, c.LastOK)
		default:
			r.Detail = unknownWhy(s)
		}
		rows = append(rows, r)
	}
	return rows
}

// unknownWhy says why this node knows nothing of a server.
func unknownWhy(s *v1.Status) string {
	switch s.Leader {
	case "":
		return "there is no leader"
	case s.Node:
		return "no response yet"
	}
	return "known to the leader, " + s.Leader
}

func nodeRows(s *v1.Status) []row {
	var rows []row
	for _, m := range s.Members {
		r := row{Name: m.Node, URL: m.URL}
		r.state, r.Detail = nodeState(s, m)
		if m.Node == s.Node {
			r.URL, r.Detail = "", human.Join(" · ", "this node", r.Detail)
		}
		if r.Word != m.Role {
			r.Detail = human.Join(" · ", m.Role, r.Detail)
		}
		rows = append(rows, r)
	}
	return rows
}

// inContact is how long a member may be out of contact without a fault, such as one that is in no node.json. The verdict allows the same.
const inContact = 10 * time.Second

func nodeState(s *v1.Status, m v1.Member) (state, string) {
	switch {
	case m.Fault != "" || m.Part == v1.PartAway || m.Node != s.Node && s.Time.Sub(m.LastContact) >= inContact:
		unreachable := state{toneBad, "Unreachable"}
		if m.Maintenance { // somebody has planned it
			unreachable = state{toneWarning, "Maintenance"}
		}
		if m.LastContact.IsZero() {
			return unreachable, "no contact yet"
		}
		return unreachable, "last contact " + ago(s.Time, m.LastContact)
	case m.Node == s.Node && s.Store.Fault != "":
		return state{toneBad, "Disk failed"}, ""
	case m.Leader && len(s.Changes) > 0 && s.Changes[0].Node == m.Node:
		return state{toneGood, "Leader"}, "leader for " + lasting(s.Time, s.Changes[0].At)
	case m.Leader:
		return state{toneGood, "Leader"}, ""
	case m.Maintenance:
		return state{toneWarning, "Maintenance"}, "does not become leader"
	case m.Part == v1.PartWithout:
		return state{toneWarning, "Not ready"}, "cannot reach etcd"
	case m.NotReady != "":
		return state{toneWarning, "Not ready"}, m.NotReady
	case !m.Voter:
		return state{toneWarning, "Not ready"}, "has no vote"
	case m.Slow != "":
		return state{toneWarning, "Slow"}, "its machine is overloaded"
	case m.Role == "Witness":
		return state{toneIdle, "Witness"}, "only votes"
	case s.Leader == "":
		return stateStandby, "waits for a leader"
	}
	return stateStandby, "ready for a failover"
}

// destination is what the status has of one destination.
type destination struct {
	Name      string
	Servers   []v1.LAM
	Pipelines []v1.Pipeline
}

// destinationsOf groups servers and pipelines by destination, in the order of the settings.
func destinationsOf(s *v1.Status) []destination {
	var all []destination
	named := func(name string) *destination {
		i := slices.IndexFunc(all, func(d destination) bool { return d.Name == name })
		if i < 0 {
			i, all = len(all), append(all, destination{Name: name})
		}
		return &all[i]
	}
	for _, l := range s.LAMs {
		d := named(l.Destination)
		d.Servers = append(d.Servers, l)
	}
	for _, p := range s.Pipelines {
		_, name, _ := strings.Cut(p.Name, "/")
		d := named(name)
		d.Pipelines = append(d.Pipelines, p)
	}
	return all
}

// destinationRows has failing destinations first.
func destinationRows(s *v1.Status) []row {
	var rows []row
	for _, d := range destinationsOf(s) {
		rows = append(rows, d.row(s))
	}
	return worstFirst(rows)
}

// isOther reports whether a destination of this type is no LAM. An older leader names no type.
func isOther(kind string) bool { return kind != "" && kind != "lam" }

var products = map[string]string{
	"": "Moogsoft", "lam": "Moogsoft", "webhook": "Webhook", "pagerduty": "PagerDuty", "servicenow": "ServiceNow", "slack": "Slack", "teams": "Teams",
	"alertmanager": "Alertmanager", "apex-aiops": "APEX AIOps", "azure-logs": "Azure Monitor Logs",
}

// Product is the type of the destination for people. An older leader names no type, and has only LAMs.
func (d destination) Product() string {
	if len(d.Servers) == 0 {
		return ""
	}
	return cmp.Or(products[d.Servers[0].Type], d.Servers[0].Type)
}

// onTheWay is how long a change may wait before its destination counts as behind. The verdict allows the same.
const onTheWay = 10 * time.Second

// progress sums up the pipelines of a destination.
type progress struct {
	running, lagKnown, moreWaiting    bool
	waiting, onHold, parked, retrying int
	lag                               time.Duration
	lastSent                          time.Time
	phases                            map[string]bool
}

func (d destination) progress(s *v1.Status) progress {
	hasAlerts := slices.ContainsFunc(d.Pipelines, func(p v1.Pipeline) bool { return p.Phase != "" && !p.OfEvents() })
	g := progress{lagKnown: true, phases: map[string]bool{}}
	for _, p := range d.Pipelines {
		g.running, g.phases[p.Phase] = g.running || p.Phase != "", true
		g.waiting, g.onHold, g.parked = g.waiting+p.Flow.Waiting, g.onHold+p.OnHold, g.parked+p.Parked
		if p.LastSent.After(g.lastSent) {
			g.lastSent = p.LastSent
		}
		// Events are polled less often, so next to alerts their lag counts only if something holds them up.
		if routine := p.Phase == "idle" || p.Phase == "polling"; p.Phase != "" && (!p.OfEvents() || !hasAlerts || !routine) {
			g.lagKnown, g.moreWaiting = g.lagKnown && p.LagKnown, g.moreWaiting || p.Flow.MoreWaiting
			g.lag = max(g.lag, time.Duration(min(p.LagSeconds, 1e9)*float64(time.Second)))
		}
		for _, a := range s.SetAside.Oldest {
			if a.Pipeline == p.Name {
				g.retrying++
			}
		}
	}
	return g
}

// backlog says how much waits, and for how long.
func (g progress) backlog() string {
	switch {
	case !g.running:
		return "backlog unknown"
	case !g.lagKnown:
		return "SCOM has not been read completely yet"
	case g.waiting == 0 && g.moreWaiting && g.lag < onTheWay:
		return "changes may be waiting in SCOM"
	case g.waiting == 0 && g.moreWaiting:
		return "SCOM was read up to " + human.Duration(g.lag) + " ago"
	case g.waiting == 0:
		return "nothing waiting"
	case g.moreWaiting:
		return "at least " + human.Number(g.waiting) + " waiting · oldest " + human.Duration(g.lag)
	}
	return human.Number(g.waiting) + " waiting · oldest " + human.Duration(g.lag)
}

func (d destination) row(s *v1.Status) row {
	r := row{Name: d.Name, URL: "/destinations#d-" + url.PathEscape(d.Name)}
	r.state, r.Detail = d.state(s)
	r.Detail = human.Join(" · ", d.Product(), r.Detail)
	return r
}

// state says "Up to date" only under an OK verdict: some findings, such as alerts that have vanished from SCOM, show in no pipeline.
// The phases are the values in the JSON.
func (d destination) state(s *v1.Status) (state, string) {
	g := d.progress(s)
	failing := slices.DeleteFunc(slices.Clone(d.Servers), func(l v1.LAM) bool { return l.State != "failing" })
	last := "no alert sent yet"
	if !g.lastSent.IsZero() {
		last = "last alert " + ago(s.Time, g.lastSent)
	}
	if g.onHold > 0 {
		last = human.Number(g.onHold) + " on hold · " + last
	}
	switch {
	case g.phases["waiting for the LAM"] || g.phases["waiting for the destination"] || slices.ContainsFunc(failing, func(l v1.LAM) bool { return l.InUse }):
		return stateDown, g.backlog()
	case s.Leader == "":
		return state{toneWarning, "Waiting"}, unknownWhy(s)
	case !g.running:
		return stateUnknown, unknownWhy(s)
	case g.phases["blocked"] || g.phases["stopped"]:
		return state{toneBad, "Blocked"}, g.backlog()
	case g.phases["waiting for SCOM"]:
		return state{toneWarning, "Waiting for SCOM"}, last
	case g.phases["waiting for the cluster"]:
		return state{toneWarning, "Waiting"}, "the cluster cannot store the cursor"
	case g.phases["rate-limited"]:
		return state{toneWarning, "Rate-limited"}, g.backlog()
	case g.retrying > 0:
		return state{toneWarning, "Retrying"}, g.backlog()
	case g.parked > 0:
		return state{toneWarning, "Rejected"}, human.Number(g.parked) + " parked"
	case g.phases["first read"] || g.phases["catching up"] || !g.lagKnown || g.moreWaiting || g.waiting > 0 && g.lag >= onTheWay:
		return state{toneIdle, "Catching up"}, g.backlog()
	case len(failing) > 0:
		return state{toneWarning, "Connected"}, failing[0].Name + " is down"
	case s.Verdict.Level == v1.OK:
		return state{toneGood, "Up to date"}, last
	case slices.ContainsFunc(d.Servers, func(l v1.LAM) bool { return l.State == "ok" }):
		return stateConnected, last
	}
	return state{toneIdle, "Idle"}, last
}

package page

import (
	"cmp"
	"html/template"
	"net/url"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// statusRow summarises a SCOM server, a node or a destination in one line.
type statusRow struct {
	Name, URL string
	state
	Detail string
}

// state is a state's label and colour. The template "state" in layout.html displays it.
type state struct {
	Tone tone
	Word string
}

// tone is the name of the CSS class that colours a state.
type tone string

const (
	toneBad     = tone(v1.ConditionFailing)
	toneWarning = tone(v1.ConditionCaution)
	toneGood    = tone(v1.ConditionOK)
	toneIdle    = tone(v1.ConditionUnknown)
)

// Icon returns the tone's icon, so that a state can be recognised without its colour.
func (t tone) Icon() template.HTML {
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

// sortWorstFirst sorts rows in place so that rows with a problem come first, and returns them. The
// sort is stable.
func sortWorstFirst(rows []statusRow) []statusRow {
	urgency := map[tone]int{toneBad: 2, toneWarning: 1}
	slices.SortStableFunc(rows, func(a, b statusRow) int { return urgency[b.Tone] - urgency[a.Tone] })
	return rows
}

var (
	stateConnected = state{Tone: toneGood, Word: "Connected"}
	stateDown      = state{Tone: toneBad, Word: "Down"}
	stateStandby   = state{Tone: toneIdle, Word: "Standby"}
	stateUnknown   = state{Tone: toneIdle, Word: "Unknown"}
)

// serverState returns the state of a SCOM server, or of one server of a destination.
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

func consoleState(s *v1.Status, c v1.Console) state {
	return serverState(c.State, c.InUse, slices.ContainsFunc(s.SCOM, func(o v1.Console) bool { return o.InUse }))
}

func scomRows(s *v1.Status) []statusRow {
	var rows []statusRow
	for _, c := range s.SCOM {
		row := statusRow{Name: c.Name, URL: "/system", state: consoleState(s, c)}
		switch {
		case row.state == stateDown:
			row.Detail = cmp.Or(c.Brief, c.LastError)
		case row.state == stateStandby && c.State == "reachable":
			row.Detail = "reachable again"
		case row.state == stateStandby:
			row.Detail = "used if the active server fails"
		case !c.LastOK.IsZero():
			row.Detail = "polled " + human.Ago(s.Time, c.LastOK)
		default:
			row.Detail = s.WhyUnknown()
		}
		rows = append(rows, row)
	}
	return rows
}

func nodeRows(s *v1.Status) []statusRow {
	var rows []statusRow
	for _, m := range s.Members {
		row := statusRow{Name: m.Label(), URL: m.URL}
		row.state, row.Detail = nodeState(s, m)
		if m.Node == s.Node {
			row.URL = ""
			row.Detail = human.Join(" · ", "this node", row.Detail)
		}
		if row.Word != m.Role {
			row.Detail = human.Join(" · ", m.Role, row.Detail)
		}
		if m.Leader && len(s.Members) == 1 && s.Store.Fault == "" { // "Leader" means nothing for a single node
			row.Word = "Running"
			row.Detail = "this node"
		}
		rows = append(rows, row)
	}
	return rows
}

// maxContactAge is how long a member may be silent before it is shown as unreachable. It matters
// for a member without a Fault, such as a member that no node.json lists. The status's Verdict uses
// the same limit.
const maxContactAge = 10 * time.Second

// nodeState returns a member's state, and a detail to show next to it.
func nodeState(s *v1.Status, m v1.Member) (state, string) {
	isSilent := m.Node != s.Node && s.Time.Sub(m.LastContact) >= maxContactAge
	switch {
	case m.Retired != "":
		return state{Tone: toneIdle, Word: "Retired"}, m.Fault
	case m.Fault != "" || m.Part == v1.PartAway || isSilent:
		unreachable := state{Tone: toneBad, Word: "Unreachable"}
		if m.Maintenance { // the outage is planned
			unreachable = state{Tone: toneWarning, Word: "Maintenance"}
		}
		if m.LastContact.IsZero() {
			return unreachable, "no contact yet"
		}
		return unreachable, "last contact " + human.Ago(s.Time, m.LastContact)
	case m.Node == s.Node && s.Store.Fault != "":
		return state{Tone: toneBad, Word: "Disk failed"}, ""
	case m.Leader && len(s.Changes) > 0 && s.Changes[0].Node == m.Node:
		return state{Tone: toneGood, Word: "Leader"}, "leader for " + elapsedText(s.Time, s.Changes[0].At)
	case m.Leader:
		return state{Tone: toneGood, Word: "Leader"}, ""
	case m.Maintenance:
		return state{Tone: toneWarning, Word: "Maintenance"}, "does not become leader"
	case m.Part == v1.PartWithout:
		return state{Tone: toneWarning, Word: "Not ready"}, "cannot reach etcd"
	case m.NotReady != "":
		return state{Tone: toneWarning, Word: "Not ready"}, m.NotReady
	case !m.Voter:
		return state{Tone: toneWarning, Word: "Not ready"}, "has no vote"
	case m.Slow != "":
		return state{Tone: toneWarning, Word: "Slow"}, "its machine is overloaded"
	case m.Role == "Witness":
		return state{Tone: toneIdle, Word: "Witness"}, "only votes"
	case s.Leader == "":
		return stateStandby, "waits for a leader"
	case s.Member(s.Leader).WhyUnsafe != "":
		return stateStandby, "could not continue without the leader"
	}
	return stateStandby, "ready for a failover"
}

// destinationState converts the state that the status reports for a destination into a label and a
// colour. The status has three names for a healthy state, and the pages show all as "Up to date".
func destinationState(d v1.Destination) state {
	switch {
	case d.Condition == v1.ConditionOK || d.State == "Idle":
		return state{Tone: toneGood, Word: "Up to date"}
	case d.State == "Connected": // one of its servers is down
		return state{Tone: toneWarning, Word: "Degraded"}
	}
	return state{Tone: tone(d.Condition), Word: d.State}
}

// destinationRows returns a row for each destination, failing destinations first.
func destinationRows(s *v1.Status) []statusRow {
	var rows []statusRow
	for _, d := range s.Destinations {
		kind := d.Product
		if d.Label() == kind {
			kind = d.Name
		}
		rows = append(rows, statusRow{
			Name:   d.Label(),
			URL:    destinationURL(d),
			state:  destinationState(d),
			Detail: human.Join(" · ", kind, d.Detail),
		})
	}
	return sortWorstFirst(rows)
}

func destinationURL(d v1.Destination) string { return "/destinations#d-" + url.PathEscape(d.Name) }

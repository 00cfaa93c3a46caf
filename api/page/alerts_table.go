package page

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

const (
	// maxColumns is the most destinations that get a column each. If there are more, they share one
	// column, which counts them by outcome.
	maxColumns = 4
	// maxNamedProblems limits how many destinations with the same problem the shared column names,
	// and how many of an alert's problems are expanded.
	maxNamedProblems = 3
)

// alertTable is the table on the Alerts page, with a row for each alert.
type alertTable struct {
	Columns []string // names of the destinations; nil if they share one column
	Rows    []alertRow
	Missing *v1.TracedAlert // explains a search that found nothing
}

// Span returns the number of columns.
func (t alertTable) Span() int { return 5 + max(len(t.Columns), 1) }

// alertRow is one alert, with its outcome at each destination.
type alertRow struct {
	ID, Title, Severity, About string
	Changed                    time.Time
	State                      string        // "Open", "Resolved", "Closed" or "Event"; empty if unknown
	Cells                      []outcome     // one for each column, or for each outcome in the shared column
	Lines                      []outcomeLine // one for each destination, problems first
	Expanded                   bool
	NoPager                    bool   // see v1.TracedAlert.NoPager
	MuteURL                    string // empty if the alert cannot be muted

	Link           string // the alert in SCOM's web console; empty if unknown
	Description    string
	DescriptionURL string // the search that fetches the description from SCOM; empty if it is not needed
}

// Ended reports whether the alert is resolved or closed.
func (r alertRow) Ended() bool { return r.State == "Closed" || r.State == "Resolved" }

// outcome is the state of an alert at one or more destinations.
type outcome struct {
	// One of the v1.Traced* constants, and its label; empty if the alert has no outcome at the destination.
	Fate, Word string
	Where      string // the destination's name; in the shared column, a list of names or a count
	isProblem  bool   // the alert is parked, waiting or late
}

// outcomeLine is the outcome of an alert at one destination, with its explanation.
type outcomeLine struct {
	outcome
	Label    string // the destination's display name
	isPager  bool
	Traced   v1.TracedAlert
	Expanded bool
}

// Table groups the search result, which has a line for each alert and destination, by alert.
func (a Alerts) Table() alertTable {
	var table alertTable
	lines := a.Trace.Alerts
	if len(lines) == 1 && lines[0].Pipeline == "" {
		return alertTable{Missing: &lines[0]}
	}

	names := destinationNames(a.Pipelines, lines)
	if len(names) <= maxColumns {
		table.Columns = names
	}

	for _, ofAlert := range a.Trace.ByAlert() {
		table.Rows = append(table.Rows, a.newAlertRow(ofAlert, names))
	}

	if len(table.Rows) == 1 {
		table.Rows[0].Expanded = true
	}
	return table
}

// destinationNames returns the destinations that occur in lines. Configured destinations come
// first, in the order of the settings, and the others follow by name.
func destinationNames(configured []v1.Pipeline, lines []v1.TracedAlert) []string {
	names := lists.Unique(lists.Map(lines, func(line v1.TracedAlert) string { return line.Destination() }))
	rank := func(name string) int {
		if i := slices.IndexFunc(configured, func(p v1.Pipeline) bool {
			return strings.HasSuffix(p.Name, "/"+name)
		}); i >= 0 {
			return i
		}
		return len(configured)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b)) })
	return names
}

// outcomeOf returns the outcome to display for one line of a search result.
func outcomeOf(traced *v1.TracedAlert) outcome {
	o := outcome{Fate: traced.Fate, Word: traced.Word, Where: traced.Destination()}
	// Do not show "Delivered" if the destination has accepted only an earlier change of the alert.
	latestUnconfirmed := traced.LatestDelivery == v1.DeliveryUnconfirmed || traced.LatestDelivery == v1.DeliveryNone
	if o.Fate == v1.TracedDelivered && !traced.Removed && latestUnconfirmed {
		o.Fate = v1.TracedWaiting
		o.Word = "Unconfirmed"
	}
	// The destination has the alert, even if a later repeat was not sent.
	if o.Word == v1.WordDelivered || o.Word == v1.WordReminded {
		o.Fate = v1.TracedDelivered
	}
	o.isProblem = o.Fate == v1.TracedParked || o.Fate == v1.TracedWaiting || o.Fate == v1.TracedLate
	return o
}

// newAlertRow builds a row from the lines of one alert. names lists all destinations in the table.
func (a Alerts) newAlertRow(lines []v1.TracedAlert, names []string) alertRow {
	first := &lines[0]
	row := alertRow{ID: first.Alert, Title: first.Title(), Severity: first.Severity, About: first.About, NoPager: first.NoPager}
	for i := range lines {
		line := &lines[i]
		o := outcomeOf(line)
		isPager := slices.ContainsFunc(a.Destinations, func(d v1.Destination) bool { return d.Name == o.Where && d.Pager })
		row.Lines = append(row.Lines, outcomeLine{
			outcome: o,
			Label:   a.DestinationLabel(o.Where),
			isPager: isPager,
			Traced:  *line,
		})
		row.Changed = latest(row.Changed, line.Latest.LastModified)
		switch {
		case strings.HasPrefix(line.Pipeline, "events/"):
			row.State = "Event"
		case line.Latest.State == alert.StateClosed:
			row.State = "Closed"
		case line.Latest.State == alert.StateResolved && row.State != "Closed":
			row.State = "Resolved"
		case !line.Latest.LastModified.IsZero():
			row.State = cmp.Or(row.State, "Open")
		}
	}

	row.MuteURL = a.muteURL(&row)
	row.Link = first.Link
	row.Description = first.Description
	searchedByID := strings.EqualFold(strings.TrimSpace(a.Typed), row.ID)
	if row.Description == "" && row.State != "Event" && !searchedByID && !row.IsSummary() {
		row.DescriptionURL = "/alerts?q=" + row.ID
	}

	// The least urgent first. Where each team has a Filter, most destinations filter an alert out.
	urgency := []string{v1.TracedHeld, v1.TracedDelivered, v1.TracedQuiet, v1.TracedNone, v1.TracedSummarised, v1.TracedMuted,
		v1.TracedLate, v1.TracedWaiting, v1.TracedParked}
	slices.SortFunc(row.Lines, func(a, b outcomeLine) int {
		return cmp.Or(slices.Index(urgency, b.Fate)-slices.Index(urgency, a.Fate),
			slices.Index(names, a.Where)-slices.Index(names, b.Where))
	})
	for i := range row.Lines {
		l := &row.Lines[i]
		row.Expanded = row.Expanded || l.isProblem
		isTopProblem := l.isProblem && i < maxNamedProblems
		isInShortHealthyList := !row.Expanded && len(names) <= maxColumns
		l.Expanded = isTopProblem || isInShortHealthyList
	}

	if len(names) > maxColumns {
		row.Cells = groupOutcomes(row.Lines)
		return row
	}
	for _, name := range names {
		cell := outcome{Where: name}
		if i := slices.IndexFunc(row.Lines, func(l outcomeLine) bool { return l.Where == name }); i >= 0 {
			cell = row.Lines[i].outcome
		}
		row.Cells = append(row.Cells, cell)
	}
	return row
}

// groupOutcomes returns each distinct outcome once, for the shared column. Where names all pagers
// and the first destinations with a problem, and counts the others.
func groupOutcomes(lines []outcomeLine) []outcome {
	var groups []outcome
	counts := map[string]int{}
	names := map[string][]string{}
	for i := range lines {
		l := &lines[i]
		counts[l.Word]++
		if counts[l.Word] == 1 {
			groups = append(groups, l.outcome)
		}
		isTopProblem := l.isProblem && counts[l.Word] <= maxNamedProblems
		if l.isPager || isTopProblem {
			names[l.Word] = append(names[l.Word], l.Label)
		}
	}

	for i, o := range groups {
		named := names[o.Word]
		switch others := counts[o.Word] - len(named); {
		case len(named) == 0:
			groups[i].Where = human.Number(others)
		case others > 0:
			groups[i].Where = strings.Join(named, ", ") + " and " + human.Number(others) + " more"
		default:
			groups[i].Where = strings.Join(named, ", ")
		}
	}

	// Problems stay first. Sort the other outcomes, so that they have the same order in every row.
	problems := lists.Count(groups, func(o outcome) bool { return o.isProblem })
	slices.SortFunc(groups[problems:], func(a, b outcome) int { return cmp.Compare(a.Word, b.Word) })
	return groups
}

// IsSummary reports whether the connector has made the alert, so that SCOM does not have it.
func (r *alertRow) IsSummary() bool { return isSummary(r.ID) }

func isSummary(alertID string) bool {
	id, err := alert.ParseID(alertID)
	return err == nil && id.IsSummary()
}

package page

import (
	"cmp"
	"html/template"
	"regexp"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// overviewView is the data for overview.html.
type overviewView struct {
	Frame
	Consoles, Nodes, Destinations card
	Chart                         chart
	Alerts                        v1.AlertList
}

// Overview renders the first page, which shows the state of everything on one screen.
func (p *Pages) Overview(f Frame, h v1.History, alerts v1.AlertList) (string, error) {
	s := &f.Status
	return p.render(f, layout{Page: "overview", Live: true}, overviewView{
		Frame: f, Chart: p.newChart(f, h), Alerts: alerts,
		Consoles:     newCard(scomRows(s), "/system"),
		Nodes:        newCard(nodeRows(s), "/system#members"),
		Destinations: newCard(destinationRows(s), "/destinations"),
	})
}

// maxCardRows limits the rows of a card, so that the Overview fits on one screen.
const maxCardRows = 3

// card is a box on the Overview with the first rows of a list, and a summary of the other rows.
type card struct {
	Rows          []statusRow
	More, MoreURL string
}

// newCard returns a card of rows. If not all rows fit, it shows the rows with problems first, and
// counts the others by state.
func newCard(rows []statusRow, moreURL string) card {
	if len(rows) <= maxCardRows {
		return card{Rows: rows}
	}

	rows = sortWorstFirst(rows)
	all := lists.Map(rows[maxCardRows:], func(r statusRow) string { return strings.ToLower(r.Word[:1]) + r.Word[1:] })
	words := lists.Unique(all)
	if len(words) > 1 {
		for i, word := range words {
			words[i] = human.Number(lists.Count(all, func(w string) bool { return w == word })) + " " + word
		}
	}
	return card{
		Rows:    rows[:maxCardRows],
		More:    human.Number(len(rows)-maxCardRows) + " more: " + strings.Join(words, ", "),
		MoreURL: moreURL,
	}
}

// HasNonLAM reports whether any destination is not a Moogsoft LAM.
func (o overviewView) HasNonLAM() bool {
	return slices.ContainsFunc(o.LAMs, func(l v1.LAM) bool { return !l.IsLAM() })
}

// Explanation returns the cause of the current state, without the headline.
func (o overviewView) Explanation() string { return cmp.Or(o.Verdict.Explanation, o.Verdict.Text) }

// HelpURL returns the URL of the current cause on the Help page.
func (o overviewView) HelpURL() string { return "/help#" + o.Verdict.Cause }

// retryNotice announces the next retry of SCOM or of a destination. What is v1.TryLAM or
// v1.TrySCOM.
type retryNotice struct{ What, Name, When, Sentence string }

// Retries returns the earliest retry for SCOM and the earliest for the destinations. One notice of
// each kind is enough, because its button retries all servers of that kind.
func (o overviewView) Retries() []retryNotice {
	var notices []retryNotice
	soonest := slices.SortedStableFunc(slices.Values(o.NextTries), func(a, b v1.NextTry) int { return a.At.Compare(b.At) })
	for _, next := range soonest {
		if slices.ContainsFunc(notices, func(r retryNotice) bool { return r.What == next.What }) {
			continue
		}
		r := retryNotice{What: next.What, Name: next.Name, When: "Retrying now", Sentence: NextTryText(next, o.Time)}
		switch wait := human.Duration(max(next.At.Sub(o.Time), 0)); {
		case next.At.IsZero():
		case next.Account != "":
			r.When = "Next logon in " + wait
		default:
			r.When = "Next retry in " + wait
		}
		notices = append(notices, r)
	}
	return notices
}

// deliveryCount is the number of changes that one destination has accepted.
type deliveryCount struct {
	Label string
	Sent  uint64
}

// Busiest returns the destination that has accepted the most changes, or nil unless several
// destinations have accepted some. The Overview shows this count because the total counts a change
// once for each destination.
func (o overviewView) Busiest() *deliveryCount {
	var busiest deliveryCount
	sent := map[string]uint64{}
	for _, p := range o.Pipelines {
		name := p.Destination()
		sent[name] += p.Sent
		if sent[name] > busiest.Sent {
			busiest = deliveryCount{Label: o.DestinationLabel(name), Sent: sent[name]}
		}
	}
	if busiest.Sent == 0 || busiest.Sent >= o.Totals.Processed {
		return nil
	}
	return &busiest
}

// maxOverviewAlerts limits the rows of alerts, so that the Overview fits on one screen.
const maxOverviewAlerts = 4

// FirstAlerts returns the most urgent rows of the Alerts page.
func (o overviewView) FirstAlerts() []alertRow {
	rows := urgentRows(o.Alerts)
	return o.alertRows(rows[:min(len(rows), maxOverviewAlerts)], v1.AlertQuery{})
}

// ParkedNow returns the number of parked alerts and close requests.
func (o overviewView) ParkedNow() int { return o.Parked.Count + o.Refused.Count }

var urlPattern = regexp.MustCompile(`https?://[^\s<>"]*[^\s<>".,;:)]`)

// LinkMembers turns the URLs of cluster members in a status message into links. Other URLs stay
// plain text, because they may come from a server's response.
func (o overviewView) LinkMembers(text template.HTML) template.HTML {
	// Text is already escaped.
	return template.HTML(urlPattern.ReplaceAllStringFunc(string(text), func(found string) string {
		for _, m := range o.Members {
			if m.URL != "" && strings.HasPrefix(found+"/", strings.TrimSuffix(m.URL, "/")+"/") {
				return `<a href="` + found + `">` + found + `</a>`
			}
		}
		return found
	}))
}

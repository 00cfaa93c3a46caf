package page

import (
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// Journal is one page of the journal.
type Journal struct {
	Frame
	Asked   v1.JournalQuery
	Outcome *Outcome // set if the query failed
	Journal v1.Journal
}

// Journal renders the page. It is not refreshed, so that it does not move while the user reads it.
func (p *Pages) Journal(j Journal) (string, error) {
	return p.render(j.Frame, layout{Page: "journal", Tab: "history", Title: "Journal"}, j)
}

// journalDay holds the entries of one day.
type journalDay struct {
	Name    string
	Entries []journalLine
}

type journalLine struct {
	v1.JournalEntry
	Clock, Description string
	IsNews             bool // people were told of a fault
	FoldsDetails       bool
}

// maxUnfoldedDetails is the most hosts or changed values that an entry shows at once.
const maxUnfoldedDetails = 6

// Days groups the entries by the day in the page's zone.
func (j Journal) Days() (days []journalDay) {
	for _, e := range j.Journal.Entries {
		at := e.Time.In(j.Zone)
		if name := at.Format("Monday, 2 January 2006"); len(days) == 0 || days[len(days)-1].Name != name {
			days = append(days, journalDay{Name: name})
		}
		e.Details = e.ExtraDetails()
		day := &days[len(days)-1]
		day.Entries = append(day.Entries, journalLine{
			JournalEntry: e,
			Clock:        at.Format(time.TimeOnly),
			Description:  e.Description(j.Zone),
			IsNews:       e.Kind == v1.KindPage && alert.Purpose(e.Why).IsNews(),
			FoldsDetails: len(e.Details) > maxUnfoldedDetails,
		})
	}
	return days
}

// periodForm is the data of the form that the journal and the report share.
type periodForm struct {
	Path, InputType, From, To string
	Destination               string
	Destinations              []string
	HasText                   bool
	Text                      string
}

// newPeriodForm shows the period that was read. The end stays empty if it is the present.
func newPeriodForm(f Frame, asked v1.JournalQuery, from, to time.Time, layout string) periodForm {
	form := periodForm{Destination: asked.Destination, Text: asked.Text}
	form.Destinations = lists.Map(f.Destinations, func(d v1.Destination) string { return d.Name })
	if asked.Destination != "" && !slices.Contains(form.Destinations, asked.Destination) {
		form.Destinations = append(form.Destinations, asked.Destination)
	}
	if !from.IsZero() {
		form.From = from.In(f.Zone).Format(layout)
	}
	if !to.IsZero() && asked.To+asked.Month != "" {
		form.To = to.In(f.Zone).Format(layout)
	}
	return form
}

// Form returns the form that selects the entries.
func (j Journal) Form() periodForm {
	form := newPeriodForm(j.Frame, j.Asked, j.Journal.From, j.Journal.To, "2006-01-02T15:04")
	form.Path = "/journal"
	form.InputType = "datetime-local"
	form.HasText = true
	if j.Asked.From+j.Asked.Month == "" { // so that a search covers the whole journal
		form.From = ""
	}
	return form
}

// NextURL returns the address of the next page, or "".
func (j Journal) NextURL() string {
	if j.Journal.Next == "" {
		return ""
	}
	q := j.Asked
	q.After = j.Journal.Next
	q.Zone = ""
	return "/journal?" + q.Values().Encode()
}

// APIURL returns the address of the first page as JSON.
func (j Journal) APIURL() string {
	q := j.Asked
	q.After = ""
	return "/api/v1/journal?" + q.Values().Encode()
}

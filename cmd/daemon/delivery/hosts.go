package delivery

import (
	"context"
	"time"

	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/computers"
	"scomconnector/publisher/normalise"
)

// withHosts is a source whose alerts have their Computer.
type withHosts struct {
	poller.Source
	lists *computers.Lists
	// blockFor is how long a row waits for the first list within its query. That is for a person's question, which is not repeated.
	// It is zero for a pipeline.
	blockFor time.Duration
}

// Poll implements poller.Source.
func (s withHosts) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Answer, error) {
	isListed := func(name string) bool { return s.lists.Has(computers.All, name) }
	answer, err := pollSorted(ctx, s.Source, q, row, func(a *alert.Alert) sorting {
		name := normalise.NameInDoubt(a)
		if name == "" {
			return show
		}
		if s.blockFor > 0 {
			s.lists.Await(ctx, computers.All, s.blockFor)
		} else if s.lists.Want(computers.All) && len(q.IDs) == 0 { // an alert that is missing from a query by id would count as deleted
			return postpone
		}
		a.NoList = !s.lists.IsRead(computers.All)
		a.Computer = normalise.ListedComputer(name, isListed)
		return show
	})
	if err != nil {
		return answer, err
	}
	list := s.lists.Renew(computers.All)
	answer.Hosts.Revision = list.Revision
	answer.Hosts.ListFault = faultOf(list, s.blockFor)
	return answer, nil
}

// faultOf is why a list is missing. A pipeline still waits for one that is pending.
func faultOf(list computers.State, blockFor time.Duration) string {
	pipelineWaits := list.Pending && blockFor == 0
	if list.Fault == nil || pipelineWaits {
		return ""
	}
	return list.Fault.Error()
}

// How long a person's question waits for a list. Most of its time must be left for the alerts.
const (
	dryRunWaits = 10 * time.Second
	traceWaits  = 2 * time.Second
)

// Alerts is SCOM for a person's question about an alert, with the hosts that the pipelines see. It fails as Runner.SCOM does.
func (r *Runner) Alerts() (poller.Source, error) {
	f, err := r.readableFeed()
	if err != nil {
		return nil, err
	}
	return withHosts{Source: f.scom, lists: f.computers, blockFor: traceWaits}, nil
}

// HasComputer reports whether any name in SCOM's list of computers matches. It is false if the list
// cannot be read.
func (r *Runner) HasComputer(ctx context.Context, matches func(name string) bool) bool {
	f, err := r.readableFeed()
	return err == nil && f.computers.HasMatch(ctx, matches)
}

// sorting is what becomes of a row.
type sorting uint8

const (
	show sorting = iota
	omit
	postpone // it needs a list whose first read is under way
)

// maxPostponed bounds the rows that wait in memory for the end of their query.
const maxPostponed = 5000

// pollSorted shows the postponed rows last. If the list is still missing then, the answer is Incomplete: no other row waits for it.
func pollSorted(ctx context.Context, s poller.Source, q alert.Query, row func(alert.Row) error, sort func(*alert.Alert) sorting) (alert.Answer, error) {
	var postponed []alert.Alert
	incomplete := false
	take := func(r alert.Row, last bool) error {
		if r.Alert == nil {
			return row(r)
		}
		switch sorted := sort(r.Alert); {
		case sorted == show:
			return row(r)
		case sorted == omit:
		case last || len(postponed) == maxPostponed:
			incomplete = true
		default:
			postponed = append(postponed, *r.Alert)
		}
		return nil
	}
	answer, err := s.Poll(ctx, q, func(r alert.Row) error { return take(r, false) })
	ended := time.Now()
	for i := 0; err == nil && i < len(postponed); i++ {
		err = take(alert.Row{Alert: &postponed[i], ID: postponed[i].ID}, true)
	}
	if err != nil {
		return alert.Answer{}, err
	}
	answer.Duration += time.Since(ended) // the reader dates the console's clock by it
	answer.Incomplete = answer.Incomplete || incomplete
	return answer, nil
}

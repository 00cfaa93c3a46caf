package source

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/source/computers"
	"scomconnector/publisher/normalise"
)

// Hosts is a mirror.Source that sets the Computer of alerts whose host name is ambiguous,
// using SCOM's list of computers.
type Hosts struct {
	mirror.Source
	Lists *computers.Lists
	// ListTimeout is how long a query may wait for the first read of the list of computers. It is
	// set for an operator's query, which runs only once. It is zero for a pipeline, which polls
	// again instead of waiting.
	ListTimeout time.Duration
}

// Poll runs the query, and sets the Computer of each returned alert whose host name is ambiguous.
func (s Hosts) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	isListed := func(name string) bool { return s.Lists.Has(computers.AllComputers, name) }
	response, err := pollWithPostponing(ctx, s.Source, q, row, func(a *alert.Alert) rowAction {
		name := normalise.AmbiguousHostName(a)
		if name == "" {
			return keepRow
		}
		// A query by id never postpones a row. A postponed row may be dropped, and an alert that is
		// missing from the response to such a query would count as deleted from SCOM.
		if s.ListTimeout > 0 {
			s.Lists.Await(ctx, computers.AllComputers, s.ListTimeout)
		} else if s.Lists.StartFirstRead(computers.AllComputers) && len(q.IDs) == 0 {
			return postponeRow
		}
		a.NoComputerList = !s.Lists.IsLoaded(computers.AllComputers)
		a.Computer = normalise.ListedComputer(name, isListed)
		return keepRow
	})
	if err != nil {
		return response, err
	}

	list := s.Lists.Renew(computers.AllComputers)
	response.HostStatus.Revision = list.Revision
	response.HostStatus.ListFault = listFault(list, s.ListTimeout)
	return response, nil
}

// listFault returns why a list of computers is missing, or "". For a pipeline (listTimeout is zero),
// a list that is still being read is not a fault, because the alerts that need it are postponed.
func listFault(list computers.State, listTimeout time.Duration) string {
	pipelineWaits := list.Pending && listTimeout == 0
	if list.Fault == nil || pipelineWaits {
		return ""
	}
	return list.Fault.Error()
}

// rowAction tells pollWithPostponing how to treat a row.
type rowAction uint8

const (
	keepRow rowAction = iota
	omitRow
	postponeRow // the row needs a list of computers whose first read is in progress
)

// maxPostponedRows limits the rows that wait in memory for the end of their query.
const maxPostponedRows = 5000

// pollWithPostponing runs a query, and passes on, omits or postpones each row as classify decides. A
// row is postponed if it needs a list of computers that is still being read, so that the other rows
// need not wait. Postponed rows are classified again at the end. A row is dropped if its list is
// still missing then, or if maxPostponedRows are already waiting. The response is then marked
// Incomplete.
func pollWithPostponing(
	ctx context.Context, s mirror.Source, q alert.Query, row func(alert.Row) error,
	classify func(*alert.Alert) rowAction,
) (alert.Response, error) {
	var postponed []alert.Alert
	incomplete := false
	process := func(r alert.Row, queryDone bool) error {
		if r.Alert == nil {
			return row(r)
		}
		switch action := classify(r.Alert); {
		case action == keepRow:
			return row(r)
		case action == omitRow:
		case queryDone || len(postponed) == maxPostponedRows:
			incomplete = true
		default:
			postponed = append(postponed, *r.Alert)
		}
		return nil
	}

	response, err := s.Poll(ctx, q, func(r alert.Row) error { return process(r, false) })
	ended := time.Now()
	for i := 0; err == nil && i < len(postponed); i++ {
		err = process(alert.Row{Alert: &postponed[i], ID: postponed[i].ID}, true)
	}
	if err != nil {
		return alert.Response{}, err
	}
	// Add the time spent on postponed rows. The pipeline subtracts Duration from the current time to
	// work out when SCOM's clock was read.
	response.Duration += time.Since(ended)
	response.Incomplete = response.Incomplete || incomplete
	return response, nil
}

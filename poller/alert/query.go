package alert

import (
	"errors"
	"time"
)

// Query selects the alerts to read from SCOM. A zero field does not restrict the selection.
type Query struct {
	From Millis // LastModified must be at or after this time
	To   Millis // LastModified must be before this time
	// Open selects alerts that are not closed. Normally an alert must be both open and within From
	// and To. With OpenOrChanged either is enough: the query returns all open alerts, and all
	// alerts that changed since From.
	Open          bool
	OpenOrChanged bool
	Closed        bool // selects the closed alerts within From and To; not combined with Open
	IDs           []ID // exactly these alerts, at most MaxQueryIDs; not combined with From, To or Open
	// Group limits the response to alerts of the objects in one SCOM group, given by its ID or
	// name.
	Group string
	// Watchers limits the response to the alerts of watchers, which are the objects that report
	// dead servers (watchers.go). It cannot be combined with Group.
	Watchers bool
	// InGroups matters only for a query with IDs. If the destination is limited to certain SCOM
	// groups, such a query normally ignores that limit; with InGroups it returns only alerts in
	// those groups. Queries without IDs always observe the limit.
	InGroups bool
	// Slow marks a query that may keep SCOM busy, such as a read of a backlog or of all open
	// alerts. Only a few such queries run at a time.
	Slow bool
	// Provisional allows a query while the connector is still running its initial test of the SCOM
	// web console. The response is then marked Incomplete, unless the query is by ID. So a query by
	// ID may be provisional only if its rows do not matter.
	Provisional bool
	// DateOnly marks a query by ID that is sent only for Response.ServerDate. A console may respond
	// without using its database, so the response does not prove that alerts can be read.
	DateOnly bool
}

// MaxQueryIDs limits Query.IDs, so that the query's text stays far below the limits of IIS, SCOM's
// web server. 100 IDs take 4 KB.
const MaxQueryIDs = 100

// Row is one row of a response. A row that cannot be decoded has Err set and a nil Alert.
type Row struct {
	Alert *Alert // valid only until the callback returns; copy it to keep it
	ID    ID     // set if the ID could be decoded, even with Err
	Raw   []byte // the row's JSON; only with Err; valid only until the callback returns
	Err   error
}

// Response describes a response from SCOM that was read completely.
type Response struct {
	// ServerDate is the clock of SCOM's web console, from the HTTP Date header in whole seconds.
	// Cursors use no other clock. It is zero if the console sent no date.
	ServerDate Millis
	Rows       int
	Bytes      int64
	Duration   time.Duration // from sending the request to the last byte
	Console    string        // the console that responded
	// Preparation is the time spent before the request: on a logon, the console's test, or another
	// console that failed. The next query does not need that time again, so it must not lengthen
	// the pause between polls.
	Preparation time.Duration
	// MissingGroups names the destination's SCOM groups that SCOM could not identify. The response
	// has the rows of the other groups.
	MissingGroups string
	// Incomplete is set if rows may be missing, so the query must be repeated. Either some rows
	// cannot be evaluated yet, or the query for the alerts about dead servers has just failed, or
	// the query is Provisional. This lasts for less than 30 s, or for a Provisional query until the
	// console's test has finished. It is never set for a query by ID.
	Incomplete bool
	HostStatus HostStatus
}

// HostStatus describes how reliably the connector can determine the server that an alert is about.
type HostStatus struct {
	// Revision changes when SCOM's list of computers has changed the host of an alert that was
	// already returned.
	Revision uint64
	// ListFault says why the list of all computers is unavailable, although an alert has needed it.
	ListFault string
	// WatchersFault says why the alerts about dead servers in the destination's SCOM groups are
	// missing from the response.
	WatchersFault string
	// TeamGroupFault says why a catch-all cannot read a SCOM group of one of its teams.
	TeamGroupFault string
}

// Fault is the classified error of a request to SCOM whose response was not read completely.
type Fault struct {
	Class FaultClass
	Cause Cause // selects the explanation for people; code decides by Class
	// Console is the address of the SCOM web console that was queried, as written in the settings.
	Console string
	// AllConsolesFailed is set if no other console is left to try now, so the caller backs off.
	AllConsolesFailed bool
	// RetryAfter, if not zero, is the minimum pause before another attempt is useful.
	RetryAfter time.Duration
	// InDoubt is set if a write may have taken effect despite the error.
	InDoubt bool
	// Rejected is set if a call about specific alerts got an error response that does not indicate
	// an outage. One of those alerts may be the cause.
	Rejected bool
	// Recovered is closed once a console responds again after an outage, so that the caller can
	// retry before its backoff is over. It may be nil.
	Recovered <-chan struct{}
	// Summary describes the fault in a few words that follow the console's name. It is empty if
	// only Err describes the fault.
	Summary string
	Err     error
}

func (f *Fault) Error() string { return "console " + f.Console + ": " + f.Err.Error() }
func (f *Fault) Unwrap() error { return f.Err }

// FaultClass tells a caller how to react to a Fault.
type FaultClass uint8

// The classes of faults.
const (
	FaultTransport FaultClass = iota // connection refused, reset or cut off; 5xx; HTML or broken JSON
	FaultTimeout                     // too slow; query fewer rows
	FaultAuth                        // logon rejected; a retry may lock the account
	FaultCriteria                    // the console rejected the query itself
	// FaultResponse: the response began, but cannot be read completely. A single row may be the
	// cause, so query fewer rows to get the others. The metrics count it as a transport fault.
	FaultResponse
)

func (c FaultClass) String() string {
	switch c {
	case FaultTimeout:
		return "timeout"
	case FaultAuth:
		return "auth"
	case FaultCriteria:
		return "criteria"
	}
	return "transport"
}

// FaultOf finds the Fault in err's chain; ok is false for anything else, such as a cancelled context.
func FaultOf(err error) (f *Fault, ok bool) {
	ok = errors.As(err, &f)
	return f, ok
}

// AsFault returns the Fault in err's chain. Any other error becomes a transport fault of an unknown
// console.
func AsFault(err error) *Fault {
	if f, ok := FaultOf(err); ok {
		return f
	}
	return &Fault{Class: FaultTransport, Console: "?", AllConsolesFailed: true, Err: err}
}

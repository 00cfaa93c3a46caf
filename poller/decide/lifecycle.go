package decide

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// LifeCycle describes who reads a destination, and how the system there treats an alert. The zero
// value describes Moogsoft.
type LifeCycle struct {
	Audience Audience
	Ends     Ends
	// MinEndState is the lowest resolution state that ends an alert at the destination. Zero means
	// Resolved at a Pager, and Closed elsewhere.
	MinEndState uint8
	// NoTestEvents is set if the destination gets neither test events nor reports of finished
	// outages.
	NoTestEvents bool
	// HasNoIncidents is set for a Pager that, like a chat, only shows each event as a message.
	HasNoIncidents bool
	// NeedsRefresh is set if the destination drops open alerts unless they are sent again
	// regularly.
	NeedsRefresh bool
}

// Audience says who reads a destination. All rules for people follow from it.
type Audience uint8

// The values of Audience.
const (
	Programs Audience = iota // a program processes the events, so a needless event disturbs nobody
	Pager                    // each opened alert wakes a person
	Chat                     // people read each event as a message
	Tickets                  // each opened alert becomes a ticket that a person must handle
)

// Ends says what the receiver does with the end of an alert.
type Ends uint8

// The values of Ends.
const (
	EndsByKey     Ends = iota // the receiver finds the alert by its key, so nobody notices a needless end
	EndsShown                 // people read each end as a message
	EndsExplained             // like EndsShown, but an alert that people have not seen reads "Opened and closed"
	EndsNotSent               // the receiver can only create alerts; an end is committed as sent, but not posted
)

// IsPager reports whether the destination wakes people. An alert that has already ended is never
// opened there.
func (l LifeCycle) IsPager() bool { return l.Audience == Pager }

// IsChat reports whether people read every event, even a reminder of an alert that is still open.
func (l LifeCycle) IsChat() bool { return l.Audience == Chat }

// InterruptsPeople reports whether each event that opens an alert interrupts a person.
func (l LifeCycle) InterruptsPeople() bool { return l.Audience != Programs }

// PeopleReadEnds reports whether people read every end, even of an alert that they never saw open.
func (l LifeCycle) PeopleReadEnds() bool { return l.Ends == EndsShown || l.Ends == EndsExplained }

// OnlyShowsMessages reports whether no alert stays open at the destination, so that an end is only a message.
func (l LifeCycle) OnlyShowsMessages() bool { return l.IsChat() || l.HasNoIncidents }

// GetsPrecautions reports whether an end is sent just in case the destination has the alert. That
// is useful and harmless only if the receiver finds the alert by its key.
func (l LifeCycle) GetsPrecautions() bool { return l.Ends == EndsByKey }

// WithdrawsWaiting reports whether an event is removed from the queue if its alert ends or stops
// being selected before the post. The event would wake somebody needlessly, or create an alert
// that is never closed.
func (l LifeCycle) WithdrawsWaiting() bool { return l.IsPager() || l.Ends == EndsNotSent }

// TestEventsInOutage reports whether a test event is allowed despite NoTestEvents if the destination
// may be down and no other event is queued. A pager's outage must be found early, and its test
// event is only the end of an alert that does not exist.
func (l LifeCycle) TestEventsInOutage() bool { return l.IsPager() && l.GetsPrecautions() }

// FirstEndState returns the lowest resolution state that ends an alert at the destination.
func (l LifeCycle) FirstEndState() uint8 {
	switch {
	case l.MinEndState != 0:
		return l.MinEndState
	case l.IsPager():
		return alert.StateResolved
	}
	return alert.StateClosed
}

// IsEndState reports whether an alert in this resolution state has ended at the destination.
func (l LifeCycle) IsEndState(state uint8) bool { return state >= l.FirstEndState() }

// IsOpen reports whether the destination has the alert, and has not been sent its end.
func (l LifeCycle) IsOpen(last ledger.Last) bool {
	return last.IsConfirmed() && !l.IsEndState(last.State)
}

package delivery

import (
	"context"
	"net/http"

	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

// unusable is the Kind of a destination that this node cannot use yet, such as for a secret that it cannot read. Each post
// fails for that reason, so that its alerts wait in SCOM like those of any destination that is away, and no other one stops.
type unusable struct{ why error }

// unusableConfig is a destination of that Kind.
func unusableConfig(d settings.Destination, why error) publisher.Config {
	first := d.LAMs[0]
	return publisher.Config{Name: d.Name, Kind: unusable{why}, LAMs: []publisher.LAM{{Name: first.Name, URL: first.Address}}}
}

// Form is part of publisher.Kind.
func (unusable) Form() publisher.Form { return publisher.Form{Head: "[", Tail: "]"} }

// Open is part of publisher.Kind.
func (u unusable) Open(publisher.Way) (publisher.Session, error) { return u, nil }

// Sign is part of publisher.Session.
func (u unusable) Sign(context.Context, http.Header) error {
	return &publisher.Fault{What: "cannot be used by this node: " + u.why.Error(), Why: alert.CauseLAMAccess.Elsewhere()}
}

// Judge is part of publisher.Session.
func (unusable) Judge(publisher.Answer) publisher.Judgement { return publisher.Judgement{} }

// Secrets is part of publisher.Session.
func (unusable) Secrets() []string { return nil }

// trouble says what this node cannot use, or else that alerts are not polled; the zero value: neither.
func (f *feed) trouble() health.Trouble {
	for _, l := range f.lines { // the LAMs come first
		if l.fault == nil {
			continue
		}
		cause := alert.CauseDestinationUnusable
		if !l.unusable {
			cause = alert.CauseLAMUnusable
		}
		return health.Trouble{Cause: cause, Subject: l.destination.Name, Err: l.fault, Mild: !l.unusable || l.destination.Type != settings.TypeLAM}
	}
	if f.fault != nil {
		return health.Trouble{Cause: alert.CauseConsoleUnusable, Err: f.fault, Mild: true}
	}
	if !f.cfg.HasDestination() {
		return health.Trouble{Cause: alert.CauseNoDestination, Mild: true}
	}
	if !f.cfg.IsActiveAlertPolling {
		return health.Trouble{Cause: alert.CausePollingOff, Mild: true}
	}
	return health.Trouble{}
}

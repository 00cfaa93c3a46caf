package delivery

import (
	"context"
	"errors"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/mirror"
	"scomconnector/poller/scom"
	"scomconnector/poller/source"
	"scomconnector/poller/source/computers"
)

// traceListTimeout is how long an operator's query waits for a list of computers. Most of the query's
// time must be left for reading the alerts.
const traceListTimeout = 2 * time.Second

// AlertSource returns a source of SCOM's alerts for an operator's query. It resolves the alerts'
// hosts as the pipelines do. It fails in the same cases as Runner.SCOMClient.
func (r *Runner) AlertSource() (mirror.Source, error) {
	session, err := r.Session()
	if err != nil {
		return nil, err
	}
	return source.Hosts{Source: session.Alerts, Lists: session.Computers, ListTimeout: traceListTimeout}, nil
}

// ComputerNames returns the names in SCOM's list of computers, or none if it cannot be read.
func (r *Runner) ComputerNames(ctx context.Context) []string {
	session, err := r.Session()
	if err != nil {
		return nil
	}
	return session.Computers.Names(ctx)
}

// Session is the leader's connection to SCOM, with all else that a preview reads from the leader.
type Session struct {
	SCOM       *scom.Client
	Alerts     mirror.Cached // reads SCOM; its Mirror is that of all alerts, or nil if none are polled
	Computers  *computers.Lists
	OpenedWith *settings.Cluster // the settings for which the SCOM client was opened
	Node       *settings.Node
	Settings   *settings.Current
	State      *state.State
}

// Session returns the leader's session. It fails unless this node leads and may query SCOM.
func (r *Runner) Session() (Session, error) {
	clients := r.currentClientSet()
	if clients == nil || !r.Cluster.View().Leading {
		return Session{}, errors.New("no node is polling SCOM at the moment")
	}
	return Session{
		SCOM:       clients.scom,
		Alerts:     mirror.Cached{Source: clients.scom, Mirror: r.allAlerts.Load()},
		Computers:  clients.computers,
		OpenedWith: clients.cfg,
		Node:       r.Node,
		Settings:   r.Settings,
		State:      r.state,
	}, nil
}

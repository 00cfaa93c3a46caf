package receiving

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/publishertest"
)

const (
	// maxKeptClosed limits how many closed alerts are kept. The open alerts need no limit, because
	// SCOM holds them too.
	maxKeptClosed = 100
	// closeTimeout limits a close request. It is longer than a node waits for SCOM before it
	// responds.
	closeTimeout = 30 * time.Second
)

var moogsoftSeverities = []string{"Clear", "Indeterminate", "Warning", "Minor", "Major", "Critical"}

// Moogsoft turns the events that a simulated LAM (Moogsoft's HTTP receiver) accepts into alerts. It
// is safe for concurrent use.
//
// Unlike publishertest.Moogsoft, it drops old alerts, and decodes only the alerts that are
// displayed, so that it does not slow down demo --storm, which measures the rate of delivery.
type Moogsoft struct {
	nodeURL string // the node that receives close requests

	mu         sync.Mutex            // guards the fields below
	alerts     []*moogAlert          // oldest first
	latestByID map[string]*moogAlert // the latest alert for each external_id
	closed     []*moogAlert          // in the order in which they were closed
	lastNumber int                   // number of the latest alert
}

// moogAlert is an alert in the simulated Moogsoft.
type moogAlert struct {
	externalID       string // the alert's ID in SCOM, or the ID of an alarm of the connector
	number           int
	event            []byte // the latest event that was not a clear
	severity         int
	closed           bool
	closedByOperator bool
}

func newMoogsoft(lam *publishertest.Receiver, nodeURL string) *Moogsoft {
	m := &Moogsoft{nodeURL: nodeURL, latestByID: map[string]*moogAlert{}}
	lam.Watch(m.onEvent)
	return m
}

// onEvent opens, updates or closes an alert for an event that the LAM has accepted. Severity 0 is a
// clear.
func (m *Moogsoft) onEvent(e publishertest.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.latestByID[e.ExternalID]
	if e.Severity == 0 {
		if a != nil {
			a.severity = 0
			m.markClosed(a)
		}
		return
	}

	if a == nil || a.closed {
		m.lastNumber++
		a = &moogAlert{externalID: e.ExternalID, number: m.lastNumber}
		m.alerts = append(m.alerts, a)
		m.latestByID[e.ExternalID] = a
	}
	a.event = e.Body
	a.severity = e.Severity
}

// markClosed closes the alert, and drops the oldest closed alert if there are too many. The caller
// must hold mu.
func (m *Moogsoft) markClosed(a *moogAlert) {
	if a.closed {
		return
	}
	a.closed = true
	m.closed = append(m.closed, a)
	if len(m.closed) <= maxKeptClosed {
		return
	}
	oldest := m.closed[0]
	m.closed = slices.Delete(m.closed, 0, 1)
	m.alerts = slices.DeleteFunc(m.alerts, func(other *moogAlert) bool { return other == oldest })
	if m.latestByID[oldest.externalID] == oldest {
		delete(m.latestByID, oldest.externalID)
	}
}

// Close closes an alert as an operator would, and sends the close request that Moogsoft's moobot
// (script) would send. It does nothing if the alert is not open.
func (m *Moogsoft) Close(ctx context.Context, id string) error {
	m.mu.Lock()
	a := m.latestByID[id]
	open := a != nil && !a.closed
	m.mu.Unlock()
	if !open {
		return nil
	}

	if err := m.requestClose(ctx, id); err != nil {
		return fmt.Errorf("send the close request: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	a.closedByOperator = true
	m.markClosed(a)
	return nil
}

func (m *Moogsoft) requestClose(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	body := fmt.Sprintf(`{"id": %q, "detail": "Closed"}`, id)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, m.nodeURL+"/event_post/", strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("the connector answered HTTP %s", resp.Status)
	}
	return nil
}

func (m *Moogsoft) list() entryList {
	m.mu.Lock()
	defer m.mu.Unlock()
	return newEntryList(slices.Backward(m.alerts), func(a *moogAlert) bool { return a.closed }, (*moogAlert).entry)
}

func (m *Moogsoft) find(id string) (entry, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a := m.latestByID[id]; a != nil {
		return a.entry(), true
	}
	return entry{}, false
}

func (a *moogAlert) entry() entry {
	var event struct {
		Type, Source, Description string
		CustomInfo                struct{ SCOM struct{ Object, Link string } } `json:"custom_info"`
	}
	_ = json.Unmarshal(a.event, &event) // a field to which a Mapping gives another type stays empty
	scom := event.CustomInfo.SCOM
	e := entry{
		Number:   a.number,
		Title:    event.Type,
		Place:    event.Source,
		Text:     event.Description,
		Severity: moogsoftSeverities[a.severity],
		State:    "Open",
		Closed:   a.closed,
	}
	if scom.Object != event.Source {
		e.Place = human.Join(" · ", event.Source, scom.Object)
	}
	if _, err := alert.ParseID(a.externalID); err == nil {
		e.AlertID = a.externalID
	}
	if scom.Link != "" {
		e.Links = []link{{Label: "Open in SCOM", URL: scom.Link}}
	}
	if a.closedByOperator {
		e.State = "Closed by an operator"
	} else if a.closed {
		e.State = "Closed"
	}
	return e
}

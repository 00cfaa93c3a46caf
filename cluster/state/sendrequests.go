package state

import (
	"errors"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// SendRequest is an operator's request to send one alert regardless of the Filter.
type SendRequest struct {
	Alert alert.ID
	From  string // who made the request, for display
	At    time.Time
}

// Send makes a pipeline send an alert in its current state in SCOM. The request survives a change
// of leader: it stays until a Commit records a version of the alert as sent or parked, or a
// CancelSend removes it. An existing request for the alert is left unchanged. ErrFull means that
// too many requests have piled up, because nothing is being sent.
type Send struct {
	Pipeline string
	Request  SendRequest
}

// CancelSend removes send requests, for example for alerts that SCOM does not have. It ignores
// alerts without a request.
type CancelSend struct {
	Pipeline string
	Alerts   []alert.ID
}

// SendRequests lists the pipeline's send requests, sorted by alert ID. The caller must not change
// the list.
func (s *State) SendRequests(pipeline string) []SendRequest {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.pipelines.get(pipeline).sendRequests
}

// HasSendRequest reports whether the pipeline has a send request for the alert.
func (s *State) HasSendRequest(pipeline string, id alert.ID) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, known := s.pipelines.get(pipeline).sendRequests.find(id)
	return known
}

// SendRequestsChanged returns a channel that is closed when Apply or Install adds a send request,
// or the whole state is replaced. Call it before reading the requests, so that none is missed.
func (s *State) SendRequestsChanged() <-chan struct{} { return s.sendRequestNotifier.changed() }

// sendRequestList is a list of requests, sorted by alert ID, that Send limits to maxSendRequests.
// It is copied on write, because readers and snapshots share it.
type sendRequestList []SendRequest

func (l sendRequestList) find(id alert.ID) (int, bool) {
	return slices.BinarySearchFunc(l, id, func(request SendRequest, id alert.ID) int {
		return compareIDs(request.Alert, id)
	})
}

func (l *sendRequestList) put(request SendRequest) {
	i, known := l.find(request.Alert)
	*l = slices.Clone(*l)
	if known {
		(*l)[i] = request
	} else {
		*l = slices.Insert(*l, i, request)
	}
}

func (l *sendRequestList) remove(id alert.ID) bool {
	i, known := l.find(id)
	if known {
		*l = slices.Delete(slices.Clone(*l), i, i+1)
	}
	return known
}

func (ps pipelines) send(op *Send) (Result, Parts) {
	p, known := ps[op.Pipeline]
	if !known {
		return reject(ErrNotFound)
	}
	if _, exists := p.sendRequests.find(op.Request.Alert); exists {
		return Result{}, nil
	}
	if len(p.sendRequests) >= maxSendRequests {
		return reject(ErrFull)
	}

	request := op.Request
	request.From = truncateText(request.From)
	p.sendRequests.put(request)
	return Result{}, partsOf(Part{Kind: PartSendRequest, Pipeline: op.Pipeline, Key: request.Alert})
}

func (ps pipelines) cancelSend(op *CancelSend) (Result, Parts) {
	p, known := ps[op.Pipeline]
	if !known {
		return reject(ErrNotFound)
	}
	return Result{}, partsOf(p.completeSendRequests(op.Pipeline, op.Alerts)...)
}

// completeSendRequests removes the send requests for these alerts, and returns the removed parts.
func (p *pipeline) completeSendRequests(name string, ids []alert.ID) (parts []Part) {
	for _, id := range ids {
		if p.sendRequests.remove(id) {
			parts = append(parts, Part{Kind: PartSendRequest, Pipeline: name, Key: id})
		}
	}
	return parts
}

// sentOrParked returns the IDs of the alerts that c records as sent or parked.
func (c *Commit) sentOrParked() (ids []alert.ID) {
	for _, v := range c.Sent {
		ids = append(ids, v.ID)
	}
	for i := range c.Parked {
		ids = append(ids, c.Parked[i].Version.ID)
	}
	return ids
}

func validateSendRequest(op *Send) error {
	if op.Request.Alert.IsZero() {
		return errors.New("the alert to send has no id")
	}
	return errors.Join(checkName("pipeline", op.Pipeline), checkTime(op.Request.At))
}

const minSendRequestBytes = 16 + 1 + 2

func (f *codec) sendRequest(x *SendRequest) {
	f.id(&x.Alert)
	f.string(&x.From)
	f.time(&x.At)
}

// sendRequests codes a pipeline's send requests in a snapshot of the given version.
func (f *codec) sendRequests(x *sendRequestList, version byte) {
	if version <= withoutSendRequests {
		return
	}
	codeList(f, (*[]SendRequest)(x), minSendRequestBytes, (*codec).sendRequest)
}

func listSendRequests(s *State) (out []Part) {
	for name, p := range s.pipelines {
		for _, request := range p.sendRequests {
			out = append(out, Part{Kind: PartSendRequest, Pipeline: name, Key: request.Alert})
		}
	}
	return out
}

func findSendRequest(s *State, part Part) *SendRequest {
	requests := s.pipelines.get(part.Pipeline).sendRequests
	i, known := requests.find(part.Key)
	if !known {
		return nil
	}
	return &requests[i]
}

func putSendRequest(s *State, part Part, _ uint64, request SendRequest) error {
	if request.Alert != part.Key {
		return errRecord
	}
	p := s.pipelines[part.Pipeline]
	if p == nil {
		return nil // left over from a crash during the removal of its pipeline
	}
	p.sendRequests.put(request)
	s.sendRequestNotifier.notify()
	return nil
}

func removeSendRequest(s *State, part Part) {
	if p := s.pipelines[part.Pipeline]; p != nil {
		p.sendRequests.remove(part.Key)
	}
}

// noteSendRequests adds a note for each open send request that may have been made after the cluster
// split, because the other side's Filter may exclude the alert.
func (m *merger) noteSendRequests() {
	for _, p := range m.state.Pipelines() {
		for _, request := range m.state.SendRequests(p.Name) {
			if m.isAfterFork(request.At) {
				m.addNote("Alert " + request.Alert.String() + " was to be sent to " + p.Name +
					" whatever the Filter says, ordered by " + describeAuthor(request.From) + " at " + formatTime(request.At) +
					"; it was not sent there. Send it here if that is still wanted.")
			}
		}
	}
}

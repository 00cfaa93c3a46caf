package convergence

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"
)

// dialect is one kind of receiver, and how an operator sets it up.
type dialect struct {
	name         string
	item         string // what it calls an open alert
	status       int    // of success
	receipt      string
	unknownClose unknownClose
	decode       func(body []byte) ([]event, error)
	// decodeAt replaces decode if a request's address says what it does.
	decodeAt func(target *url.URL, body []byte) ([]event, error)
	// addAddress sets the entry's keys for a host and port, if the receiver is not at /events.
	addAddress func(entry object, host string)

	moogsoft       bool
	audience       audience // see also destination.readers
	endsAtResolved bool
	showsEnds      bool              // people read each end as a message, and nobody can close an alert there
	noUpdates      bool              // it has no request that changes an open alert without paging
	vendor         *sending          // the defaults of a vendor's own type; nil for others
	entry          map[string]string // keys of its entry in Destinations
	mapping        map[string]string // without the next two fields
	keyField       string
	textField      string
}

// isPager reports whether the connector knows that the receiver wakes people.
func (k *dialect) isPager() bool { return k.audience == onCall }

// audience says who reads a destination.
type audience int

const (
	programs audience = iota
	onCall
	channel
	serviceDesk
)

// readers returns the audience that the connector must assume. A webhook without Pages and CloseUrl
// counts as a chat if it gets only some changes.
func (d destination) readers() audience {
	if d.audience == programs && d.entry["Type"] == "webhook" && d.some() {
		return channel
	}
	return d.audience
}

// isForPeople reports whether the destination is told of no alert that has been dealt with.
func (d destination) isForPeople() bool { return d.readers() != programs }

func (d destination) isChat() bool { return d.readers() == channel }

// peopleReadEnds reports whether the connector must assume that a needless end disturbs somebody.
func (d destination) peopleReadEnds() bool { return d.showsEnds || d.isChat() }

// isChatType reports whether the entry has a chat's own Type, and so is not a webhook.
func (k *dialect) isChatType() bool { return k.audience == channel }

// eventsOf decodes a request.
func (k *dialect) eventsOf(target *url.URL, body []byte) ([]event, error) {
	if k.decodeAt != nil {
		return k.decodeAt(target, body)
	}
	return k.decode(body)
}

// unknownClose is what a receiver does with the close of something that is not open.
type unknownClose int

const (
	storeClose unknownClose = iota
	ignoreClose
	refuseClose
)

// lam is Moogsoft's REST LAM. It merges events by their signature, in the order of their arrival; severity 0 clears.
var lam = &dialect{
	name: "lam", item: "alert", status: http.StatusOK, receipt: `{"success":true,"message":"processed"}`,
	moogsoft: true, keyField: "signature", textField: "description",
	decode: func(body []byte) (events []event, err error) {
		var request struct {
			Events []struct {
				Signature, Description string
				Severity               int
				Info                   struct {
					SCOM struct{ LastModified time.Time }
				} `json:"custom_info"`
			}
		}
		err = json.Unmarshal(body, &request)
		for _, e := range request.Events {
			events = append(events, event{key: e.Signature, closes: e.Severity == 0, modified: e.Info.SCOM.LastModified, text: e.Description})
		}
		return events, err
	},
}

// apex is APEX AIOps, which merges by deduplication_key.
var apex = &dialect{
	name: "apex", item: "alert", status: http.StatusOK, receipt: `{"status":"success"}`,
	moogsoft: true, entry: map[string]string{"Type": "apex-aiops", "ApiKey": "plain:apex-key"}, keyField: "signature", textField: "description",
	decode: func(body []byte) (events []event, err error) {
		var request []struct {
			Key                   string `json:"deduplication_key"`
			Severity, Description string
			Tags                  struct{ LastModified time.Time }
		}
		err = json.Unmarshal(body, &request)
		for _, e := range request {
			events = append(events, event{key: e.Key, closes: e.Severity == "clear", modified: e.Tags.LastModified, text: e.Description})
		}
		return events, err
	},
}

// pager follows PagerDuty's Events API v2: a trigger after a resolve opens a new incident, and the resolve of an unknown key gets 202.
var pager = &dialect{
	name: "pager", item: "incident", status: http.StatusAccepted, receipt: `{"status":"success","message":"Event processed"}`, unknownClose: ignoreClose,
	entry: map[string]string{"Type": "webhook", "Body": "object"}, keyField: "dedup_key", textField: "payload.summary",
	mapping: map[string]string{"event_action": "event.severity == 0 ? 'resolve' : 'trigger'", "payload.source": "host", "payload.timestamp": "lastModified"},
	decode: func(body []byte) ([]event, error) {
		var e struct {
			Action  string `json:"event_action"`
			Key     string `json:"dedup_key"`
			Payload struct {
				Summary, Source string
				Timestamp       time.Time
			}
		}
		if err := json.Unmarshal(body, &e); err != nil {
			return nil, err
		}
		if e.Key == "" || len(e.Key) > 255 || e.Action != "resolve" && (e.Action != "trigger" || e.Payload.Summary == "" || e.Payload.Source == "") {
			return nil, errors.New("invalid event")
		}
		return []event{{key: e.Key, closes: e.Action == "resolve", modified: e.Payload.Timestamp, text: e.Payload.Summary}}, nil
	},
}

// tickets is a ticket system that answers 404 to the close of a ticket that is not open.
var tickets = &dialect{
	name: "tickets", item: "ticket", status: http.StatusOK, receipt: `{"ok":true}`, unknownClose: refuseClose,
	entry: map[string]string{"Type": "webhook", "Body": "object"}, keyField: "ticket", textField: "text",
	mapping: map[string]string{"action": "event.severity == 0 ? 'close' : 'open'", "modified": "lastModified"},
	decode: func(body []byte) ([]event, error) {
		var e struct {
			Action, Ticket, Text string
			Modified             time.Time
		}
		err := json.Unmarshal(body, &e)
		return []event{{key: e.Ticket, closes: e.Action == "close", modified: e.Modified, text: e.Text}}, err
	},
}

// table only appends rows, and answers 204 as Azure Monitor Logs does. An alert's state is its last row.
var table = &dialect{
	name: "table", item: "series of rows", status: http.StatusNoContent,
	entry: map[string]string{"Type": "webhook", "Body": "list"}, keyField: "AlertKey", textField: "Description",
	mapping: map[string]string{"ResolutionState": "resolutionState", "LastModified": "lastModified"},
	decode: func(body []byte) (events []event, err error) {
		var rows []struct {
			AlertKey, Description string
			ResolutionState       int
			LastModified          time.Time
		}
		err = json.Unmarshal(body, &rows)
		for _, r := range rows {
			events = append(events, event{key: r.AlertKey, closes: r.ResolutionState == 255, modified: r.LastModified, text: r.Description})
		}
		return events, err
	},
}

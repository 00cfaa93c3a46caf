package publishertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// ServiceNowPath is the path at which Event Management accepts events.
const ServiceNowPath = "/api/global/em/jsonv2"

// ServiceNow simulates an instance with Event Management, whose Table API lists the alerts. A real
// instance truncates long texts, and fails on a bad record only after it has responded. The
// simulator rejects both at once, so that a test notices them.
type ServiceNow struct {
	*Receiver
	account
	access ServiceNowAccess

	// Guarded by account.stateMu.
	setup         ServiceNowSetup
	rows          []*snowAlertRow
	newest        map[string]*snowAlertRow // by message key
	incidentCount int
}

// ServiceNowAccess configures who may send events.
type ServiceNowAccess struct {
	LoggedOn func(r *http.Request) bool // reports whether the request's credentials are valid
	NoRole   bool                       // the user lacks evt_mgmt_integration
}

// ServiceNowAlert is a row of the list of alerts. It has the fields of its last event.
type ServiceNowAlert struct {
	Closed       bool
	Acknowledged bool
	Incident     string // the incident's number, if there is one
	UpdatedBy    string
	Fields       map[string]string
	Info         map[string]string // additional_info
}

// NewServiceNow returns a simulated instance. Call Serve to start it.
func NewServiceNow(access ServiceNowAccess) *ServiceNow {
	s := &ServiceNow{access: access, newest: map[string]*snowAlertRow{}}
	s.Receiver = New(Options{dialect: s, path: ServiceNowPath})
	s.account = account{inbox: s.Receiver, process: s.processEvent, runJobs: s.closeAfterIncidents}
	return s
}

func (s *ServiceNow) checkAccess(r *http.Request) (int, string) {
	switch {
	case !s.access.LoggedOn(r):
		return http.StatusUnauthorized, "User Not Authenticated"
	case r.URL.Path != ServiceNowPath:
		return http.StatusBadRequest, "Requested URI does not represent any resource"
	case s.access.NoRole:
		return http.StatusForbidden, "User Not Authorized"
	case postsOtherThanJSON(r):
		return http.StatusUnsupportedMediaType, "Invalid content-type"
	}
	return 0, ""
}

func (s *ServiceNow) scan(body []byte) ([]scannedEvent, error) {
	var request struct{ Records []json.RawMessage }
	if err := decodeUTF8(body, &request); err != nil || request.Records == nil {
		return nil, errors.New("the body has no records")
	}
	return scanRows(request.Records, func(raw []byte, e *scannedEvent) error {
		a, err := parseRecord(raw)
		e.externalID = []byte(a.Fields["message_key"])
		return err
	})
}

// snowFieldLimits gives the maximum length of each field of an event.
var snowFieldLimits = map[string]int{
	"source": 100, "event_class": 100, "node": 100, "type": 100, "resource": 100, "metric_name": 1024, "message_key": 1024,
	"severity": 1, "resolution_state": 7, "description": 4000, "time_of_event": 19, "additional_info": 4000,
}

// parseRecord parses and validates one event.
func parseRecord(raw []byte) (event ServiceNowAlert, err error) {
	if err := decodeUTF8(raw, &event.Fields); err != nil {
		return event, err
	}
	for name, text := range event.Fields {
		err = errors.Join(err, checkLength(name, text, snowFieldLimits[name]))
	}
	if info, is := event.Fields["additional_info"]; is {
		err = errors.Join(err, decodeUTF8([]byte(info), &event.Info))
	}
	if at, is := event.Fields["time_of_event"]; is {
		_, timeErr := time.Parse(time.DateTime, at)
		err = errors.Join(err, timeErr)
	}

	severity := event.Fields["severity"]
	state := event.Fields["resolution_state"]
	if severity < "0" || severity > "5" || !slices.Contains([]string{"", "New", "Closing"}, state) {
		err = errors.Join(err, fmt.Errorf("severity %q or resolution_state %q is not known", severity, state))
	}
	event.Closed = severity == "0" || state == "Closing"
	return event, err
}

func (s *ServiceNow) writeResponse(w http.ResponseWriter, status int, message string) int {
	if status == http.StatusOK {
		return respondJSON(w,
			status, map[string]any{"result": map[string]string{"Default Bulk Endpoint": "events were inserted"}})
	}
	return respondJSON(w, status, snowError(message))
}

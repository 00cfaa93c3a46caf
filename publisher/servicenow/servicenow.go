// Package servicenow sends alerts to ServiceNow's Event Management. For SyncBack, it reads their
// states from the Table API. Start with type.go, then read servicenow.go, or syncback.go for
// SyncBack.
package servicenow

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// The causes of failures that are specific to ServiceNow.
const (
	CauseLogOn   alert.Cause = "ServiceNow: log-on"
	CauseRole    alert.Cause = "ServiceNow: role"
	CauseAddress alert.Cause = "ServiceNow: address"
)

// Kind is the publisher.Kind for the Event Management of one instance.
type Kind struct {
	Key string // a REST API key; empty if another logon method is used
}

// RequestFormat implements publisher.Kind.
func (k Kind) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{Head: `{"records":[`, Tail: "]}", Strict: true, Probe: publisher.ProbeRequest{
		Body: `{"records":[]}`, RejectionStatus: http.StatusBadRequest,
		SuccessText: "address, authentication and role are correct. This does not test its event rules",
	}}
}

// Open implements publisher.Kind.
func (k Kind) Open(cfg publisher.SessionConfig) (publisher.Session, error) {
	publisher.SetDefaultPath(cfg.URL, "/api/global/em/jsonv2")
	session := publisher.NewSession(classify, k.headers())
	if IsTableAPI(cfg.URL.Path) {
		return tableSession{session}, nil
	}
	return session, nil
}

func (k Kind) headers() map[string]string {
	if k.Key == "" {
		return nil
	}
	return map[string]string{"x-sn-apikey": k.Key}
}

var tablePath = regexp.MustCompile(`(?i)/api/now/(v\d+/)?table(/|$)`)

// IsTableAPI reports whether an address belongs to the Table API, which would turn a whole list of
// events into one empty record.
func IsTableAPI(address string) bool { return tablePath.MatchString(address) }

const tableAPISummary = "has the Table API at this address, which takes no list of events"

// tableSession blocks every request to an address of the Table API, because each retry and each
// test would leave a record.
type tableSession struct{ publisher.Session }

func (tableSession) Sign(context.Context, http.Header) error {
	return &publisher.SignError{Summary: tableAPISummary, Cause: CauseAddress}
}

// isCreatedRecord reports whether a response comes from the Table API, which a gateway may serve
// under another path. Matching valid receipts instead is not possible, because those of MID Servers
// are not documented.
func isCreatedRecord(res publisher.Response) bool {
	var reply struct{ Result map[string]any }
	return res.Status == http.StatusCreated && json.Unmarshal(res.Body, &reply) == nil && reply.Result["sys_id"] != nil
}

func classify(res publisher.Response) publisher.Classification {
	var reply struct{ Status string }
	isObject := json.Unmarshal(res.Body, &reply) == nil
	switch {
	case res.Status/100 == 2 && reply.Status == "failure":
		return publisher.Classification{Summary: `returns "status": "failure"`, Cause: alert.CauseEndpointFailure}
	case isCreatedRecord(res):
		return publisher.Classification{RejectsAll: true, Pause: true, Summary: tableAPISummary, Cause: CauseAddress}
	case res.Status/100 == 2 && isObject && res.FailureMarker == "":
		return publisher.Classification{Accepted: true}
	case res.Status == http.StatusUnauthorized:
		return publisher.Classification{RejectsAll: true, Summary: "does not accept the credentials", Cause: CauseLogOn}
	case res.DeniesAccess():
		return publisher.Classification{RejectsAll: true, Summary: "does not let this user send events", Cause: CauseRole}
	case res.Status == http.StatusBadRequest &&
		bytes.Contains(res.Body, []byte("Requested URI does not represent any resource")):
		return publisher.Classification{
			RejectsAll: true,
			Summary:    "has no Event Management at this address",
			Cause:      CauseAddress,
		}
	}
	return publisher.ClassifyWrongAddress(res, "ServiceNow", CauseAddress)
}

// Shape formats an event as a record of Event Management.
var Shape = &normalise.Shape{
	Append:          appendRecord,
	KeyField:        "message_key",
	NameField:       "metric_name",
	HostField:       "node",
	ObjectField:     "resource",
	StoresFullClose: true,
}

// ServiceNow's limits, in characters.
const (
	maxLabel = 100
	maxText  = 4000 // of description, and of additional_info
	maxKey   = 1024
	maxValue = 1000 // the connector's own limit for one value in additional_info
)

// appendRecord appends a record of Event Management.
func appendRecord(dst []byte, e *normalise.Event) []byte {
	// In ServiceNow, 1 is the worst severity.
	severity := 6 - e.Severity
	state := "New"
	if e.EndsAlert() || e.Severity == 0 {
		severity = 0
		state = "Closing"
	}
	clip := func(s string) string { return normalise.ClipChars(s, maxLabel) }
	return normalise.AppendFields(dst, []normalise.Field{
		{"node", clip(e.Host())},
		{"metric_name", clip(e.Name())},
		{"source", clip(e.Text[normalise.TextManager])},
		{"event_class", clip(e.Text[normalise.TextAgentLocation])},
		{"resource", clip(e.UnambiguousObject())},
		{"type", clip(e.Text[normalise.TextClass])},
		{"message_key", e.Key(maxKey)},
		{"severity", strconv.Itoa(severity)},
		{"resolution_state", state},
		{"description", normalise.ClipChars(e.FullDescription(), maxText)},
		{"time_of_event", e.FormatTime(time.DateTime)},
		{"additional_info", additionalInfo(e)},
	})
}

// additionalInfo returns the JSON for the field additional_info. It drops trailing fields until the
// text fits, because ServiceNow would truncate it and then fail to parse it.
func additionalInfo(e *normalise.Event) string {
	var fields []normalise.Field
	if e.Alert != nil && !e.Config().ForSCOMEvents {
		fields = []normalise.Field{
			{"scomAlertId", e.ID.String()},
			{"scomLink", e.Link()},
			{"connectorLink", e.PageLink()},
			{"scomSeverity", e.Alert.Severity.String()},
			{"resolutionState", strconv.Itoa(int(e.Alert.ResolutionState))},
			{"lastModified", e.LastModified()},
			{"path", normalise.ClipChars(e.Text[normalise.TextPath], maxValue)},
			{"owner", e.Text[normalise.TextOwner]},
			{"ticketId", e.Text[normalise.TextTicketID]},
		}
	}
	fields = append(fields, e.MappedFields(maxValue)...)
	for {
		if info := string(normalise.AppendFields(nil, fields)); normalise.ClipChars(info, maxText) == info {
			return info
		}
		fields = fields[:len(fields)-1]
	}
}

package servicenow

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/syncback"
	"scomconnector/publisher"
)

// CauseReadRole is about the right to read alerts.
const CauseReadRole alert.Cause = "ServiceNow: read role"

// Table is the publisher.Kind of the Table API, which is only read.
type Table struct{ Kind }

// Open is part of publisher.Kind.
func (k Table) Open(publisher.Way) (publisher.Session, error) {
	return publisher.NewSession(func(a publisher.Answer) publisher.Judgement {
		if a.DeniesAccess() {
			return publisher.Judgement{Everything: true, What: "does not let this user read alerts", Why: CauseReadRole}
		}
		return publisher.FailedQuery(a)
	}, k.headers()), nil
}

// row is an alert in the table em_alert.
type row struct {
	ID                string `json:"sys_id"`
	Number            string `json:"number"`
	Key               string `json:"message_key"`
	State             string `json:"state"`
	Acknowledged      string `json:"acknowledged"`
	LastEvent         stamp  `json:"last_event_time"`
	Created           stamp  `json:"sys_created_on"`
	CreatedBy         string `json:"sys_created_by"`
	Updated           stamp  `json:"sys_updated_on"`
	UpdatedBy         string `json:"sys_updated_by"`
	Incident          string `json:"incident.number"`
	IncidentState     string `json:"incident.state"`
	IncidentUpdated   stamp  `json:"incident.sys_updated_on"`
	IncidentUpdatedBy string `json:"incident.sys_updated_by"`
	Info              string `json:"additional_info"` // long, so only rowsOf reads it
}

const (
	columns = "sys_id,number,message_key,state,acknowledged,last_event_time,sys_created_on,sys_created_by,sys_updated_on,sys_updated_by," +
		"incident.number,incident.state,incident.sys_updated_on,incident.sys_updated_by"
	pageSize = 1000
)

// stamp is a time in UTC; zero if the column is empty or has another form.
type stamp struct{ time.Time }

func (s *stamp) UnmarshalJSON(text []byte) error {
	s.Time, _ = time.Parse(`"`+time.DateTime+`"`, string(text))
	return nil
}

// escape keeps a value from ending its condition.
func escape(value string) string { return strings.ReplaceAll(value, "^", "^^") }

// rowsOf compares the keys again, because ServiceNow drops a condition that it does not understand.
func rowsOf(ctx context.Context, api syncback.API, key string) ([]row, error) {
	rows, err := list(ctx, api, "message_key="+escape(key), columns+",additional_info")
	return slices.DeleteFunc(rows, func(r row) bool { return r.Key != key }), err
}

// list reads the newest rows first: a row that changes meanwhile then pushes no other one onto a page that was read.
func list(ctx context.Context, api syncback.API, query, fields string) (all []row, err error) {
	for offset := 0; max(offset, len(all)) < syncback.MaxUpdates; offset += pageSize {
		some, total, err := page(ctx, api, query+"^ORDERBYDESCsys_updated_on^ORDERBYsys_id", fields, offset, pageSize)
		if err != nil {
			return nil, err
		}
		// The limit applies before the access rules, so a short page need not be the last.
		if all = append(all, some...); len(some) == pageSize || total > offset+pageSize {
			continue
		}
		if len(all) == 0 && total > 0 {
			return nil, hidden("the alerts")
		}
		return all, nil
	}
	return nil, syncback.ErrTooMany
}

// page also returns how many rows match, including those that the user may not read.
func page(ctx context.Context, api syncback.API, query, fields string, offset, limit int) (rows []row, total int, err error) {
	var body struct{ Result []row }
	header, err := api.Get(ctx, "/api/now/table/em_alert", url.Values{
		"sysparm_query": {query}, "sysparm_fields": {fields}, "sysparm_offset": {strconv.Itoa(offset)}, "sysparm_limit": {strconv.Itoa(limit)},
	}, &body)
	switch {
	case err != nil:
		return nil, 0, err
	case body.Result == nil:
		return nil, 0, errors.New("the response is not a list of ServiceNow's Table API")
	case slices.ContainsFunc(body.Result, func(r row) bool { return r.ID == "" || r.State == "" || r.Updated.IsZero() || r.UpdatedBy == "" }):
		return nil, 0, hidden("the id, state, time or last writer of alerts")
	}
	total, _ = strconv.Atoi(header.Get("X-Total-Count")) // without it, the size of the page decides
	return body.Result, total, nil
}

func hidden(what string) error {
	what = "hides " + what + " from this user"
	return &alert.Away{What: what, Err: errors.New(what), Cause: CauseReadRole}
}

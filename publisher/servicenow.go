package publisher

import (
	"bytes"
	"encoding/json"
	"net/http"

	"scomconnector/poller/alert"
)

// Causes of ServiceNow.
const (
	CauseServiceNowLogOn   alert.Cause = "ServiceNow: log-on"
	CauseServiceNowRole    alert.Cause = "ServiceNow: role"
	CauseServiceNowAddress alert.Cause = "ServiceNow: address"
)

// ServiceNow is the Event Management of one instance.
type ServiceNow struct {
	Key string // a REST API key; empty with another way to log on
}

// Form is part of Kind.
func (s ServiceNow) Form() Form {
	return Form{Head: `{"records":[`, Tail: "]}", Strict: true, Trial: Trial{
		Body: `{"records":[]}`, Refusal: http.StatusBadRequest,
		Shows: "address, authentication and role are correct. This does not test its event rules",
	}}
}

// Open is part of Kind.
func (s ServiceNow) Open(w Way) (Session, error) {
	CompletePath(w.URL, "/api/global/em/jsonv2")
	headers := map[string]string{}
	if s.Key != "" {
		headers["x-sn-apikey"] = s.Key
	}
	return NewSession(judgeServiceNow, headers), nil
}

func judgeServiceNow(a Answer) Judgement {
	var reply struct{ Status string }
	isObject := json.Unmarshal(a.Body, &reply) == nil
	switch {
	case a.Status/100 == 2 && reply.Status == "failure":
		return Judgement{What: `returns "status": "failure"`, Why: alert.CauseLAMFailure}
	case a.Status/100 == 2 && isObject && a.Denial == "":
		return Judgement{Accepted: true}
	case a.Status == http.StatusUnauthorized:
		return Judgement{Everything: true, What: "does not accept the credentials", Why: CauseServiceNowLogOn}
	case a.DeniesAccess():
		return Judgement{Everything: true, What: "does not let this user send events", Why: CauseServiceNowRole}
	case a.Status == http.StatusBadRequest && bytes.Contains(a.Body, []byte("Requested URI does not represent any resource")):
		return Judgement{Everything: true, What: "has no Event Management at this address", Why: CauseServiceNowAddress}
	}
	return WrongAddress(a, "ServiceNow", CauseServiceNowAddress)
}

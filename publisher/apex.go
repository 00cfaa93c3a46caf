package publisher

import (
	"errors"
	"net/http"

	"scomconnector/poller/alert"
)

// Causes of APEX AIOps.
const (
	CauseApexKey   alert.Cause = "APEX: key"   // it does not know the API key
	CauseApexRight alert.Cause = "APEX: right" // the key may not send events, or the address is wrong
)

// Apex is Moogsoft's product in the cloud, today APEX AIOps Incident Management.
type Apex struct {
	Key string // of a user who may send events
}

// NewApex makes the Kind of APEX AIOps.
func NewApex(a Apex) Kind { return a }

// Form is part of Kind.
func (a Apex) Form() Form { return Form{Head: "[", Tail: "]"} }

// Open is part of Kind.
func (a Apex) Open(Way) (Session, error) {
	if a.Key == "" {
		return nil, errors.New("there is no API key")
	}
	return NewSession(judgeApex, map[string]string{"apiKey": a.Key}), nil
}

func judgeApex(a Answer) Judgement {
	switch {
	case a.Page:
		return Judgement{} // it speaks JSON only
	case a.Status == http.StatusUnauthorized:
		return Judgement{What: "does not accept the API key", Why: CauseApexKey}
	case a.Status == http.StatusForbidden, a.Status == http.StatusNotFound:
		return Judgement{What: "has no such address, or the API key may not send events", Why: CauseApexRight}
	}
	return Judgement{Accepted: a.Status/100 == 2 && !a.Text && a.Denial == ""}
}

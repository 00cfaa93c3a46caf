package publisher

import (
	"encoding/json"
	"errors"
	"net/http"
	"regexp"

	"scomconnector/poller/alert"
)

// Causes of PagerDuty.
const (
	CausePagerDutyKey     alert.Cause = "PagerDuty: key"
	CausePagerDutyAddress alert.Cause = "PagerDuty: address"
)

// PagerDuty is one integration of PagerDuty's Events API v2.
type PagerDuty struct {
	RoutingKey string
	// Updates sends the changes of an open alert as triggers. Such a trigger pages again if somebody has resolved the incident.
	Updates bool
}

// Form is part of Kind.
func (p PagerDuty) Form() Form {
	return Form{MaxEvents: 1, Strict: true, Trial: Trial{
		Body:  string(Compact(map[string]string{"routing_key": p.RoutingKey, "event_action": "resolve", "dedup_key": "scomconnector::doctor-test"})),
		Shows: "it accepts the resolve of an unknown incident, which nobody sees. Only an alert shows which service the key belongs to",
	}}
}

// Open is part of Kind.
func (p PagerDuty) Open(w Way) (Session, error) {
	if p.RoutingKey == "" {
		return nil, errors.New("there is no RoutingKey")
	}
	CompletePath(w.URL, "/v2/enqueue")
	return NewSession(judgePagerDuty, nil, p.RoutingKey), nil
}

var aboutRoutingKey = regexp.MustCompile(`(?i)routing[ _]key`)

func judgePagerDuty(a Answer) Judgement {
	switch {
	case a.Status == http.StatusAccepted && !a.Page && a.Denial == "":
		return Judgement{Accepted: true}
	case a.Status == http.StatusBadRequest && aboutRoutingKey.Match(a.Body), a.DeniesAccess():
		return Judgement{Everything: true, What: "does not accept the routing key", Why: CausePagerDutyKey}
	}
	return WrongAddress(a, "PagerDuty", CausePagerDutyAddress)
}

// Fit is part of Composer.
func (p PagerDuty) Fit([]alert.Event) int { return 1 }

// Compose is part of Composer.
func (p PagerDuty) Compose(events []alert.Event) [][]byte {
	e := &events[0]
	var fields map[string]json.RawMessage
	var action string
	if json.Unmarshal(e.Body, &fields) != nil || json.Unmarshal(fields["event_action"], &action) != nil {
		return [][]byte{e.Body} // parked under another Type: PagerDuty says what is wrong with it
	}
	fields["routing_key"] = Compact(p.RoutingKey)
	var bodies [][]byte
	for _, action := range p.actions(action, e.Follows && !e.Escalated) {
		fields["event_action"] = Compact(action)
		bodies = append(bodies, Compact(fields))
	}
	return bodies
}

// actions are the requests that bring an incident into the state that action stands for.
func (p PagerDuty) actions(action string, triggered bool) []string {
	switch {
	case action == "acknowledge" && !triggered:
		return []string{"trigger", action} // alone, it would be dropped
	case action == "trigger" && triggered && !p.Updates:
		return nil
	}
	return []string{action}
}

package publishertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The users of Moogsoft. Both have GrazePassword; only GrazeUser has the role Grazer.
const (
	GrazeUser     = "graze"
	OperatorUser  = "operator"
	GrazePassword = "Xk7-qv42-Zp"
)

// Fields holds the fields of a Moogsoft event or alert.
type Fields = map[string]any

// Mapping stands for a LAM's rules and its script (LAMbot). It converts a posted event to
// Moogsoft's event. A nil result drops the event.
type Mapping func(posted Fields) Fields

// DropAll is a Mapping that discards all events. The LAM still responds with 200.
func DropAll(Fields) Fields { return nil }

var (
	mappingRule     = regexp.MustCompile(`\{ *name: *"(\w+)", *rule: *"([^"]*)"`)
	mappingVariable = regexp.MustCompile(`\$\w+`)
)

// MappingFromRules returns the Mapping that the rules in a LAM's .conf file describe. A variable
// that the event lacks is empty.
func MappingFromRules(conf string) Mapping {
	rules := mappingRule.FindAllStringSubmatch(conf, -1)
	return func(posted Fields) Fields {
		event := Fields{}
		for _, rule := range rules {
			if value, isWholeField := posted[strings.TrimPrefix(rule[2], "$")]; isWholeField && strings.HasPrefix(rule[2], "$") {
				event[rule[1]] = value
				continue
			}
			event[rule[1]] = mappingVariable.ReplaceAllStringFunc(rule[2], func(name string) string {
				return asText(posted[name[1:]])
			})
		}
		return event
	}
}

func asText(value any) string {
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

// The states of a Moogsoft alert that are simulated.
const (
	stateOpened = 2
	stateClosed = 9
)

// Moogsoft turns a LAM's events into alerts, and serves getAlertIds and getAlertDetails of the
// Graze API.
//
// These details follow Moogsoft's API reference: the required arguments and the responses of both
// endpoints, Basic authentication, a total_alerts that counts only the returned ids, and merging by
// signature, which keeps the first custom_info. The column "state" in filters, and the status and
// JSON of errors, are assumptions.
type Moogsoft struct {
	lam *Receiver

	mu        sync.Mutex // guards the fields below
	mapping   Mapping
	delay     time.Duration     // until an event becomes an alert
	processed int               // how many of the LAM's events have been processed
	alerts    []Fields          // alert_id is the index plus 1
	open      map[string]Fields // by signature
}

// NewMoogsoft returns a Moogsoft that is fed by lam. A nil mapping keeps all fields.
func NewMoogsoft(lam *Receiver, mapping Mapping) *Moogsoft {
	return &Moogsoft{lam: lam, mapping: mapping, open: map[string]Fields{}}
}

// SetMapping sets the mapping for later events, and how long an event takes to become an alert.
func (m *Moogsoft) SetMapping(mapping Mapping, delay time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.processDueEvents()
	m.mapping = mapping
	m.delay = delay
}

// Store adds an event that is already mapped, such as one from another connector, and returns its
// alert's id.
func (m *Moogsoft) Store(event Fields) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.processDueEvents()
	return m.merge(event)
}

// CloseAlert closes an alert as an operator does. A later event with its signature creates a new
// alert.
func (m *Moogsoft) CloseAlert(id int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.alerts[id-1]["state"] = stateClosed
	delete(m.open, asText(m.alerts[id-1]["signature"]))
}

// Alerts returns a copy of all alerts, the oldest first.
func (m *Moogsoft) Alerts() []Fields {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.processDueEvents()
	all := make([]Fields, len(m.alerts))
	for i, a := range m.alerts {
		all[i] = maps.Clone(a)
	}
	return all
}

func (m *Moogsoft) processDueEvents() {
	for _, e := range m.lam.Received()[m.processed:] {
		if time.Since(e.At) < m.delay {
			return
		}
		m.processed++
		var event Fields
		if json.Unmarshal(e.Body, &event) == nil && m.mapping != nil {
			event = m.mapping(event)
		}
		if asText(event["signature"]) != "" {
			m.merge(event)
		}
	}
}

// merge adds an event to the open alert with its signature, or to a new alert, and returns the
// alert's id.
func (m *Moogsoft) merge(event Fields) int {
	alert := m.open[asText(event["signature"])]
	if alert == nil {
		alert = Fields{
			"alert_id":         len(m.alerts) + 1,
			"state":            stateOpened,
			"count":            0,
			"custom_info":      event["custom_info"],
			"active_sitn_list": []int{},
		}
		for _, field := range []string{"signature", "external_id", "source", "source_id", "class", "type",
			"agent", "agent_location", "manager"} {
			alert[field] = asText(event[field])
		}
		m.alerts = append(m.alerts, alert)
		m.open[asText(event["signature"])] = alert
	}

	alert["severity"], _ = strconv.Atoi(asText(event["severity"]))
	alert["description"] = asText(event["description"])
	alert["count"] = alert["count"].(int) + 1
	return alert["alert_id"].(int)
}

// ServeHTTP serves the paths below /graze/v1/.
func (m *Moogsoft) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, response := m.handleGraze(r)
	if err, failed := response.(error); failed {
		response = Fields{"message": err.Error(), "statusCode": status}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(response)
}

func (m *Moogsoft) handleGraze(r *http.Request) (status int, response any) {
	user, password, _ := r.BasicAuth()
	isKnownUser := user == GrazeUser || user == OperatorUser
	switch {
	case r.URL.Path != "/graze/v1/getAlertIds" && r.URL.Path != "/graze/v1/getAlertDetails":
		return http.StatusNotFound, errors.New("no such endpoint")
	case password != GrazePassword || !isKnownUser:
		return http.StatusUnauthorized, errors.New("wrong user or password")
	case user != GrazeUser:
		return http.StatusForbidden, errors.New("permission denied")
	case r.Method != http.MethodGet:
		return http.StatusMethodNotAllowed, errors.New("GET expected")
	}

	alerts := m.Alerts()
	if r.URL.Path == "/graze/v1/getAlertDetails" {
		id, err := strconv.Atoi(r.FormValue("alert_id"))
		if err != nil || id < 1 || id > len(alerts) {
			return http.StatusBadRequest, errors.New("no such alert_id")
		}
		return http.StatusOK, alerts[id-1]
	}

	limit, err := strconv.Atoi(r.FormValue("limit"))
	if err != nil {
		return http.StatusBadRequest, errors.New("limit is required")
	}
	matches, err := parseGrazeFilter(r.FormValue("query"))
	if err != nil {
		return http.StatusBadRequest, err
	}
	ids := []any{}
	for _, a := range alerts {
		if matches(a) && len(ids) < limit {
			ids = append(ids, a["alert_id"])
		}
	}
	return http.StatusOK, Fields{"total_alerts": len(ids), "alert_ids": ids}
}

var grazeComparison = regexp.MustCompile(
	`^\s*(agent|agent_location|class|description|external_id|manager|severity|signature|source|source_id|state|type)\s*(=|!=|matches)\s*` +
		`("[^"]*"|'[^']*'|\w+)\s*$`)

// parseGrazeFilter compiles a filter of comparisons joined by "and" and "or". Parentheses are not
// supported.
func parseGrazeFilter(query string) (func(Fields) bool, error) {
	var alternatives [][]func(Fields) bool
	for alternative := range strings.SplitSeq(query, " or ") {
		var conditions []func(Fields) bool
		for term := range strings.SplitSeq(alternative, " and ") {
			parts := grazeComparison.FindStringSubmatch(term)
			if parts == nil {
				return nil, fmt.Errorf("cannot parse the filter at %q", term)
			}
			pattern := strings.Trim(parts[3], `"'`)
			if parts[2] != "matches" {
				pattern = "^" + regexp.QuoteMeta(pattern) + "$"
			}
			value, err := regexp.Compile(pattern)
			if err != nil {
				return nil, err
			}
			conditions = append(conditions, func(a Fields) bool {
				return value.MatchString(asText(a[parts[1]])) != (parts[2] == "!=")
			})
		}
		alternatives = append(alternatives, conditions)
	}
	return func(a Fields) bool {
		return slices.ContainsFunc(alternatives, func(conditions []func(Fields) bool) bool {
			return !slices.ContainsFunc(conditions, func(holds func(Fields) bool) bool { return !holds(a) })
		})
	}, nil
}

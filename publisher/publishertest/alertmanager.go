package publishertest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// Alertmanager simulates one instance of Prometheus' Alertmanager 0.25, API v2. The zero value is
// ready to use. It is safe for concurrent use.
type Alertmanager struct {
	ClockAhead time.Duration // how far its clock is ahead of the test's

	mu       sync.Mutex           // guards the fields below
	alerts   map[string]PromAlert // by labels
	seen     map[string]bool      // the labels of all alerts ever stored; survives Restart
	phantoms int                  // see PhantomCount
}

// PromAlert is an alert in Alertmanager. Its labels identify it.
type PromAlert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL,omitempty"`

	hasDefaultEnd bool // it was posted without EndsAt, so resolveTimeout applies
}

// resolveTimeout is how long an alert without an end fires.
const resolveTimeout = 5 * time.Minute

var (
	promName    = regexp.MustCompile(`^[a-zA-Z_][a-zA-Z0-9_]*$`)
	promMatcher = regexp.MustCompile(`^(\w+)=~"(.*)"$`)
)

func (m *Alertmanager) now() time.Time { return time.Now().Add(m.ClockAhead) }

// Restart drops all alerts, as a real restart does.
func (m *Alertmanager) Restart() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.alerts = nil
}

// Firing lists the alerts that have not ended, in the order of their labels.
func (m *Alertmanager) Firing() []PromAlert {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := []PromAlert{}
	for _, key := range slices.Sorted(maps.Keys(m.alerts)) {
		if a := m.alerts[key]; a.EndsAt.After(m.now()) {
			all = append(all, a)
		}
	}
	return all
}

// ResolvedCount counts the stored alerts that have ended. A real Alertmanager would still notify
// its receivers of them.
func (m *Alertmanager) ResolvedCount() int {
	firing := len(m.Firing())
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.alerts) - firing
}

// PhantomCount counts the alerts that arrived already resolved, without ever having fired. A real
// Alertmanager notifies its receivers of them.
func (m *Alertmanager) PhantomCount() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.phantoms
}

func (m *Alertmanager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Date", m.now().UTC().Format(http.TimeFormat))
	var status int
	var response any
	switch {
	case r.URL.Path != "/api/v2/alerts":
		http.NotFound(w, r)
		return
	case r.Method == http.MethodGet:
		status, response = m.list(r.URL.Query()["filter"])
	case r.Method != http.MethodPost:
		status = http.StatusMethodNotAllowed
		response = "method not allowed"
	case !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json"):
		status = http.StatusUnsupportedMediaType
		response = "unsupported media type"
	default:
		status, response = m.post(json.NewDecoder(r.Body))
	}
	if response != nil {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(response)
	}
}

func (m *Alertmanager) list(filters []string) (status int, response any) {
	all := m.Firing()
	for _, filter := range filters {
		parts := promMatcher.FindStringSubmatch(filter)
		if parts == nil {
			return http.StatusBadRequest, "bad matcher format: " + filter
		}
		wanted, err := regexp.Compile("^(?:" + parts[2] + ")$")
		if err != nil {
			return http.StatusBadRequest, err.Error()
		}
		all = slices.DeleteFunc(all, func(a PromAlert) bool { return !wanted.MatchString(a.Labels[parts[1]]) })
	}
	return http.StatusOK, all
}

// post stores the valid alerts of a request, even if it rejects others.
func (m *Alertmanager) post(body *json.Decoder) (status int, response any) {
	var posted []PromAlert
	if err := body.Decode(&posted); err != nil {
		return http.StatusBadRequest, err.Error()
	}
	if slices.ContainsFunc(posted, func(a PromAlert) bool { return a.Labels == nil }) {
		return http.StatusUnprocessableEntity, "labels in body is required"
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range posted {
		maps.DeleteFunc(a.Labels, func(_, value string) bool { return value == "" })
		a.StartsAt = cmp.Or(a.StartsAt, a.EndsAt, m.now())
		a.hasDefaultEnd = a.EndsAt.IsZero()
		a.EndsAt = cmp.Or(a.EndsAt, m.now().Add(resolveTimeout))
		if reason := a.validationError(); reason != "" {
			response = reason
			continue
		}
		m.put(a)
	}
	if response != nil {
		return http.StatusBadRequest, response
	}
	return http.StatusOK, nil
}

// validationError returns why Alertmanager would reject the alert, or "" if it is valid.
func (a PromAlert) validationError() string {
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(a.Labels)), maps.Keys(a.Annotations)) {
		if !promName.MatchString(name) {
			return fmt.Sprintf("invalid name %q", name)
		}
	}
	switch {
	case len(a.Labels) == 0:
		return "at least one label pair required"
	case a.EndsAt.Before(a.StartsAt):
		return "start time must be before end time"
	}
	return ""
}

// put stores an alert. If its time range overlaps that of the stored alert, the two are merged: the
// earlier start wins. The later end wins if both alerts have ended, or if the new alert is firing
// and the stored end was explicit.
func (m *Alertmanager) put(a PromAlert) {
	key := fmt.Sprintf("%q", a.Labels)
	now := m.now()
	old, known := m.alerts[key]
	isInOldRange := func(t time.Time) bool { return t.After(old.StartsAt) && t.Before(old.EndsAt) }
	resolved := !a.EndsAt.After(now)

	if !m.seen[key] && resolved {
		m.phantoms++
	}
	if m.seen == nil {
		m.seen = map[string]bool{}
	}
	m.seen[key] = true

	if known && (isInOldRange(a.StartsAt) || isInOldRange(a.EndsAt)) {
		if old.StartsAt.Before(a.StartsAt) {
			a.StartsAt = old.StartsAt
		}
		bothEnded := resolved && !old.EndsAt.After(now)
		keepsExplicitEnd := !resolved && !old.hasDefaultEnd
		if old.EndsAt.After(a.EndsAt) && (bothEnded || keepsExplicitEnd) {
			a.EndsAt = old.EndsAt
		}
	}

	if m.alerts == nil {
		m.alerts = map[string]PromAlert{}
	}
	m.alerts[key] = a
}

package publisher

import (
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
)

// Metrics counts the requests to destinations. One value serves all destinations of the process,
// and is safe for concurrent use.
type Metrics struct {
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	bytes    *prometheus.CounterVec
	opened   *prometheus.CounterVec

	mu           sync.Mutex // guards destinations, and which series exist
	destinations []string
}

// NewMetrics registers the metrics and creates the series of the named destinations at zero.
func NewMetrics(reg prometheus.Registerer, destinations ...string) *Metrics {
	m := &Metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scomconnector_publish_total",
			Help: "Requests to destinations, by outcome.",
		}, []string{"destination", "outcome"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "scomconnector_publish_duration_seconds",
			Help:    "Time from sending a request with events to the end of its response.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, []string{"destination"}),
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scomconnector_publish_bytes_total",
			Help: "Bytes of request bodies that were accepted.",
		}, []string{"destination"}),
		opened: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scomconnector_alerts_opened_total",
			Help: "Alerts that a destination has accepted for the first time, by their severity in SCOM at that time.",
		}, []string{"destination", "severity"}),
	}
	reg.MustRegister(m.requests, m.seconds, m.bytes, m.opened)
	m.SetDestinations(destinations)
	return m
}

// SetDestinations creates the series of the named destinations, and deletes the series of all
// others.
func (m *Metrics) SetDestinations(names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range m.destinations {
		if !slices.Contains(names, name) {
			m.requests.DeletePartialMatch(prometheus.Labels{"destination": name})
			m.seconds.DeleteLabelValues(name)
			m.bytes.DeleteLabelValues(name)
			m.opened.DeletePartialMatch(prometheus.Labels{"destination": name})
		}
	}
	for _, name := range names {
		m.declare(name)
	}
	m.destinations = names
}

// declare creates the destination's series.
func (m *Metrics) declare(destination string) {
	for _, l := range allOutcomeLabels {
		m.requests.WithLabelValues(destination, string(l))
	}
	m.seconds.WithLabelValues(destination)
	m.bytes.WithLabelValues(destination)
	for severity := range alert.Error + 1 {
		m.opened.WithLabelValues(destination, severity.String())
	}
}

// CountOpened counts an alert that the destination has accepted for the first time.
func (m *Metrics) CountOpened(destination string, severity alert.Severity) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.Contains(m.destinations, destination) { // do not recreate the series of a removed destination
		m.opened.WithLabelValues(destination, severity.String()).Inc()
	}
}

func (m *Metrics) observe(destination string, out result, size int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Contains(m.destinations, destination) { // do not recreate the series of a removed destination
		return
	}
	m.requests.WithLabelValues(destination, string(out.label)).Inc()
	m.seconds.WithLabelValues(destination).Observe(out.latency.Seconds())
	if out.class == classAccepted {
		m.bytes.WithLabelValues(destination).Add(float64(size))
	}
}

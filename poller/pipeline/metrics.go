package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
)

// Metrics holds the Prometheus metrics of all pipelines of a process.
type Metrics struct {
	polls        *prometheus.CounterVec
	pollDuration prometheus.Histogram
	alerts       *prometheus.CounterVec
	deliveryLag  prometheus.Histogram
	lateness     prometheus.Histogram
	clockOffset  prometheus.Gauge

	reminders prometheus.Counter

	// CountOpened counts an alert that a destination has accepted for the first time. The series belong
	// to the owner of the other metrics by destination. It may be nil, and must be set before Run.
	CountOpened func(destination string, severity alert.Severity)
}

// All values that the labels can have.
var (
	metricStreams = []string{StreamAlerts, StreamEvents}
	pollOutcomes  = []string{"ok", "timeout", "transport", "auth", "criteria", "cancelled"}
	// A version is counted once under "sent", "parked" or "broken". A row that SCOM returns again
	// is counted each time.
	alertOutcomes = []string{"sent", "duplicate", "filtered", "parked", "broken", "older"}
)

// NewMetrics creates the metrics with all series at zero, and registers them unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		polls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scomconnector_poll_total",
			Help: "Polls of a SCOM web console, by outcome.",
		}, []string{"stream", "outcome"}),
		pollDuration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "scomconnector_poll_duration_seconds",
			Help:    "From sending a poll to the last byte of its response, without the time spent waiting for a destination.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}}),
		alerts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "scomconnector_alerts_total",
			Help: "Rows that SCOM has returned, by outcome.",
		}, []string{"stream", "outcome"}),
		deliveryLag: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "scomconnector_delivery_lag_seconds",
			Help:    "From an alert's lastModified to the destination's acceptance, by SCOM's clock.",
			Buckets: []float64{.5, 1, 1.5, 2, 2.5, 3, 4, 5, 10, 15, 30, 60, 120, 300, 900, 3600, 14400, 86400}}),
		lateness: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "scomconnector_lateness_seconds",
			Help:    "From an alert's lastModified to the first response that contained it, by SCOM's clock, without the time in which it was not polled for.",
			Buckets: []float64{1, 2, 3, 5, 10, 15, 20, 30, 45, 60, 90, 120, 300, 900}}),
		clockOffset: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "scomconnector_clock_offset_seconds",
			Help: "This machine's clock minus that of the SCOM console that responded last, exact to about a second; 0 before any response."}),
		reminders: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "scomconnector_reminders_total",
			Help: "Reminders of alerts that a destination has accepted."}),
	}
	for _, stream := range metricStreams {
		for _, o := range pollOutcomes {
			m.polls.WithLabelValues(stream, o)
		}
		for _, o := range alertOutcomes {
			m.alerts.WithLabelValues(stream, o)
		}
	}
	if reg != nil {
		reg.MustRegister(m.polls, m.pollDuration, m.alerts, m.deliveryLag, m.lateness, m.clockOffset, m.reminders)
	}
	return m
}

// rowCounters are one pipeline's counters of rows, by outcome. They are looked up once, because
// every row is counted.
type rowCounters struct {
	sent, duplicate, filtered, parked, broken, older prometheus.Counter
}

func (m *Metrics) rowCounters(stream string) rowCounters {
	c := func(outcome string) prometheus.Counter { return m.alerts.WithLabelValues(stream, outcome) }
	return rowCounters{
		sent:      c("sent"),
		duplicate: c("duplicate"),
		filtered:  c("filtered"),
		parked:    c("parked"),
		broken:    c("broken"),
		older:     c("older"),
	}
}

// ObserveQuery counts a query to SCOM that has returned err. It observes the duration only for successful
// queries of alerts. SCOM's events are left out, because that metric has no stream label.
func (m *Metrics) ObserveQuery(ctx context.Context, stream string, err error, took time.Duration) {
	m.polls.WithLabelValues(stream, pollOutcomeLabel(ctx, err)).Inc()
	if err == nil && stream == StreamAlerts {
		m.pollDuration.Observe(took.Seconds())
	}
}

// pollOutcomeLabel returns the metrics' outcome label for a poll that returned err.
func pollOutcomeLabel(ctx context.Context, err error) string {
	if err == nil {
		return "ok"
	}
	if f, ok := alert.FaultOf(err); ok {
		return f.Class.String()
	}
	if ctx.Err() != nil || errors.Is(err, mirror.ErrBacklog) {
		return "cancelled"
	}
	return "transport"
}

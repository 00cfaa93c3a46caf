package rig

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Labels maps each label of a series to the values that it may have. It is empty for a series
// without labels.
type Labels map[string][]string

var (
	streams      = []string{"alerts", "events"}
	destinations = []string{"default"}
	pipelines    = []string{"alerts/default"}
)

// InitialSeries are the series that a node exports before anything has happened, so that rules and
// dashboards find them. Counters start at zero, with every value of their labels, so that a rate
// does not miss its first event.
var InitialSeries = map[string]Labels{
	"poll_total": {
		"stream":  streams,
		"outcome": {"ok", "timeout", "transport", "auth", "criteria", "cancelled"},
	},
	"poll_duration_seconds": {},
	"alerts_total": {
		"stream":  streams,
		"outcome": {"sent", "duplicate", "filtered", "parked", "broken", "older"},
	},
	"reminders_total":                 {},
	"delivery_lag_seconds":            {},
	"lateness_seconds":                {},
	"outbox_pending":                  {},
	"outbox_oldest_timestamp_seconds": {},
	"outbox_settled_total":            {"outcome": nil},
	"close_refused_total":             {"cause": nil},
	"tls_handshake_failed_total":      {"cause": nil},
	"verdict":                         {"level": {"ok", "degraded", "stopped"}},
	"clock_offset_seconds":            {},
	"disk_free_bytes":                 {},
	"parked":                          {},
	"mutes_active":                    {},
	"muted_alerts":                    {},
	"has_leader":                      {},
	"is_leader":                       {},
	"term":                            {},
	"epoch":                           {},
	"voters":                          {},
	"leader_changes_total":            {},
	"handover_total":                  {"reason": nil, "outcome": {"ok", "failed"}},
	"peer_last_contact_seconds":       {"peer": {"n2", "n3"}},
	"maintenance":                     {"member": {"n1", "n2", "n3"}, "self": {"true", "false"}},
	"commit_age_seconds":              {},
	"store_write_duration_seconds":    {},
	"config_version":                  {},
	"lease_left_seconds":              {},
	"cert_expiry_timestamp_seconds":   {"certificate": {"api", "cluster", "api-ca", "cluster-ca"}},
	"build_info":                      {"version": nil, "revision": nil, "go": nil, "os": nil, "arch": nil},
}

// ConfiguredSeries are the series whose labels name a destination or pipeline from the settings.
var ConfiguredSeries = map[string]Labels{
	"publish_total":            {"destination": destinations, "outcome": nil},
	"publish_duration_seconds": {"destination": destinations},
	"publish_bytes_total":      {"destination": destinations},
	"alerts_opened_total":      {"destination": destinations, "severity": {"Unknown", "Information", "Warning", "Error"}},
	"cursor_timestamp_seconds": {"pipeline": pipelines},
}

// OptionalSeries are the series that only some nodes export: nodes with SyncBack, a leader whose
// servers use TLS, and nodes that use etcd.
var OptionalSeries = map[string]Labels{
	"syncback_ended_alerts": {
		"destination": nil,
		"cause":       {"unhealthy", "timer", "old", "no_person", "skipped"},
	},
	"server_cert_expiry_timestamp_seconds": {"server": nil},
	"etcd_endpoint_up":                     {"endpoint": nil},
	"etcd_database_bytes":                  {"endpoint": nil},
}

// Scrape is one parsed response of /metrics. Names lack the prefix "scomconnector_". A histogram is
// represented by its count.
type Scrape struct {
	Labels map[string][]map[string]string // the label sets of each metric, by name
	Values map[string]float64             // by name and labels, as in the text
	Text   string
}

var (
	samplePattern        = regexp.MustCompile(`^scomconnector_([a-z_]+?)(_bucket|_sum|_count)?(\{.*\})? (\S+)$`)
	labelPattern         = regexp.MustCompile(`([a-z]+)="((?:[^"\\]|\\.)*)"`)
	histogramTypePattern = regexp.MustCompile(`(?m)^# TYPE scomconnector_([a-z_]+) histogram$`)
)

// Scrape reads the node's /metrics.
func (pr *Process) Scrape() Scrape {
	t := pr.Testbed.T
	t.Helper()
	code, text, err := pr.Get("/metrics")
	if err != nil || code != 200 {
		t.Fatalf("GET /metrics: %d, %v", code, err)
	}
	return ParseScrape(text)
}

// ParseScrape parses a response of /metrics.
func ParseScrape(text string) Scrape {
	scrape := Scrape{Labels: map[string][]map[string]string{}, Values: map[string]float64{}, Text: text}
	histograms := map[string]bool{}
	for _, m := range histogramTypePattern.FindAllStringSubmatch(text, -1) {
		histograms[m[1]] = true
	}

	for line := range strings.Lines(text) {
		match := samplePattern.FindStringSubmatch(strings.TrimSpace(line))
		if match == nil {
			continue
		}
		name := match[1] + match[2]
		if match[2] != "" && histograms[match[1]] {
			name = match[1]
			if match[2] != "_count" {
				continue
			}
		}

		labels := map[string]string{}
		for _, p := range labelPattern.FindAllStringSubmatch(match[3], -1) {
			labels[p[1]] = p[2]
		}
		scrape.Labels[name] = append(scrape.Labels[name], labels)
		var v float64
		fmt.Sscan(match[4], &v)
		scrape.Values[name+match[3]] = v
	}
	return scrape
}

// Check compares the series with the promised ones: names, labels, and all values of a closed set.
// It also fails for a series that no list names, and for a label that grows with the data.
func (s Scrape) Check(t *testing.T, want map[string]Labels) {
	t.Helper()
	for name, labels := range want {
		if len(s.Labels[name]) == 0 {
			t.Errorf("no series scomconnector_%s", name)
		}
		seen := Labels{}
		for _, set := range s.Labels[name] {
			if got, need := slices.Sorted(maps.Keys(set)), slices.Sorted(maps.Keys(labels)); !slices.Equal(got, need) {
				t.Errorf("scomconnector_%s has the labels %v, want %v", name, got, need)
			}
			for label, value := range set {
				seen[label] = append(seen[label], value)
			}
		}
		for label, values := range labels {
			got := slices.Compact(slices.Sorted(slices.Values(seen[label])))
			if values != nil && !slices.Equal(got, slices.Sorted(slices.Values(values))) {
				t.Errorf("scomconnector_%s has %s %v, want %v", name, label, got, values)
			}
		}
	}
	for name, series := range s.Labels {
		if InitialSeries[name] == nil && ConfiguredSeries[name] == nil && OptionalSeries[name] == nil {
			t.Errorf("scomconnector_%s is on no list of promised series", name)
		}
		if len(series) > 40 {
			t.Errorf("scomconnector_%s has %d series: is a label open?", name, len(series))
		}
	}
}

// RulesFile is the path of the alerting rules for Prometheus.
const RulesFile = "../../deploy/prometheus/rules.yaml"

// AlertRule is one rule of RulesFile. It is kept as text, because the file is flat and two tests do
// not justify a YAML parser.
type AlertRule struct{ Name, Text string }

// AlertRules reads RulesFile.
func AlertRules(t *testing.T) []AlertRule {
	t.Helper()
	b, err := os.ReadFile(RulesFile)
	if err != nil {
		t.Fatal(err)
	}
	var all []AlertRule
	for _, part := range strings.Split(string(b), "\n      - alert: ")[1:] {
		name, text, _ := strings.Cut(part, "\n")
		all = append(all, AlertRule{Name: strings.TrimSpace(name), Text: text})
	}
	if len(all) < 10 {
		t.Fatalf("only %d rules found: has the file's form changed?", len(all))
	}
	return all
}

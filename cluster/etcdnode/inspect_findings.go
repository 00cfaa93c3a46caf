package etcdnode

import (
	"cmp"
	"fmt"
	"slices"

	"scomconnector/poller/kit/human"
)

// Finding is a problem that an Inspection has found, worded for an operator.
type Finding struct {
	Endpoint string // empty if the finding is about etcd as a whole
	Text     string
	Fatal    bool // the problem must be fixed before a node can work
}

// Findings returns the problems that were found, and a description of each endpoint that works.
func (s Inspection) Findings() (findings []Finding, working []string) {
	add := func(endpoint string, fatal bool, format string, args ...any) {
		findings = append(findings, Finding{Endpoint: endpoint, Text: fmt.Sprintf(format, args...), Fatal: fatal})
	}
	if s.Fault != nil {
		add("", true, "%v", s.Fault)
		return findings, nil
	}

	for _, e := range s.Endpoints {
		if e.Fault != "" {
			add(e.URL, !s.Works(), "%s", e.Fault)
			continue
		}
		version := ""
		if e.Version != "" {
			version = "etcd " + e.Version + ", "
		}
		working = append(working, fmt.Sprintf("%s (%s%.1f ms)", e.URL, version, float64(e.Latency.Microseconds())/1000))
		if e.Alarm != "" {
			add(e.URL, false, "it reports: %s", e.Alarm)
		}
		if e.IsLarge() {
			add(e.URL, false,
				"its database size is %s, and it accepts no writes once it reaches its quota (%s): compact and defragment it",
				human.Size(e.SizeBytes),
				e.QuotaText())
		}
	}

	if !s.Works() {
		return findings, nil
	}
	if !s.Keys.Fault.IsZero() {
		add("", true, "%s", s.Keys.Fault.String())
	}
	if slices.ContainsFunc(s.Endpoints, func(e EndpointReport) bool { return e.HidesStatus }) {
		add("", false, "%s", hiddenStatusText)
	}
	if s.Keys.Compaction == CompactionMissing {
		add("", false, "%s", notCompactedText)
	}
	if s.Keys.HasTooFewMembers() {
		add("", false, "%s", s.Keys.tooFewMembersText())
	}
	return findings, working
}

// HasTooFewMembers reports whether the loss of one machine would stop etcd.
func (k KeysReport) HasTooFewMembers() bool { return k.EtcdMemberCount > 0 && k.EtcdMemberCount < 3 }

func (k KeysReport) tooFewMembersText() string {
	return "it has " + human.Count(k.EtcdMemberCount, "member",
		"members") + ": with fewer than three, the loss of one machine stops etcd and this cluster"
}

// IsLarge reports whether the database uses more than half of its quota. At the quota, etcd rejects
// writes.
func (s EndpointReport) IsLarge() bool { return s.SizeBytes > s.quota()/2 }

// QuotaText describes the quota for an operator.
func (s EndpointReport) QuotaText() string {
	if s.QuotaBytes == 0 {
		return "2 GB unless set"
	}
	return human.Size(s.QuotaBytes)
}

// defaultQuota is etcd's default limit for its database.
const defaultQuota = 2 << 30

func (s EndpointReport) quota() int64 { return cmp.Or(s.QuotaBytes, defaultQuota) }

// notCompactedText is the warning for an etcd that seems to lack auto-compaction. Clients cannot
// read that setting. They only see that no revision was ever dropped.
const notCompactedText = "it has never been compacted, and its database has grown large: " +
	"turn on auto-compaction (--auto-compaction-mode=periodic --auto-compaction-retention=1h), or the database grows until it accepts no writes; " +
	"if auto-compaction is on, shorten its retention"

// hiddenStatusText is for an etcd that allows Maintenance.Status only to the role root: 3.4 since 3.4.42,
// 3.5.28 to 3.5.31, and 3.6 before 3.6.12.
const hiddenStatusText = "this etcd version shows its version, size and alarms only to the role root, " +
	"so the node notices a full database only when a write fails: " +
	"monitor its size, or upgrade etcd to 3.5.32, 3.6.12 or 3.7"

package history

import (
	"maps"
	"slices"
	"time"
)

// Minute summarises one minute for the whole cluster.
type Minute struct {
	At                              time.Time
	Level                           Level // the worst level in the minute
	StoppedSeconds, DegradedSeconds int
	Leaders                         []string
	Delivered, Filtered, Late       int
	MaxDelay                        time.Duration
	SettingsVersion                 uint16 // the lower 16 bits
	Cause                           string // several causes are joined by CauseSeparator
}

// Since returns the time of the oldest minute, or zero if the history is empty.
func (s *Store) Since() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := uint32(0)
	for _, r := range s.rings() {
		for m := r.newest - min(r.newest, ringSlots-1); m != 0 && m <= r.newest; m++ {
			if r.rowAt(m).minute != 0 {
				if first == 0 || m < first {
					first = m
				}
				break
			}
		}
	}
	if first == 0 {
		return time.Time{}
	}
	return timeOf(first)
}

// rings returns this node's ring, followed by the copies. The caller holds the lock.
func (s *Store) rings() []*ring {
	return slices.AppendSeq([]*ring{s.local}, maps.Values(s.others))
}

// Minutes returns the minutes in [from, to), oldest first. A minute in which no node ran has the
// level Unknown.
func (s *Store) Minutes(from, to time.Time) []Minute {
	s.mu.Lock()
	defer s.mu.Unlock()
	var minutes []Minute
	for m := minuteOf(from); m < minuteOf(to); m++ {
		minutes = append(minutes, s.mergeMinute(m))
	}
	return minutes
}

// authority ranks a node's view of the cluster. The leader's is best, and that of a node without a
// leader is worst.
func authority(node, leader string) int {
	switch leader {
	case "":
		return 1
	case node:
		return 3
	}
	return 2
}

// mergeMinute combines the nodes' rows for one minute. The caller holds the lock.
func (s *Store) mergeMinute(m uint32) Minute {
	merged := Minute{At: timeOf(m)}
	bestAuthority := 0
	add := func(node string, r *ring) {
		nodeRow := r.rowAt(m)
		if nodeRow.minute == 0 {
			return
		}

		merged.Delivered += int(nodeRow.delivered)
		merged.Filtered += int(nodeRow.filtered)
		merged.Late += int(nodeRow.late)
		merged.MaxDelay = max(merged.MaxDelay, time.Duration(nodeRow.maxDelayMillis)*time.Millisecond)

		leader := r.texts[nodeRow.leaderHash]
		rowAuthority := authority(node, leader)
		if rowAuthority < bestAuthority {
			return
		}
		if rowAuthority > bestAuthority {
			bestAuthority = rowAuthority
			merged.Leaders = nil
			merged.StoppedSeconds = 0
			merged.DegradedSeconds = 0
			merged.Cause = ""
			merged.Level = Unknown
		}

		if leader != "" && !slices.Contains(merged.Leaders, leader) {
			merged.Leaders = append(merged.Leaders, leader)
			slices.Sort(merged.Leaders)
		}

		level := OK
		switch {
		case nodeRow.stoppedSeconds > 0:
			level = Stopped
		case nodeRow.degradedSeconds > 0:
			level = Degraded
		}
		if level > merged.Level {
			merged.Level = level
			merged.Cause = r.texts[nodeRow.causeHash]
		}
		merged.StoppedSeconds = max(merged.StoppedSeconds, int(nodeRow.stoppedSeconds))
		merged.DegradedSeconds = max(merged.DegradedSeconds, int(nodeRow.degradedSeconds))
		merged.SettingsVersion = max(merged.SettingsVersion, nodeRow.settingsVersion)
	}

	add(s.node, s.local)
	for node, r := range s.others {
		add(node, r)
	}
	return merged
}

// LastLed returns the beginning of the last minute up to the given time in which this node led, or zero.
func (s *Store) LastLed(before time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	for age := range min(uint32(ringSlots), minuteOf(before)) {
		if row := s.local.rowAt(minuteOf(before) - age); row.minute != 0 && s.local.texts[row.leaderHash] == s.node {
			return timeOf(row.minute)
		}
	}
	return time.Time{}
}

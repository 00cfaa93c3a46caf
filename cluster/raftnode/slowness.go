package raftnode

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
)

const (
	// A machine is too slow after minSlowEpisodes within slowWindow. One or two episodes can be a
	// backup, a snapshot or an upgrade. Delays less than minEpisodeGap apart are one episode.
	minSlowEpisodes = 3
	slowWindow      = 10 * time.Minute
	minEpisodeGap   = 10 * time.Second
	// maxEpisodes is how many episodes of each kind are kept. No more fit into slowWindow.
	maxEpisodes = int(slowWindow/minEpisodeGap) + 1
)

// slowness tracks how often this process was paused, or a write took, longer than the node's timing
// allows. Such delays make the nodes consider each other lost, and cause needless elections.
// Elections themselves are no evidence, since lost links and machines cause them too. It is safe
// for concurrent use. The zero value records nothing.
type slowness struct {
	timing string
	// pauseLimit is how long the process may be paused before it counts as lost. writeLimit is how
	// long a write may take before an election, or a pair's commit, fails. Both are zero on a
	// single node, which disables the tracking.
	pauseLimit, writeLimit time.Duration
	log                    hclog.Logger

	mu     sync.Mutex // guards the fields below
	pauses episodes
	writes episodes
	logged bool // the machine was logged as too slow, and has not recovered since
}

// episodes holds at most maxEpisodes, oldest first.
type episodes []episode

// episode is a run of delays that are close together.
type episode struct {
	last  time.Time
	worst time.Duration
}

func newSlowness(c Config, log hclog.Logger) *slowness {
	s := &slowness{timing: c.Timing, log: log}
	t := c.timing()
	p := c.pair()
	switch {
	case len(c.Members) < 2:
	case c.isPair():
		s.pauseLimit = p.maxSilence
		s.writeLimit = p.maxStall
	default:
		s.pauseLimit = t.lease
		s.writeLimit = t.election
	}
	return s
}

// observePause records that this process woke up later than it should have.
func (s *slowness) observePause(late time.Duration, now time.Time) {
	if s.pauseLimit > 0 && late >= s.pauseLimit {
		s.addEpisode(&s.pauses, late, now)
	}
}

// observeWrite records how long a write to the store took.
func (s *slowness) observeWrite(took time.Duration, now time.Time) {
	if s.writeLimit > 0 && took >= s.writeLimit {
		s.addEpisode(&s.writes, took, now)
	}
}

func (s *slowness) addEpisode(list *episodes, took time.Duration, now time.Time) {
	s.mu.Lock()
	list.add(took, now)
	s.mu.Unlock()
	s.logChange(now)
}

func (e *episodes) add(took time.Duration, now time.Time) {
	if n := len(*e); n > 0 && now.Sub((*e)[n-1].last) < minEpisodeGap {
		latest := &(*e)[n-1]
		latest.last = now
		latest.worst = max(latest.worst, took)
		return
	}
	if len(*e) == maxEpisodes {
		*e = append((*e)[:0], (*e)[1:]...)
	}
	*e = append(*e, episode{last: now, worst: took})
}

// recent returns the number of episodes within slowWindow, and their longest delay.
func (e episodes) recent(now time.Time) (n int, worst time.Duration) {
	for _, past := range e {
		if now.Sub(past.last) < slowWindow {
			n++
			worst = max(worst, past.worst)
		}
	}
	return n, worst
}

// report describes for an operator how the machine is too slow. It returns the zero value if it is
// not.
func (s *slowness) report(at time.Time) cluster.Slowness {
	s.mu.Lock()
	defer s.mu.Unlock()

	var findings, remedies []string
	if n, worst := s.pauses.recent(at); n >= minSlowEpisodes {
		findings = append(findings, fmt.Sprintf("it was paused %d times for %v or longer, at worst %v",
			n, s.pauseLimit, worst.Round(10*time.Millisecond)))
		remedies = append(remedies,
			"give that machine more CPU time (for a VM: a CPU reservation, a less busy host, no snapshots during the day)")
	}
	if n, worst := s.writes.recent(at); n >= minSlowEpisodes {
		findings = append(findings, fmt.Sprintf("its disk took %v or longer for a write %d times, at worst %v",
			s.writeLimit, n, worst.Round(10*time.Millisecond)))
		remedies = append(remedies, "put DataDir on a faster disk, or take load from this one")
	}
	if len(findings) == 0 {
		return cluster.Slowness{}
	}

	if s.timing != "relaxed" {
		remedies = append(remedies, `or set Timing to "relaxed" in every node.json and restart one node at a time`)
	}
	return cluster.Slowness{
		Text: fmt.Sprintf("is too slow for Timing %s: within %d minutes %s. This can cause needless failovers",
			s.timing, int(slowWindow/time.Minute),
			strings.Join(findings, ", and ")),
		Remedy: strings.Join(remedies, "; "),
	}
}

// logChange logs when the machine becomes too slow, and when it recovers.
func (s *slowness) logChange(now time.Time) {
	current := s.report(now)
	s.mu.Lock()
	wasSlow := s.logged
	s.logged = current.Text != ""
	s.mu.Unlock()
	switch {
	case current.Text != "" && !wasSlow:
		s.log.Warn("this machine is too slow for the cluster's timing", "why", "it "+current.Text, "do", current.Remedy)
	case current.Text == "" && wasSlow:
		s.log.Info("this machine is fast enough again", "for", slowWindow.String())
	}
}

package record

import (
	"cmp"
	"hash/maphash"
	"strings"
	"sync"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// maxSeen and maxTitles limit the maps of a Cache. Titles are needed only for the alerts that are
// being retried or are parked, at most 1,000 of each for a pipeline.
const maxSeen, maxTitles = 500_000, 50_000

// maxMutedChanges limits the muted changes in a Cache. They take more memory than other changes.
const maxMutedChanges = 200_000

// Cache prevents duplicate entries, since SCOM returns a filtered or muted change again and again.
// It also holds the titles of rejected alerts, which every status needs. It is safe for concurrent
// use.
type Cache struct {
	seed maphash.Seed
	mu   sync.Mutex // guards the fields below
	// seen has, for the hash of each recorded change, a bit for each pipeline. So a change that 30
	// destinations filter out takes no more room than a change that one does.
	seen            map[uint64]uint64
	pipelineNumbers map[string]int // in the order of first use
	titles          map[alert.ID]title
	muted           map[uint64]mutedChange // by hash of change and pipeline
}

type title struct{ name, host, object string }

// NewCache returns an empty Cache.
func NewCache() *Cache {
	return &Cache{
		seed:            maphash.MakeSeed(),
		seen:            map[uint64]uint64{},
		pipelineNumbers: map[string]int{},
		titles:          map[alert.ID]title{},
		muted:           map[uint64]mutedChange{},
	}
}

// MarkSeen remembers a change with this outcome, pipeline and version of the settings, and reports
// whether that combination is new.
func (c *Cache) MarkSeen(v alert.Version, outcome alert.Outcome, pipeline string, settingsVersion uint64) bool {
	const pipelinesPerMask = 64
	type key struct {
		alert.Version
		outcome         alert.Outcome
		settingsVersion uint64
		mask            int
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	number := c.pipelineNumber(pipeline)
	bit := uint64(1) << (number % pipelinesPerMask)
	sum := maphash.Comparable(c.seed, key{
		Version:         v,
		outcome:         outcome,
		settingsVersion: settingsVersion,
		mask:            number / pipelinesPerMask,
	})
	if c.seen[sum]&bit != 0 {
		return false
	}
	if len(c.seen) >= maxSeen {
		clear(c.seen)
	}
	c.seen[sum] |= bit
	return true
}

// pipelineNumber returns the pipeline's number, which it assigns on first use. The caller holds c.mu.
func (c *Cache) pipelineNumber(pipeline string) int {
	number, known := c.pipelineNumbers[pipeline]
	if !known {
		number = len(c.pipelineNumbers)
		c.pipelineNumbers[strings.Clone(pipeline)] = number
	}
	return number
}

// MarkIfNew remembers the entry, and reports whether it is new and should be appended.
func (c *Cache) MarkIfNew(e *Entry) bool {
	if e.Outcome == alert.OutcomeMuted || e.Provisional || e.RepeatCause.IsMute() {
		return c.markMutedIfChanged(e)
	}
	return !e.Outcome.CanRecur() || c.MarkSeen(e.Version, e.Outcome, e.Pipeline, e.SettingsVersion)
}

// KeepTitle remembers the name, host and object of an alert that is rejected or parked. It ignores
// the close of an alert that has vanished from SCOM, which has no title.
func (c *Cache) KeepTitle(change *alert.Change) {
	isRejected := change.Outcome == alert.OutcomeRejected || change.Outcome == alert.OutcomeParked
	if !isRejected || change.Vanished || change.Name+change.Host == "" {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.titles) >= maxTitles {
		clear(c.titles)
	}
	// A copy, so that no row or block stays in memory.
	clipAndCopy := func(text string) string { return strings.Clone(human.Clip(text, alert.MaxTitleLength)) }
	c.titles[change.ID] = title{
		name:   clipAndCopy(change.Name),
		host:   clipAndCopy(change.Host),
		object: clipAndCopy(cmp.Or(change.Object, c.titles[change.ID].object)),
	}
}

// Title returns the title that KeepTitle has stored for an alert.
func (c *Cache) Title(id alert.ID) (name, host, object string, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t, known := c.titles[id]
	return t.name, t.host, t.object, known
}

// restore adds an entry that is already in the record, from disk or from another node.
func (c *Cache) restore(e *Entry) {
	if e.Outcome != alert.OutcomeFiltered {
		c.KeepTitle(&e.Change)
		c.MarkIfNew(e)
		return
	}
	for pipeline := range strings.SplitSeq(e.Pipeline, listSeparator) {
		c.MarkSeen(e.Version, e.Outcome, pipeline, e.SettingsVersion)
		// The history of minutes counts a filtered change only once, whatever the version of the
		// settings. The mark with version 0 shows that this change was already counted.
		c.MarkSeen(e.Version, e.Outcome, pipeline, 0)
	}
}

func (c *Cache) isFull() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.seen) >= maxSeen || len(c.titles) >= maxTitles || len(c.muted) >= maxMutedChanges
}

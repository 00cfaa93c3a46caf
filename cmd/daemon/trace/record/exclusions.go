package record

import (
	"cmp"
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

// At a site with teams, most destinations exclude most alerts. So all destinations that exclude a
// change share one entry, which lists them in Pipeline and their reasons in FilterReason. A search
// returns it as one entry for each destination.
//
// A reason quotes the values that failed its Filter. Placeholders stand for the host and the name,
// so that most entries have the same text, which a block stores once. A reason itself has no
// control characters but line feeds.
const (
	listSeparator   = "\f"
	hostPlaceholder = "\x01"
	namePlaceholder = "\x02"
)

// sharedExclusions collects the queued entries with OutcomeFiltered. The zero value is empty.
type sharedExclusions map[exclusionKey]*sharedExclusion

type exclusionKey struct {
	alert.Version
	settingsVersion uint64
}

type sharedExclusion struct {
	position int // of the shared entry in the queue
	parts    []exclusion
}

type exclusion struct{ pipeline, reason string }

// add reports whether the entry has joined a queued entry. Otherwise the caller must queue it at the
// given position.
func (all *sharedExclusions) add(e *Entry, position int) (hasJoined bool) {
	key := exclusionKey{Version: e.Version, settingsVersion: e.SettingsVersion}
	shared, hasJoined := (*all)[key]
	if !hasJoined {
		if *all == nil {
			*all = sharedExclusions{}
		}
		shared = &sharedExclusion{position: position}
		(*all)[key] = shared
	}
	shared.parts = append(shared.parts, exclusion{pipeline: e.Pipeline, reason: e.FilterReason})
	return hasJoined
}

// mergeInto completes the shared entries in the queue.
func (all sharedExclusions) mergeInto(queue []Entry) {
	var pipelines, reasons []string
	for _, shared := range all {
		slices.SortFunc(shared.parts, func(a, b exclusion) int { return cmp.Compare(a.pipeline, b.pipeline) })
		pipelines = pipelines[:0]
		reasons = reasons[:0]
		for _, part := range shared.parts {
			pipelines = append(pipelines, part.pipeline)
			reasons = append(reasons, part.reason)
		}

		e := &queue[shared.position]
		e.Pipeline = strings.Join(pipelines, listSeparator)
		e.FilterReason = strings.Join(reasons, listSeparator)
		if e.Host != "" {
			e.FilterReason = strings.ReplaceAll(e.FilterReason, `"`+e.Host+`"`, hostPlaceholder)
		}
		if e.Name != "" {
			e.FilterReason = strings.ReplaceAll(e.FilterReason, `"`+e.Name+`"`, namePlaceholder)
		}
	}
}

func (e *Entry) pipelineCount() int { return strings.Count(e.Pipeline, listSeparator) + 1 }

// appendForEachPipeline appends the entry, or one entry for each destination that shares it.
func (e *Entry) appendForEachPipeline(entries []Entry) []Entry {
	if e.Outcome != alert.OutcomeFiltered {
		return append(entries, *e)
	}
	reasons := strings.ReplaceAll(e.FilterReason, hostPlaceholder, `"`+e.Host+`"`)
	reasons = strings.ReplaceAll(reasons, namePlaceholder, `"`+e.Name+`"`)
	for pipeline := range strings.SplitSeq(e.Pipeline, listSeparator) {
		part := *e
		part.Pipeline = pipeline
		part.FilterReason, reasons, _ = strings.Cut(reasons, listSeparator)
		entries = append(entries, part)
	}
	return entries
}

package alertmanager

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

const (
	// firingDuration is how far in the future a firing alert's endsAt is. It outlasts a change of
	// leader and an outage of SCOM. It is also the longest that an alert can fire by mistake.
	firingDuration = 24 * time.Hour
	// The endsAt of a resolve is backdated, because Alertmanager ignores an end that is not in its
	// past. But the end also becomes the start, and an early start skips group_wait. So
	// maxEndBackdate is used only if Alertmanager's clock is in doubt, as when the Date of its
	// responses comes from a proxy.
	minEndBackdate, maxEndBackdate = 2 * time.Second, time.Minute
	// listInterval is how often the firing alerts are listed, to find alerts that another leader
	// has posted. listRetryInterval applies after a failure or a resolve.
	listInterval, listRetryInterval = 10 * time.Minute, time.Minute
	listTimeout                     = 10 * time.Second
	// maxTracked limits the alerts whose labels are kept, and maxListBytes the response that lists
	// them.
	maxTracked, maxListBytes = 100_000, 512 << 20
	// maxEntryBytes limits one alert in that response. It exceeds the largest alert that a Mapping
	// can produce.
	maxEntryBytes = 4 << 20
	// endedMaxAge is how long resolved label sets are remembered. It outlasts the pipeline's
	// repeats of a close.
	endedMaxAge = 6 * time.Minute
)

// firingTracker tracks the label sets that are firing at an Alertmanager, for the lifetime of one
// pipeline. It is not safe for concurrent use.
//
// Alertmanager identifies an alert by all of its labels. An event with a new severity or a new
// Mapping, or the close of an alert that SCOM has removed, would miss the firing alert. So each
// post also resolves the alert's other label sets. The tracker remembers the sets that it has
// posted, and queries Alertmanager for the sets of earlier leaders. Resolving every possible set
// instead would notify people of alerts that never fired.
type firingTracker struct {
	dest          *publisher.Destination
	session       *session
	startedAt     time.Time
	sets          map[string][]labelSet // the sets that may be firing, by the value of idLabel
	ended         map[string]endedSets  // the recently resolved sets, by the value of idLabel
	isComplete    bool                  // sets has every firing set
	hasIgnoredEnd bool                  // Alertmanager has ignored an end, so its clock may be behind
	nextListAt    time.Time
	lastMerge     time.Time // PublishOptions.LastMerge of the last post
}

// endedSets are an alert's recently resolved label sets. Alertmanager keeps them only in memory, so
// each post of the alert resolves them again.
type endedSets struct {
	sets       []labelSet
	resolvedAt time.Time
}

// labelSet is a JSON object with sorted keys, so that equal sets are equal strings.
type labelSet string

func newLabelSet(labels map[string]string) labelSet {
	text, _ := json.Marshal(labels) // encoding strings cannot fail
	return labelSet(text)
}

// postableAlert is an alert in the format of Alertmanager's API.
type postableAlert struct {
	Labels       json.RawMessage   `json:"labels"`
	Annotations  map[string]string `json:"annotations,omitempty"`
	StartsAt     time.Time         `json:"startsAt,omitzero"`
	EndsAt       time.Time         `json:"endsAt,omitzero"`
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// Track implements publisher.Tracker.
func (s *session) Track(d *publisher.Destination) publisher.PublishFunc {
	f := &firingTracker{
		dest:      d,
		session:   s,
		startedAt: time.Now(),
		sets:      map[string][]labelSet{},
		ended:     map[string]endedSets{},
	}
	return f.publish
}

// publish replaces Destination.Publish. It expands each event, and updates the tracked sets of the
// accepted events.
func (f *firingTracker) publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	if outage := f.listIfDue(ctx, o); outage != nil {
		return alert.Delivery{Results: make([]alert.EventResult, len(batch)), Err: outage}
	}

	expanded := slices.Clone(batch)
	ids := make([]string, len(batch))
	active := make([][]labelSet, len(batch))
	for i := range expanded {
		expanded[i].Body, ids[i], active[i] = f.expand(batch[i].Body)
	}

	delivery := f.dest.Publish(ctx, expanded, o)
	for i, v := range delivery.Results {
		if v == alert.EventAccepted {
			f.track(ids[i], active[i])
		}
	}
	return delivery
}

// expand turns an event into the alerts to post, separated by commas: the alert itself if it is
// open, and a resolve for each outdated label set. active are the sets that fire once the body is
// accepted.
//
// Alertmanager's startsAt shows when the alert first arrived since its last restart. SCOM's time is
// in the annotation time_added.
func (f *firingTracker) expand(event []byte) (body []byte, id string, active []labelSet) {
	incoming := postableAlert{Annotations: map[string]string{}}
	var labels map[string]string
	if json.Unmarshal(event, &incoming) != nil || json.Unmarshal(incoming.Labels, &labels) != nil {
		// The event was parked while the destination had another Type; let Alertmanager report the error.
		return event, "", nil
	}
	id = labels[idLabel]
	if keepFiringHost(labels, f.sets[id], fmt.Sprint(incoming.Annotations)) {
		incoming.Labels = json.RawMessage(newLabelSet(labels))
	}
	incoming.Annotations[senderAnnotation] = f.session.kind.Name

	current := newLabelSet(labels)
	now := time.Now().Add(f.session.clockLead).UTC().Truncate(time.Millisecond)
	outdated := slices.Clone(f.sets[id])
	recent := f.ended[id]
	if time.Since(recent.resolvedAt) > endedMaxAge {
		recent = endedSets{}
	}
	if len(outdated)+len(recent.sets) == 0 && !f.isComplete && incoming.StartsAt.Before(f.startedAt.Add(time.Minute)) {
		outdated = everySeverity(labels)
	}

	var alerts []postableAlert
	if incoming.EndsAt.IsZero() {
		active = []labelSet{current}
		outdated = slices.DeleteFunc(outdated, func(s labelSet) bool { return s == current })
		f.track(id, slices.Concat(outdated, active)) // track the set now, in case the response is lost
		// An earlier start would skip group_wait, and with it grouping and inhibition. For a
		// repeated alert, Alertmanager keeps the first start.
		incoming.StartsAt = now
		incoming.EndsAt = now.Add(firingDuration)
		alerts = append(alerts, incoming)
	} else if len(outdated)+len(recent.sets) == 0 { // after a restart, Alertmanager must still notify of the end
		outdated = []labelSet{current}
	}

	if len(outdated) > 0 {
		recent.resolvedAt = time.Now()
		if time.Until(f.nextListAt) > listRetryInterval { // list soon, to detect an ignored end while it is still repeated
			f.nextListAt = time.Now().Add(listRetryInterval)
		}
	}
	outdated = slices.DeleteFunc(slices.Concat(outdated, recent.sets), func(s labelSet) bool {
		return slices.Contains(active, s)
	})
	slices.Sort(outdated)
	outdated = slices.Compact(outdated)
	if len(outdated) == 0 {
		delete(f.ended, id)
	} else if len(f.ended) < maxTracked {
		f.ended[id] = endedSets{sets: outdated, resolvedAt: recent.resolvedAt}
	}

	backdate := min(minEndBackdate+f.session.clockLead.Abs(), maxEndBackdate)
	if f.hasIgnoredEnd || !f.isComplete {
		backdate = maxEndBackdate
	}
	for _, set := range outdated {
		alerts = append(alerts, postableAlert{
			Labels:       json.RawMessage(set),
			Annotations:  incoming.Annotations,
			EndsAt:       now.Add(-backdate),
			GeneratorURL: incoming.GeneratorURL,
		})
	}

	list, err := json.Marshal(alerts)
	if err != nil { // a time beyond the year 9999
		return event, "", nil
	}
	return list[1 : len(list)-1], id, active
}

// everySeverity guesses an alert's label sets when Alertmanager's list is not available. If any
// other label has changed, the old alert fires until it expires.
func everySeverity(labels map[string]string) []labelSet {
	sets := []labelSet{newLabelSet(labels)}
	other := maps.Clone(labels)
	for _, severity := range []string{"critical", "warning", "info"} {
		other["severity"] = severity
		if severity != labels["severity"] {
			sets = append(sets, newLabelSet(other))
		}
	}
	return sets
}

// track records the sets that may be firing for an alert, unless maxTracked is reached.
func (f *firingTracker) track(id string, sets []labelSet) {
	switch {
	case len(sets) == 0:
		delete(f.sets, id)
	case len(f.sets) < maxTracked || f.sets[id] != nil:
		f.sets[id] = sets
	default:
		f.isComplete = false
	}
}

// listIfDue refreshes the firing sets when that is due. Before the first post, and the first after
// a merge, it returns an outage until there is a list, or Alertmanager has shown that it accepts
// posts but provides no list.
func (f *firingTracker) listIfDue(ctx context.Context, o alert.PublishOptions) *alert.Outage {
	// After a split brain is merged, the repeated closes must also resolve the other leader's sets.
	if !o.LastMerge.Equal(f.lastMerge) {
		f.lastMerge = o.LastMerge
		f.nextListAt = time.Time{}
	}
	if time.Now().Before(f.nextListAt) {
		return nil
	}

	maps.DeleteFunc(f.ended, func(_ string, e endedSets) bool { return time.Since(e.resolvedAt) > endedMaxAge })
	outage := f.list(ctx)
	if isFirst := f.nextListAt.IsZero(); isFirst && outage != nil {
		if !outage.RateLimited {
			if d := f.dest.Publish(ctx, []alert.Event{{Kind: publisher.KindTest}}, o); d.Err != nil {
				return d.Err
			}
			outage = f.list(ctx) // an outage may just have ended
		}
		if outage != nil && outage.RateLimited {
			return outage
		}
	}

	f.nextListAt = time.Now().Add(listInterval)
	if outage != nil {
		f.nextListAt = time.Now().Add(listRetryInterval)
	}
	return nil
}

// list replaces the tracked sets with the sets that are firing at Alertmanager.
func (f *firingTracker) list(ctx context.Context) *alert.Outage {
	return f.dest.Get(ctx, url.Values{"filter": {idLabel + `=~".+"`}}, listTimeout,
		func(res *http.Response, progress func()) error {
			f.session.updateClockLead(res.Header)
			sets, err := f.session.kind.readFiring(io.LimitReader(res.Body, maxListBytes), progress)
			if err == nil {
				for id := range f.ended {
					f.hasIgnoredEnd = f.hasIgnoredEnd || len(sets[id]) > len(f.sets[id])
				}
				f.sets = sets
				f.isComplete = len(sets) < maxTracked
			}
			return err
		})
}

// readFiring decodes Alertmanager's list one alert at a time, and calls progress after each. It returns
// the destination's own sets. If an alert has none, it returns those that no sibling has posted,
// because the destination may have had another name.
func (k Kind) readFiring(r io.Reader, progress func()) (map[string][]labelSet, error) {
	entry := &io.LimitedReader{R: r, N: maxEntryBytes}
	dec := json.NewDecoder(entry)
	own := map[string][]labelSet{}
	unclaimed := map[string][]labelSet{}
	if first, err := dec.Token(); err != nil || first != json.Delim('[') {
		return nil, errors.New("the response is not a list")
	}

	for ; dec.More(); progress() {
		var a struct{ Labels, Annotations map[string]string }
		if err := dec.Decode(&a); err != nil {
			return nil, fmt.Errorf("read the list: %w", err)
		}
		entry.N = maxEntryBytes
		switch id, sender := a.Labels[idLabel], a.Annotations[senderAnnotation]; {
		case id == "", len(own)+len(unclaimed) >= maxTracked, slices.Contains(k.Siblings, sender):
		case sender == k.Name:
			own[id] = append(own[id], newLabelSet(a.Labels))
		default:
			unclaimed[id] = append(unclaimed[id], newLabelSet(a.Labels))
		}
	}
	_, err := dec.Token()
	maps.Copy(unclaimed, own)
	return unclaimed, err
}

package convergence

import (
	"reflect"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/lists"
)

// longestPost is how long after an event's arrival its batch can be entered in the journal.
const longestPost = 3 * time.Minute

// checkToldJournal compares the nodes' journals with each other, and with what people's receivers have got.
func (s *site) checkToldJournal() {
	s.awaitWhole()
	now := time.Now()
	query := v1.JournalQuery{From: "300d", To: now.UTC().Format(time.RFC3339Nano), Limit: v1.MaxJournalLimit}
	s.pass(moment) // a fault is entered a little later, with the time of its change
	var first v1.Journal
	for i, n := range s.nodes {
		listed, err := n.api.Journal(s.t.Context(), query)
		s.must(err)
		if i == 0 {
			first = listed
		} else if !reflect.DeepEqual(listed.Entries, first.Entries) {
			s.fail("", "the journal has %d entries on %s, and %d on %s", len(first.Entries), s.nodes[0].id, len(listed.Entries), n.id)
		}
	}

	uses := map[*receiver][]destination{}
	for _, c := range s.versions {
		for _, d := range c.destinations {
			uses[d.receiver] = append(uses[d.receiver], d)
		}
	}
	for r, destinations := range uses {
		s.compareWithJournal(r, destinations, first.Entries, now)
	}
}

// compareWithJournal checks one receiver, given its entries in all versions of the settings.
func (s *site) compareWithJournal(r *receiver, destinations []destination, entries []v1.JournalEntry, until time.Time) {
	entered := map[string][]v1.JournalEntry{} // by the receiver's key
	for _, e := range entries {
		i := slices.IndexFunc(destinations, func(d destination) bool { return d.name == e.Destination })
		isMessage := e.Kind == v1.KindPage || e.Kind == v1.KindMessage || e.Kind == v1.KindTicket
		if i < 0 || !isMessage || e.Alert == "" || e.Result == v1.ResultParked {
			continue
		}
		key := "CONTOSO-MG::" + e.Alert // a summary's
		if k := slices.IndexFunc(s.alerts, func(a *alert) bool { return a.id == e.Alert }); k >= 0 {
			key = destinations[i].key(s.alerts[k])
		}
		entered[key] = append(entered[key], e)

		_, received := r.state(key)
		if len(received) == 0 { // the chat of a history of storms has titles, and no keys
			received = r.arrivalsNamed(e.Name)
		}
		r.change(func() {
			received = append(received, lists.Filter(r.ignored, func(got event) bool { return got.key == key })...)
		})
		hasArrived := slices.ContainsFunc(received, func(got event) bool { return isSameMessage(got, e) })
		if e.Result == "" && !hasArrived {
			s.fail("", "the journal has %+v, which %s has not got", e, r.host)
		}
	}

	if slices.ContainsFunc(destinations, func(d destination) bool { return !d.isForPeople() }) {
		return
	}
	for _, a := range s.alerts {
		key := destinations[0].key(a)
		_, received := r.state(key)
		for _, got := range received {
			isLost := !got.at.After(s.dataLost) || slices.Concat(s.nodeFaults, s.crashes).overlap(span{got.at, got.at.Add(longestPost)})
			isEntered := slices.ContainsFunc(entered[key], func(e v1.JournalEntry) bool {
				isRetry := e.Result == v1.ResultUnanswered && !e.Time.After(got.at) // only the first such post is entered
				return isRetry || isSameMessage(got, e)
			})
			if !isEntered && !isLost && got.at.Add(longestPost).Before(until) {
				s.fail(a.name, "%s has got %+v, which the journal lacks among %+v", r.host, got, entered[key])
			}
		}
	}
}

// isSameMessage reports whether the entry can be that of the event.
func isSameMessage(got event, e v1.JournalEntry) bool {
	took := e.Time.Sub(got.at.Truncate(time.Millisecond))
	return got.closes == (e.Why == "end") && took >= 0 && took <= longestPost
}

func (r *receiver) arrivalsNamed(name string) []event {
	r.mu.Lock()
	defer r.mu.Unlock()
	return lists.Filter(r.arrivals, func(e event) bool { return e.title != "" && strings.Contains(e.title, name) })
}

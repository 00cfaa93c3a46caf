package health

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
)

// maxListedEntries limits each list of parked or retried entries in the status.
const maxListedEntries = 20

// TitleFunc returns the name, host and object of an alert that a pipeline retries or has parked.
// stored holds its row from SCOM if isRow is set, and otherwise its event.
type TitleFunc func(pipeline string, id alert.ID, stored io.Reader, isRow bool) (name, host, object string)

// ParkedEntries returns up to limit parked entries of the pipelines, newest first, and their total
// count.
func ParkedEntries(
	st *state.State, pipelines []state.PipelineInfo, limit int, titles TitleFunc,
) (newest []v1.ParkedEntry, count int) {
	type entry struct {
		pipeline string
		state.Parked
	}
	var all []entry
	for _, p := range pipelines {
		for _, e := range st.ParkedList(p.Name) {
			all = append(all, entry{pipeline: p.Name, Parked: e})
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return b.At.Compare(a.At) })
	newest = lists.Map(all[:min(len(all), limit)], func(e entry) v1.ParkedEntry { return ParkedEntry(e.pipeline, e.Parked, titles) })
	return newest, len(all)
}

// ParkedEntry converts a parked entry to its API form.
func ParkedEntry(pipeline string, e state.Parked, titles TitleFunc) v1.ParkedEntry {
	entry := v1.ParkedEntry{
		Key:      e.Key.String(),
		Pipeline: pipeline,
		At:       e.At,
		Reason:   e.Reason,
		LAM:      e.Endpoint,
		Status:   e.Status,
		Answer:   e.ResponseText,
	}
	if !e.Version.ID.IsZero() {
		entry.Alert = e.Version.ID.String()
		entry.Close = e.Version.State == alert.StateClosed && !v1.Pipeline{Name: pipeline}.OfEvents()
	}
	entry.Name, entry.Host, entry.Object = titles(pipeline, e.Version.ID, state.NewInflateReader(e.Payload),
		e.Endpoint == "")
	return entry
}

// retryingAlerts lists the alerts that a destination rejects and that are not parked yet.
func retryingAlerts(pipes []Pipeline, titles TitleFunc) v1.SetAside {
	retrying := v1.SetAside{Oldest: []v1.RefusedAlert{}}
	for _, p := range pipes {
		retrying.Count += p.Retrying
		for _, r := range p.Rejected {
			entry := v1.RefusedAlert{
				Pipeline: p.Name,
				Alert:    r.ID.String(),
				Since:    r.Since,
				LAM:      r.Endpoint,
				Status:   r.HTTPStatus,
				Answer:   r.ResponseText,
				Reason:   r.Summary,
				Do:       r.Remedy,
			}
			entry.Name, entry.Host, entry.Object = titles(p.Name, r.ID, bytes.NewReader(r.Event), false)
			retrying.Oldest = append(retrying.Oldest, entry)
		}
	}
	slices.SortStableFunc(retrying.Oldest, func(a, b v1.RefusedAlert) int { return a.Since.Compare(b.Since) })
	retrying.Oldest = retrying.Oldest[:min(len(retrying.Oldest), maxListedEntries)]
	return retrying
}

// rejectionFindings reports rejected alerts: first those that are being retried, then those that
// are parked.
func rejectionFindings(s *v1.Status, st *state.State, leading bool) []finding {
	var out []finding
	if leading && len(s.SetAside.Oldest) > 0 {
		r := s.SetAside.Oldest[0]
		n := countRetriedAlerts(s.SetAside)
		f := minorFinding(Key{Cause: alert.CauseRetrying})
		f.logFields = []any{"alert", r.Alert, "name", r.Name, "host", r.Host, "reason", r.Reason, "said",
			r.Answer, "do", r.Do}
		out = append(out, f.withWording(wording.Facts{Count: n, Alert: r.Title(), Detail: r.Reason, Advice: r.Do}))
	}
	if n := s.Parked.Count; n > 0 {
		e := s.Parked.Newest[0]
		f := minorFinding(Key{Cause: alert.CauseParked})
		f.logFields = []any{
			"count", n, "alert", e.Alert, "name", e.Name, "host", e.Host, "reason", e.Reason, "lam",
			e.LAM, "status", e.Status, "said", e.Answer, "key", e.Key,
		}
		out = append(out, f.withWording(wording.Facts{Count: countParkedAlerts(st), Alert: e.Title(), Detail: e.Reason}))
	}
	return out
}

// countRetriedAlerts counts each alert once, however many versions and destinations it has. If the
// list is truncated, it counts events instead.
func countRetriedAlerts(s v1.SetAside) int {
	if len(s.Oldest) == maxListedEntries {
		return s.Count
	}
	return len(lists.Unique(lists.Map(s.Oldest, func(r v1.RefusedAlert) string { return r.Alert })))
}

// countParkedAlerts counts each parked alert once. A row without an ID counts by its key.
func countParkedAlerts(st *state.State) int {
	ids := map[alert.ID]bool{}
	for _, p := range st.ActivePipelines() {
		for _, e := range st.ParkedList(p.Name) {
			ids[cmp.Or(e.Version.ID, e.Key)] = true
		}
	}
	return len(ids)
}

// recipientFindings reports the destinations whose mail server leaves out some recipients.
func recipientFindings(endpoints []Endpoint) (out []finding) {
	const maxNamed = 3
	for _, e := range endpoints {
		rejected := e.RejectedRecipients
		if len(rejected) == 0 {
			continue
		}
		pipeline := settings.Destination{Name: e.Destination}.Pipeline()
		f := minorFinding(Key{Area: AreaDestination, Cause: alert.CauseRecipientRejected, Subject: pipeline})
		f.alsoWarning = true
		f.server = e.Name
		f.destination = e.Destination
		named := strings.Join(rejected[:min(len(rejected), maxNamed)], "; ")
		out = append(out, f.withWording(wording.Facts{Count: len(rejected), Detail: named}))
	}
	return out
}

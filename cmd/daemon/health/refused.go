package health

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// newestParked is how many parked entries of each kind a status has; lists of their own have the rest.
const newestParked = 20

// ParkedEntries lists the newest of what is parked in any pipeline, newest first, and counts all.
func ParkedEntries(st *state.State, most int) (newest []v1.ParkedEntry, count int) {
	type entry struct {
		pipeline string
		state.Parked
	}
	var all []entry
	for _, p := range st.Pipelines() {
		for _, e := range st.ParkedList(p.Name) {
			all = append(all, entry{p.Name, e})
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return b.At.Compare(a.At) })
	newest = []v1.ParkedEntry{}
	for _, e := range all[:min(len(all), most)] {
		newest = append(newest, ParkedEntry(e.pipeline, e.Parked))
	}
	return newest, len(all)
}

// ParkedEntry is one entry of a pipeline, as the API shows it.
func ParkedEntry(pipeline string, e state.Parked) v1.ParkedEntry {
	entry := v1.ParkedEntry{
		Key: e.Key.String(), Pipeline: pipeline, At: e.At, Reason: e.Reason, LAM: e.LAM, Status: e.Status, Answer: e.Answer,
	}
	if !e.Version.ID.IsZero() {
		entry.Alert = e.Version.ID.String()
	}
	t := parkedTitle(e.Payload)
	entry.Name, entry.Host = t.Name, t.Host
	return entry
}

// setAside are the alerts that LAMs refuse and that are not parked yet.
func setAside(pipes []Pipeline) v1.SetAside {
	s := v1.SetAside{Oldest: []v1.RefusedAlert{}}
	for _, p := range pipes {
		s.Count += p.SetAside
		for _, r := range p.Refused {
			one := v1.RefusedAlert{
				Pipeline: p.Name, Alert: r.ID.String(), Since: r.Since, LAM: r.LAM, Status: r.HTTPStatus, Answer: r.Said, Do: r.Do,
				Reason: cmp.Or(r.What, r.LAM+" rejects it ("+httpAnswer(r.HTTPStatus)+")"),
			}
			if p.Title != nil {
				t := p.Title(r.ID)
				one.Name, one.Host = t.Name, t.Host
			}
			s.Oldest = append(s.Oldest, one)
		}
	}
	slices.SortStableFunc(s.Oldest, func(a, b v1.RefusedAlert) int { return a.Since.Compare(b.Since) })
	s.Oldest = s.Oldest[:min(len(s.Oldest), newestParked)]
	return s
}

// refusedFindings name the alert that a LAM refuses, and what refuses it: first the alerts that are tried again by themselves, then
// those that wait for a person.
func refusedFindings(s *v1.Status, leading bool) []finding {
	var out []finding
	if n := s.SetAside.Count; n > 0 && leading && len(s.SetAside.Oldest) > 0 {
		r := s.SetAside.Oldest[0]
		f := finding{Key: Key{Cause: alert.CauseSetAside}, level: v1.Degraded, but: true}
		f.facts = []any{"alert", r.Alert, "name", r.Name, "host", r.Host, "reason", r.Reason, "said", r.Answer, "do", r.Do}
		out = append(out, f.worded(wording.Facts{Count: n, Alert: v1.AlertTitle(r.Name, r.Host, r.Alert), Detail: r.Reason, Advice: r.Do}))
	}
	if n := s.Parked.Count; n > 0 {
		e := s.Parked.Newest[0]
		f := finding{Key: Key{Cause: alert.CauseParked}, level: v1.Degraded, but: true}
		f.facts = []any{
			"count", n, "alert", e.Alert, "name", e.Name, "host", e.Host, "reason", e.Reason, "lam", e.LAM, "status", e.Status, "said", e.Answer, "key", e.Key,
		}
		out = append(out, f.worded(wording.Facts{Count: n, Alert: v1.AlertTitle(e.Name, e.Host, e.Alert), Detail: e.Reason}))
	}
	return out
}

// httpAnswer is a status as people look it up.
func httpAnswer(status int) string {
	if status == 0 {
		return "no response"
	}
	return strings.TrimSpace(fmt.Sprintf("HTTP %d %s", status, http.StatusText(status)))
}

// maxTitle bounds what is shown of an alert's name and of its host, as in SCOM's own console.
const maxTitle = 255

// Title is what people call an alert.
type Title struct{ Name, Host string }

// TitleOf reads the title from an alert's event, or from SCOM's row if no event could be made. The end of the text may be missing.
func TitleOf(text io.Reader) Title {
	dec := jsontext.NewDecoder(text, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	if token, err := dec.ReadToken(); err != nil || token.Kind() != '{' {
		return Title{}
	}
	found := map[string]string{}
	for found["type"] == "" || found["source"] == "" { // an event has both near its beginning
		key, err := dec.ReadToken()
		if err != nil || key.Kind() != '"' {
			break
		}
		field := strings.ToLower(key.String())
		if (field == "payload" || field == "labels") && dec.PeekKind() == '{' { // PagerDuty and Alertmanager have name and host there
			_, _ = dec.ReadToken() // PeekKind has seen it
			continue
		}
		if dec.PeekKind() != '"' {
			if dec.SkipValue() != nil {
				break
			}
			continue
		}
		value, err := dec.ReadToken()
		if err != nil {
			break
		}
		found[field] = human.Clip(value.String(), maxTitle)
	}
	return Title{
		cmp.Or(found["metric_name"], found["type"], found["check"], found["alertname"], found["name"], found["class"]),
		cmp.Or(found["node"], found["source"], found["computer"], found["instance"], found["principalname"], found["netbioscomputername"],
			found["monitoringobjectdisplayname"]),
	}
}

// parkedTitle is the same for a parked entry's payload. It unpacks only as much as it needs.
func parkedTitle(packed []byte) Title {
	if len(packed) == 0 {
		return Title{}
	}
	r := state.Inflating(packed)
	defer r.Close()
	return TitleOf(r)
}

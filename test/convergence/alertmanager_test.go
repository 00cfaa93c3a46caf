package convergence

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"scomconnector/publisher/publishertest"
)

// alertmanager knows an alert by all its labels, of which severity and owner change. What fires there is up to receiver.labelSets.
var alertmanager = &dialect{
	name: "alertmanager", item: "alert", status: http.StatusOK, endsAtResolved: true,
	entry: map[string]string{"Type": "alertmanager"}, keyField: "annotations.key", textField: "annotations.description",
	mapping: map[string]string{"labels.owner": "owner"},
	decode: func(body []byte) (events []event, err error) {
		var request []publishertest.PromAlert
		err = json.Unmarshal(body, &request)
		for _, a := range request {
			e := event{key: keyOfLabels(a), closes: !a.EndsAt.After(time.Now()), text: a.Annotations["description"]}
			e.modified, _ = time.Parse(time.RFC3339, a.Annotations["last_modified"]) // an own alarm has none
			if i := slices.IndexFunc(events, func(o event) bool { return o.key == e.key }); i < 0 {
				events = append(events, e)
			} else if !e.closes {
				events[i] = e
			}
		}
		return events, err
	},
}

func keyOfLabels(a publishertest.PromAlert) string {
	if id := a.Labels["scom_alert_id"]; !strings.Contains(id, "::") {
		return "CONTOSO-MG::" + id
	}
	return a.Labels["scom_alert_id"]
}

// labelSets is the state of a receiver of the dialect alertmanager. The receiver's mutex guards it.
type labelSets struct {
	publishertest.Alertmanager
	firing    map[string]int // by key
	restarted time.Time
}

// toAlertmanager passes on a request that the receiver's faults have let through. r.mu is held.
func (r *receiver) toAlertmanager(method string, body []byte) (status int, answer string) {
	req, w := httptest.NewRequest(method, "/api/v2/alerts", bytes.NewReader(body)), httptest.NewRecorder()
	req.Header.Set("Content-Type", "application/json")
	r.labelSets.ServeHTTP(w, req)
	r.labelSets.firing = map[string]int{}
	clear(r.open)
	for _, a := range r.labelSets.Firing() {
		r.labelSets.firing[keyOfLabels(a)]++
		r.open[keyOfLabels(a)] = true
	}
	return w.Code, w.Body.String()
}

func (r *receiver) firesTwice(key string) (twice bool) {
	r.change(func() { twice = r.labelSets.firing[key] > 1 })
	return twice
}

func (s *site) restartAlertmanagers() {
	for _, d := range s.versions[0].destinations {
		if d.dialect == alertmanager {
			s.note("", "%s restarts, and loses its alerts", d.host)
			d.change(func() {
				d.labelSets.Restart()
				d.labelSets.firing, d.labelSets.restarted = nil, time.Now()
				clear(d.open)
			})
		}
	}
}

// awaitsRepeat reports whether the receiver has lost its alerts less than a minute and one slow round ago.
func (d difference) awaitsRepeat() (waits bool) {
	round := moment
	if d.destination.usual != healthy {
		round = time.Minute
	}
	d.destination.change(func() { waits = time.Since(d.destination.labelSets.restarted) < time.Minute+round })
	return waits
}

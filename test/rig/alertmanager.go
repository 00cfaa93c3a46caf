package rig

import (
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"scomconnector/publisher/publishertest"
)

// Notified is one alert in a notification of an Alertmanager.
type Notified struct {
	Status string // "firing" or "resolved"
	Labels map[string]string
}

// OnCall is the webhook that a real Alertmanager notifies. The zero value is ready.
type OnCall struct {
	mu       sync.Mutex // guards notified
	notified []Notified
}

func (o *OnCall) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var note struct{ Alerts []Notified }
	if err := json.NewDecoder(r.Body).Decode(&note); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.notified = append(o.notified, note.Alerts...)
}

// Notified are all alerts so far, oldest first.
func (o *OnCall) Notified() []Notified {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.notified)
}

// FiringAt asks the Alertmanager at host:port for its alerts, and reports whether it has answered.
func FiringAt(address string) (all []publishertest.PromAlert, ok bool) {
	resp, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + address + "/api/v2/alerts")
	if err != nil {
		return nil, false
	}
	defer resp.Body.Close()
	err = json.NewDecoder(resp.Body).Decode(&all)
	return all, err == nil
}

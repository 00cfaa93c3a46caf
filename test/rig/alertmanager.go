package rig

import (
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"scomconnector/publisher/publishertest"
)

// NotifiedAlert is one alert in a notification of an Alertmanager.
type NotifiedAlert struct {
	Status string // "firing" or "resolved"
	Labels map[string]string
}

// OnCallWebhook is an HTTP handler that records the notifications of a real Alertmanager. The zero
// value is ready to use, and it is safe for concurrent use.
type OnCallWebhook struct {
	mu       sync.Mutex // guards notified
	notified []NotifiedAlert
}

func (o *OnCallWebhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var notification struct{ Alerts []NotifiedAlert }
	if err := json.NewDecoder(r.Body).Decode(&notification); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.notified = append(o.notified, notification.Alerts...)
}

// Notified returns the alerts of all notifications so far, oldest first.
func (o *OnCallWebhook) Notified() []NotifiedAlert {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.notified)
}

// FiringAlerts fetches the alerts of the Alertmanager at address, which is host:port. ok is false
// if the request fails or the response cannot be decoded.
func FiringAlerts(address string) (all []publishertest.PromAlert, ok bool) {
	resp, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + address + "/api/v2/alerts")
	if err != nil {
		return nil, false
	}
	defer resp.Body.Close()
	err = json.NewDecoder(resp.Body).Decode(&all)
	return all, err == nil
}

package publisher

import (
	"net/http"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

// CauseNoAlertmanager is that of an address at which something else answers, or an Alertmanager under another path.
const CauseNoAlertmanager alert.Cause = "Alertmanager: path"

const alertsPath = "/api/v2/alerts"

// Alertmanager is one instance of Prometheus' Alertmanager, by its API v2.
type Alertmanager struct {
	Headers map[string]string // secrets among them; they are never shown
}

// Form is part of Kind.
func (a Alertmanager) Form() Form { return Form{Head: "[", Tail: "]", Bare: true} }

// Open is part of Kind.
func (a Alertmanager) Open(w Way) (Session, error) {
	s, err := Webhook{Headers: a.Headers}.Open(w)
	if err != nil {
		return nil, err
	}
	w.URL.Path = strings.TrimSuffix(strings.TrimRight(w.URL.Path, "/"), alertsPath) + alertsPath
	return &alertmanager{Session: s}, nil
}

type alertmanager struct {
	Session
	ahead time.Duration // its clock of ours, rather too little
}

func (s *alertmanager) Judge(a Answer) Judgement {
	s.setClock(a.Header)
	if a.Status/100 == 2 && !a.Page && !a.Text && a.Denial == "" {
		return Judgement{Accepted: true}
	}
	return WrongAddress(a, "Alertmanager", CauseNoAlertmanager)
}

func (s *alertmanager) setClock(h http.Header) {
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		s.ahead = time.Until(date)
	}
}

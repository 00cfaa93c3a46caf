package convergence

import (
	"net/http"
	"time"

	"scomconnector/publisher/publishertest"
)

// drawTokens puts a third of the receivers that can log on with OAuth2 behind a log-on server. Its tokens end several times in a history.
func (s *site) drawTokens(all []destination) {
	for _, d := range all {
		if t := d.entry["Type"]; (t == "webhook" || t == "servicenow") && s.oneIn(3) {
			d.tokens.Store(&publishertest.OAuth{
				Path: "/token", ClientID: "scom", Secret: "client-secret", CredentialsInForm: t == "servicenow" || s.oneIn(2), TokenLife: 100 * time.Second,
			})
		}
	}
}

// guarded is the receiver behind its log-on server, if it has one.
func (r *receiver) guarded(w http.ResponseWriter, req *http.Request) {
	if tokens := r.tokens.Load(); tokens != nil {
		tokens.Guard(r).ServeHTTP(w, req)
		return
	}
	r.ServeHTTP(w, req)
}

func (r *receiver) addLogOn(entry object) {
	if tokens := r.tokens.Load(); tokens != nil {
		delete(entry, "ApiKey")
		entry["TokenUrl"], entry["ClientId"], entry["ClientSecret"] = "http://"+r.host+":80"+tokens.Path, tokens.ClientID, "plain:"+tokens.Secret
	}
}

// recoveryFrom returns how long a destination may need after it has failed with this status. A rejected
// key is paused, and the history lasts until that pause is over.
func (s *site) recoveryFrom(status int, lasts time.Duration) time.Duration {
	if status != http.StatusUnauthorized && status != http.StatusForbidden {
		return recovery
	}
	const keyPause = 5 * time.Minute
	s.keysResume = latest(s.keysResume, time.Now().Add(lasts+keyPause))
	return keyPause + recovery
}

// revokeTokens ends all tokens. Sometimes there are no new ones for a while.
func (s *site) revokeTokens() {
	for _, d := range s.versions[0].destinations {
		tokens := d.tokens.Load()
		if tokens == nil {
			continue
		}
		status, lasts := pick(s, 0, http.StatusUnauthorized, http.StatusServiceUnavailable), s.faultTime()
		s.note("", "%s revokes its tokens; its log-on server answers %d for %v", d.host, status, lasts)
		if tokens.RevokeTokens(); status != 0 {
			tokens.SetFailStatus(status)
			d.change(func() { d.excused.add(lasts + s.recoveryFrom(status, lasts)) })
			s.after(lasts, func() { tokens.SetFailStatus(0) })
		}
	}
}

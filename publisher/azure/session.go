package azure

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

// Causes of Azure Monitor Logs.
const (
	CauseLogOn   alert.Cause = "Azure: log-on"   // the log-on server refuses the application
	CauseMachine alert.Cause = "Azure: identity" // the machine has no managed identity, or nobody may use it
	CauseToken   alert.Cause = "Azure: token"    // the token is for somebody else
	CauseRole    alert.Cause = "Azure: role"     // no role on the data collection rule, or it is not in force yet
	CauseRule    alert.Cause = "Azure: rule"     // no such data collection rule there
	CauseRows    alert.Cause = "Azure: rows"     // it refuses every row
)

const (
	// early is how long before its end a token is replaced.
	early = 5 * time.Minute
	// young is a token's age below which an answer 401 has another reason than the token's end.
	young = time.Minute
)

// session holds the token for one address.
type session struct {
	cfg   Config
	way   publisher.Way
	cloud cloud
	token publisher.Token
	got   time.Time // when the token was asked for
}

// Sign is part of publisher.Session.
func (s *session) Sign(ctx context.Context, h http.Header) error {
	return s.token.Sign(h, func() (publisher.Token, error) { return s.logOn(ctx) })
}

// Secrets is part of publisher.Session.
func (s *session) Secrets() []string { return []string{s.cfg.ClientSecret, s.token.Text} }

// Judge is part of publisher.Session.
func (s *session) Judge(a publisher.Answer) publisher.Judgement {
	switch a.Status {
	case http.StatusUnauthorized:
		old := time.Since(s.got) >= young
		s.token = publisher.Token{}
		return publisher.Judgement{Renewed: old, What: "does not accept the access token", Why: CauseToken}
	case http.StatusForbidden:
		if a.Page {
			return publisher.Judgement{}
		}
		return publisher.Judgement{What: "denies access: the role is missing, or has not taken effect yet", Why: CauseRole}
	case http.StatusNotFound:
		return publisher.Judgement{What: "has no such data collection rule", Why: CauseRule}
	case http.StatusBadRequest:
		return publisher.Judgement{What: "rejects every row", Why: CauseRows, Code: code(a.Body)}
	}
	// It answers 204; a page comes from something on the way.
	return publisher.Judgement{Accepted: a.Status >= 200 && a.Status <= 299 && !a.Page && !a.Text && a.Denial == ""}
}

// code is Azure's own word for what is wrong.
func code(body []byte) string {
	var answer struct {
		Error struct{ Code string }
	}
	if json.Unmarshal(body, &answer) != nil {
		return ""
	}
	return answer.Error.Code
}

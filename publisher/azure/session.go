package azure

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

// The causes of failures that are specific to Azure Monitor Logs.
const (
	CauseLogOn           alert.Cause = "Azure: log-on"   // the application is rejected, or its settings are unusable
	CauseManagedIdentity alert.Cause = "Azure: identity" // the machine has no usable managed identity
	CauseToken           alert.Cause = "Azure: token"    // the token is not valid for this destination
	// The role on the data collection rule is missing, or not in effect yet.
	CauseRole alert.Cause = "Azure: role"
	CauseRule alert.Cause = "Azure: rule" // the data collection rule does not exist at this address
	CauseRows alert.Cause = "Azure: rows" // Azure rejects every row
)

const (
	// renewalMargin is how long before its expiry a token is renewed.
	renewalMargin = 5 * time.Minute
	// minTokenAge is how old a token must be before a 401 is attributed to its expiry.
	minTokenAge = time.Minute
)

// session holds the token for one endpoint.
type session struct {
	cfg              Config
	sessionConfig    publisher.SessionConfig
	cloud            cloud
	token            publisher.Token
	tokenRequestedAt time.Time
}

// Sign implements publisher.Session.
func (s *session) Sign(ctx context.Context, h http.Header) error {
	return s.token.Sign(h, func() (publisher.Token, error) { return s.logOn(ctx) })
}

// Secrets implements publisher.Session.
func (s *session) Secrets() []string { return []string{s.cfg.ClientSecret, s.token.Value} }

// Classify implements publisher.Session.
func (s *session) Classify(res publisher.Response) publisher.Classification {
	switch res.Status {
	case http.StatusUnauthorized:
		mayHaveExpired := time.Since(s.tokenRequestedAt) >= minTokenAge
		s.token = publisher.Token{}
		return publisher.Classification{
			CredentialsExpired: mayHaveExpired,
			Summary:            "does not accept the access token",
			Cause:              CauseToken,
		}
	case http.StatusForbidden:
		if res.IsHTML {
			return publisher.Classification{}
		}
		return publisher.Classification{
			Summary: "denies access: the role is missing, or has not taken effect yet",
			Cause:   CauseRole,
		}
	case http.StatusNotFound:
		return publisher.Classification{Summary: "has no such data collection rule", Cause: CauseRule}
	case http.StatusBadRequest:
		return publisher.Classification{Summary: "rejects every row", Cause: CauseRows, Code: errorCode(res.Body)}
	}
	// Azure responds with 204. A web page comes from something in between.
	return publisher.Classification{Accepted: res.Status >= 200 && res.Status <= 299 && !res.IsHTML && !res.IsPlainText &&
		res.FailureMarker == ""}
}

// errorCode returns the error code in Azure's response, or "".
func errorCode(body []byte) string {
	var response struct {
		Error struct{ Code string }
	}
	if json.Unmarshal(body, &response) != nil {
		return ""
	}
	return response.Error.Code
}

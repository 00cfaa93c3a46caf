package publisher

import (
	"encoding/base64"
	"net/url"

	"scomconnector/poller/kit/redact"
)

// secretsOf are the configured secrets of one LAM and of its proxy.
func secretsOf(token string, target *url.URL, c LAM, user, password string) redact.Set {
	s := redact.Set{
		Logins: []redact.Login{{User: user, Password: password}, {User: c.ProxyUsername, Password: c.ProxyPassword}},
		Tokens: append(c.secretsIn(target), token),
	}
	// As a token, an echoed Authorization header is masked, and the explanation around it stays.
	for _, login := range s.Logins {
		if login.Password != "" {
			s.Tokens = append(s.Tokens, base64.StdEncoding.EncodeToString([]byte(login.User+":"+login.Password)))
		}
	}
	return s
}

// secrets are the configured ones and those of the last request.
func (ep *endpoint) secrets() redact.Set { return ep.configured.With(ep.signed...) }

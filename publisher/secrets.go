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
	for _, l := range s.Logins {
		if l.Password != "" {
			s.Tokens = append(s.Tokens, base64.StdEncoding.EncodeToString([]byte(l.User+":"+l.Password)))
		}
	}
	return s
}

// secrets are the configured ones and those of the last request.
func (l *lam) secrets() redact.Set { return l.configured.With(l.signed...) }

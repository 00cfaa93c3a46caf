package scom

import (
	"net/url"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/redact"
)

// loginsOf returns the user names and passwords of the consoles and their proxies.
func loginsOf(consoles []Console) []redact.Login {
	var all []redact.Login
	for _, c := range consoles {
		all = append(all, redact.Login{User: c.User, Password: c.Password})
		if u, err := url.Parse(c.ProxyURL); err == nil && u.User != nil {
			password, _ := u.User.Password()
			all = append(all, redact.Login{User: u.User.Username(), Password: password})
		}
	}
	return all
}

// secrets returns the passwords and session cookies that must be redacted.
func (c *Client) secrets() redact.Set { return redact.Set{Logins: c.logins, Tokens: c.tokens()} }

// redact hides secrets in a text from a console or a proxy, and truncates a long text.
func (c *Client) redact(text string) string {
	const maxBytes = 4 << 10 // at most a quarter of this is ever displayed
	if len(text) > maxBytes {
		text = text[:maxBytes] + "..."
	}
	return c.secrets().Hide(text)
}

// tokens returns the cookie values of all consoles' recent sessions, which may still be valid.
func (c *Client) tokens() []string {
	var all []string
	for _, con := range c.consoles {
		for _, manager := range con.sessionManagers() {
			all = append(all, manager.tokens()...)
		}
	}
	return all
}

func (s *session) tokens() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []string
	for _, cookie := range s.cookies {
		const minTokenLength = 8 // shorter cookies come from a load balancer, and grant no access
		if len(cookie.Value) >= minTokenLength {
			all = append(all, cookie.Value)
		}
	}
	return all
}

// redactWriteResult hides secrets in the texts with which SCOM has rejected a change.
func (c *Client) redactWriteResult(w alert.WriteResult) alert.WriteResult {
	for id, rejection := range w.Rejections {
		rejection.Text = c.redact(rejection.Text)
		w.Rejections[id] = rejection
	}
	if w.Unattributed != nil {
		w.Unattributed.Text = c.redact(w.Unattributed.Text)
	}
	return w
}

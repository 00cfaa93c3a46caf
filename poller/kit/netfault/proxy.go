package netfault

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"scomconnector/poller/kit/redact"
)

// UseProxy sends the requests of t through the proxy, unless proxy is nil. If the proxy rejects a
// tunnel, the error is a *ProxyError.
func UseProxy(t *http.Transport, proxy *url.URL) {
	if proxy == nil {
		return
	}
	t.Proxy = http.ProxyURL(proxy)
	t.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, res *http.Response) error {
		if res.StatusCode == http.StatusOK {
			return nil
		}
		return NewProxyError(proxy, res)
	}
}

// HostPort returns the address to dial for a URL, with the scheme's default port if the URL has
// none.
func HostPort(u *url.URL) string {
	defaultPorts := map[string]string{"http": "80", "https": "443", "socks5": "1080", "smtp": "25", "smtps": "465"}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme]))
}

// Tunnel requests a tunnel to address (HOST:PORT) from the proxy on connection c. A rejection is a
// *ProxyError. No error contains the proxy's password.
func Tunnel(c net.Conn, proxy *url.URL, address string) error {
	request := fmt.Sprintf("CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\n", address)
	password, _ := proxy.User.Password()
	if proxy.User != nil {
		request += "Proxy-Authorization: Basic " +
			base64.StdEncoding.EncodeToString([]byte(proxy.User.Username()+":"+password)) + "\r\n"
	}
	if _, err := c.Write([]byte(request + "\r\n")); err != nil {
		return err
	}
	res, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: http.MethodConnect})
	if err != nil {
		return redact.Set{Logins: []redact.Login{{User: proxy.User.Username(), Password: password}}}.HideError(err)
	}
	res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return NewProxyError(proxy, res)
	}
	return nil
}

// ProxyError is a proxy's rejection of a request. Nothing has reached the server behind the proxy.
type ProxyError struct {
	Kind    Kind
	Status  int
	Summary string // completes a sentence that begins with "the proxy"
}

func (e *ProxyError) Error() string { return "the proxy " + e.Summary }

// IsProxyLoginRejected reports whether a logon at a proxy has failed.
func IsProxyLoginRejected(err error) bool {
	if proxyErr, is := errors.AsType[*ProxyError](err); is {
		return proxyErr.Kind != ProxyBlocks
	}
	// net/http has no error type for a rejected SOCKS logon.
	return err != nil && strings.HasSuffix(err.Error(), "username/password authentication failed")
}

// knownAuthSchemes matches only known names, so that no other text from a proxy is displayed.
var knownAuthSchemes = regexp.MustCompile(`(?i)(?:^|,)\s*(Basic|NTLM|Negotiate|Kerberos|Digest|Bearer)\b`)

// NewProxyError returns the error for a response that comes from the proxy itself.
func NewProxyError(proxy *url.URL, res *http.Response) *ProxyError {
	var names []string
	for _, match := range knownAuthSchemes.FindAllStringSubmatch(strings.Join(res.Header.Values("Proxy-Authenticate"), ","), 8) {
		names = append(names, match[1])
	}
	kind := ProxyLogin
	summary := "rejects the user name and password"
	switch offered := strings.Join(names, " or "); {
	case res.StatusCode != http.StatusProxyAuthRequired && res.StatusCode != http.StatusUnauthorized:
		kind = ProxyBlocks
		summary = "refuses the connection"
	case offered != "" && !strings.Contains(strings.ToLower(offered), "basic"):
		kind = ProxyScheme
		summary = "requires " + offered + " authentication, but only Basic is supported"
	case proxy.User == nil:
		summary = "requires a user name and password, but none is set"
	}
	return &ProxyError{Kind: kind, Status: res.StatusCode, Summary: fmt.Sprintf("%s (HTTP %d)", summary, res.StatusCode)}
}

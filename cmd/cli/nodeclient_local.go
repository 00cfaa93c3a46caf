package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"

	"scomconnector/api/client"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/netfault"
)

// defaultNodeURL is the address that commands try if the default node.json is missing or
// inaccessible.
const defaultNodeURL = "http://localhost:8085"

// connectLocal returns a client for this machine's node. It takes the address, the certificate and
// the token from node.json, so that nobody has to type them. Anyone who can read the token file may
// use the token.
func (n *nodeClient) connectLocal(ctx context.Context, token string) (*client.Client, error) {
	path := nodeFilePath(ctx, n.nodeFile)
	if n.nodeFile == "" {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			c := newClient(ctx, defaultNodeURL, token)
			c.Name = operatorName()
			c.HTTP.Transport = defaultURLTransport{RoundTripper: c.HTTP.Transport, path: path, statErr: err}
			return c, nil
		}
	}

	local, faults := settings.LoadNode(path)
	if err := faults.Err(); err != nil {
		return nil, hintedError{
			err:  fmt.Errorf("the node's address is unknown:\n%w", err),
			hint: "--url names it without node.json",
		}
	}
	return n.localClient(ctx, local, token)
}

// localClient returns a client for the node that local describes. An empty token stands for the
// node's own token.
func (n *nodeClient) localClient(ctx context.Context, local *settings.Node, token string) (*client.Client, error) {
	local.Dial = envOf(ctx).Dial
	n.localNode = local
	if token == "" {
		token = local.LocalToken()
	}
	c := newClient(ctx, local.LocalURL(), token)
	c.Name = operatorName()
	config, err := local.LocalTLS()
	if err != nil {
		return nil, hintedError{err: err, hint: "--url names the node by the name in its certificate"}
	}
	c.Trust(config)
	c.HTTP.Transport = localTransport{RoundTripper: c.HTTP.Transport, localNode: local}
	return c, nil
}

// localTransport adds a remedy to common failures of requests to the local node. One cause is an
// edit of node.json, which commands use at once, but the node only after a restart.
type localTransport struct {
	http.RoundTripper
	localNode *settings.Node
}

func (l localTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := l.RoundTripper.RoundTrip(r)
	if header, is := errors.AsType[tls.RecordHeaderError](err); is && string(header.RecordHeader[:]) == "HTTP/" {
		return nil, hintedError{
			err:  errors.New("it still serves HTTP, although node.json has Tls"),
			hint: l.restartHint("http://" + r.URL.Host),
		}
	}
	if err == nil && requiresHTTPS(resp) {
		resp.Body.Close()
		return nil, hintedError{
			err:  errors.New("it still serves HTTPS, although node.json has no Tls"),
			hint: l.restartHint("https://HOST:" + r.URL.Port()),
		}
	}
	if err == nil {
		return resp, nil
	}

	if notice, retired := l.localNode.Retired(); retired {
		return nil, hintedError{err: errors.New(notice.Text), hint: notice.Remedy}
	}
	// NeedsRestart is false if the node has no record of the settings that it started with.
	if started, _ := l.localNode.ReadActiveCopy(); started.NeedsRestart(l.localNode) {
		return nil, hintedError{err: err, hint: "is the node running? If it is, " + l.restartHint("EARLIER-ADDRESS")}
	}
	if kind, _ := netfault.Classify(err); kind == netfault.ConnectionRefused {
		return nil, hintedError{
			err:  err,
			hint: "is the node running? scomconnector service start starts its service; --url names another node to ask",
		}
	}
	return nil, err
}

// requiresHTTPS reports whether resp is the response of net/http to plain HTTP on a TLS port.
func requiresHTTPS(resp *http.Response) bool {
	return resp.StatusCode == http.StatusBadRequest && !resp.ProtoAtLeast(1, 1)
}

func (l localTransport) restartHint(url string) string {
	hint := "node.json was edited after the node had started: restart the node. Until then, add --url " + url
	if file := cmp.Or(l.localNode.Auth.OperatorTokenFile, l.localNode.Auth.ReadTokenFile); file != "" {
		hint += " --token-file " + typedPath(file)
	}
	return hint
}

// defaultURLTransport sends requests to defaultNodeURL, because node.json is missing or
// inaccessible. It returns failures as a defaultURLError.
type defaultURLTransport struct {
	http.RoundTripper
	path    string // where node.json was expected
	statErr error  // why node.json could not be used
}

func (g defaultURLTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := g.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, &defaultURLError{defaultURLTransport: g, err: err}
	}
	if requiresHTTPS(resp) {
		resp.Body.Close()
		return nil, &defaultURLError{defaultURLTransport: g, err: errors.New("it serves HTTPS")}
	}
	return resp, nil
}

// defaultURLError means that no node responded to plain HTTP at defaultNodeURL.
type defaultURLError struct {
	defaultURLTransport
	err error
}

func (f *defaultURLError) Error() string { return f.err.Error() }
func (f *defaultURLError) Unwrap() error { return f.err }

// withHint wraps err, the failed request, with the expected path of node.json and a remedy.
func (f *defaultURLError) withHint(err error) error {
	if errors.Is(f.statErr, fs.ErrPermission) {
		return hintedError{
			err:  fmt.Errorf("this account may not read %s, so the default address was tried: %w", f.path, err),
			hint: "run it with sudo; elsewhere --url names the node to ask",
		}
	}
	return hintedError{
		err:  fmt.Errorf("there is no node.json at %s, so the default address was tried: %w", f.path, err),
		hint: "--node FILE names one, init makes one; elsewhere --url names the node to ask",
	}
}

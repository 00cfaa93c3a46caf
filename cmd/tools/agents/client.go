package agents

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"time"

	"scomconnector/poller/kit/netfault"
)

// Client implements the SCOM interface with HTTP requests to scomconnector's SDK gateway. It is not
// safe for concurrent use.
type Client struct {
	http        http.Client
	baseURL     string // ends with /OperationsManager/
	credentials string // body of the logon request: an account, or "Windows" for this process's account
	loggedOn    bool
}

// ClientConfig configures how a Client connects to SCOM.
type ClientConfig struct {
	URL            string // the SDK gateway's URL, with or without /OperationsManager
	User, Password string // User is DOMAIN\user; if it is empty, this process's account is used
	Transport      *http.Transport
}

// LocalTransport returns the Transport for an SDK gateway that runs in this process.
func LocalTransport(dial func(ctx context.Context, server string) (net.Conn, error), server string) *http.Transport {
	return &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return dial(ctx, server)
	}}
}

// NewClient returns a Client. It logs on at its first request.
func NewClient(cfg ClientConfig) (*Client, error) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, err
	}
	c := &Client{
		baseURL:     strings.TrimSuffix(strings.TrimSuffix(cfg.URL, "/"), "/OperationsManager") + "/OperationsManager/",
		credentials: "Windows",
	}
	if cfg.User != "" {
		c.credentials = "(Network):" + cfg.User + ":" + cfg.Password
	}
	// The timeout is long, because a request may be a logon, or may read the failover servers of
	// many agents, with one call to SCOM for each.
	c.http = http.Client{
		Jar: jar, Transport: tlsErrorTransport{cfg.Transport}, Timeout: 5 * time.Minute,
		// A gateway never redirects, and the password must not be sent to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return c, nil
}

// tlsErrorTransport adds an explanation to the error of a TLS failure, the same as in a node's
// messages.
type tlsErrorTransport struct{ *http.Transport }

func (t tlsErrorTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := netfault.RoundTrip(t.Transport, req)
	if err == nil {
		return res, nil
	}
	if kind, text := netfault.Classify(err); kind.IsTLS() {
		err = fmt.Errorf("the SDK gateway %s: %w", text, err)
	}
	return nil, err
}

// RejectedError is an error response from SCOM or the gateway.
type RejectedError struct {
	Status int // HTTP status code
	Text   string
}

func (e *RejectedError) Error() string { return e.Text }

// agentStatesResponse is the gateway's list of servers and agents.
type agentStatesResponse struct {
	Servers []struct {
		Name      string `json:"name"`
		IsGateway bool   `json:"isgateway"`
	} `json:"servers"`
	Agents []Agent `json:"agents"`
}

// Read returns all servers and agents, without the agents' failover servers.
func (c *Client) Read(ctx context.Context) ([]Server, []Agent, error) {
	var response agentStatesResponse
	if err := c.call(ctx, http.MethodGet, "data/agentStates", nil, &response); err != nil {
		return nil, nil, err
	}
	servers := make([]Server, len(response.Servers))
	for i, s := range response.Servers {
		servers[i] = Server{Name: s.Name, Gateway: s.IsGateway}
	}
	return servers, response.Agents, nil
}

// Agents implements SCOM.
func (c *Client) Agents(ctx context.Context) ([]Agent, error) {
	_, all, err := c.Read(ctx)
	return all, err
}

// Failover implements SCOM.
func (c *Client) Failover(ctx context.Context, ids []string) (map[string][]string, error) {
	var lists map[string][]string
	err := c.call(ctx, http.MethodPost, "data/agentFailover", map[string][]string{"ids": ids}, &lists)
	return lists, err
}

// SetServers implements SCOM.
func (c *Client) SetServers(ctx context.Context, ids []string, primary string, failover []string) error {
	body := struct {
		IDs      []string `json:"ids"`
		Primary  string   `json:"primary"`
		Failover []string `json:"failover"`
	}{IDs: ids, Primary: primary, Failover: failover}
	return c.call(ctx, http.MethodPost, "data/agentServers", body, nil)
}

// call sends a request. It logs on first if there is no session, and again if the session has
// expired. It never repeats a rejected logon, because that could lock the account.
func (c *Client) call(ctx context.Context, method, path string, body, result any) error {
	isNewSession := !c.loggedOn
	if isNewSession {
		if err := c.send(ctx, http.MethodPost, "authenticate", base64.StdEncoding.EncodeToString([]byte(c.credentials)),
			nil); err != nil {
			return fmt.Errorf("log on to SCOM: %w", err)
		}
		c.loggedOn = true
	}

	err := c.send(ctx, method, path, body, result)
	const statusSessionExpired = 440 // used by IIS and the gateway
	rejection, isRejected := errors.AsType[*RejectedError](err)
	if !isRejected || isNewSession {
		return err
	}
	if rejection.Status == statusSessionExpired || rejection.Status == http.StatusUnauthorized {
		c.loggedOn = false
		return c.call(ctx, method, path, body, result)
	}
	return err
}

// maxResponseBytes limits the size of a response. 15,000 agents take 6 MB.
const maxResponseBytes = 64 << 20

func (c *Client) send(ctx context.Context, method, path string, body, result any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, method, c.baseURL+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")

	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	response, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBytes))
	if err != nil {
		return fmt.Errorf("the response was truncated: %w", err)
	}

	if res.StatusCode != http.StatusOK {
		var failure struct{ ErrorMessage string }
		if json.Unmarshal(response, &failure) != nil || failure.ErrorMessage == "" {
			failure.ErrorMessage = res.Status
		}
		return &RejectedError{Status: res.StatusCode, Text: failure.ErrorMessage}
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(response, result)
}

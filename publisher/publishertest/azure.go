package publishertest

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// AzureOptions configures a simulated Azure Monitor. It has one data collection rule for one table,
// and one application that may log on.
type AzureOptions struct {
	TLS       *tls.Config // required, since Azure accepts only HTTPS
	RuleID    string      // default dcr- and 32 zeros
	Streams   []string    // default Custom-ScomAlerts
	Columns   []string    // the streams' columns; others are silently dropped. If nil, all are kept
	TenantID  string
	ClientID  string
	Secret    string
	Key       *rsa.PublicKey // of the application's certificate; nil if it has none
	TokenLife time.Duration  // default an hour
}

// AzureFaults are the faults that only Azure has, in addition to Faults.
type AzureFaults struct {
	NoRole bool // nobody has a role on the rule, or the role is not in effect yet
	// Returns 204 but stores nothing, as with a wrong table, a failing transformation or the daily cap.
	StoresNone  bool
	LogOnStatus int           // if set, the logon server responds to every request with this status
	ClockAhead  time.Duration // how far the logon server's clock is ahead of the test's
	NoIdentity  bool          // the machine has no managed identity
}

// AzureWorkspace is a simulated Azure Monitor with its logon server. Received returns the rows as
// they would appear in the table.
type AzureWorkspace struct {
	*Receiver
	opts AzureOptions

	mu     sync.Mutex // guards the fields below
	faults AzureFaults
	tokens map[string]time.Time // the expiry of each token
	logOns int
}

// maxAzureBodyBytes is Azure's limit for one request.
const maxAzureBodyBytes = 1 << 20

// ListenAzure starts a simulated Azure Monitor on a TCP address.
func ListenAzure(addr string, o AzureOptions) (*AzureWorkspace, error) {
	if o.TLS == nil {
		return nil, errors.New("it needs a certificate")
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen for Azure: %w", err)
	}
	a := NewAzure(o)
	a.Serve(ln)
	return a, nil
}

// NewAzure returns a simulated Azure Monitor. Call Serve to start it.
func NewAzure(o AzureOptions) *AzureWorkspace {
	if o.RuleID == "" {
		o.RuleID = "dcr-" + strings.Repeat("0", 32)
	}
	if o.Streams == nil {
		o.Streams = []string{"Custom-ScomAlerts"}
	}
	if o.TokenLife == 0 {
		o.TokenLife = time.Hour
	}
	a := &AzureWorkspace{opts: o, tokens: map[string]time.Time{}}
	a.Receiver = New(Options{TLS: o.TLS, dialect: a, path: "/", maxBodyBytes: maxAzureBodyBytes})
	return a
}

// SetAzureFaults replaces the faults that only Azure has.
func (a *AzureWorkspace) SetAzureFaults(f AzureFaults) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.faults = f
}

// RevokeTokens invalidates all tokens issued so far.
func (a *AzureWorkspace) RevokeTokens() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.tokens)
}

// LogOns returns how many tokens have been issued.
func (a *AzureWorkspace) LogOns() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.logOns
}

func (a *AzureWorkspace) issueToken() string {
	token := "eyJ0eXAiOiJKV1QifQ." + rand.Text() + "." + rand.Text()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.logOns++
	a.tokens[token] = time.Now().Add(a.opts.TokenLife)
	return token
}

func (a *AzureWorkspace) currentFaults() AzureFaults {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.faults
}

func (a *AzureWorkspace) checkAccess(r *http.Request) (int, string) {
	token, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	a.mu.Lock()
	expiry, isValid := a.tokens[token]
	noRole := a.faults.NoRole
	a.mu.Unlock()

	isValid = isValid && time.Now().Before(expiry)
	path := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	switch {
	case !isValid:
		return http.StatusUnauthorized, "The access token is invalid or has expired."
	case len(path) != 4 || path[0] != "dataCollectionRules" || path[2] != "streams" || path[1] != a.opts.RuleID:
		return http.StatusNotFound, "Data collection rule with immutable Id was not found."
	case noRole:
		return http.StatusForbidden, "The authentication token provided does not have access to ingest data for the data collection rule."
	case r.URL.Query().Get("api-version") != "2023-01-01":
		return http.StatusBadRequest, "The api-version is not supported."
	case !slices.Contains(a.opts.Streams, path[3]):
		return http.StatusBadRequest, "Stream " + path[3] + " is not declared."
	}
	return 0, ""
}

const (
	maxAzureFieldBytes  = 64 << 10           // longer texts are truncated
	maxTimeGeneratedAge = 2 * 24 * time.Hour // an older TimeGenerated is replaced with the time of receipt
)

// scan converts a request to the rows that would appear in the table.
func (a *AzureWorkspace) scan(body []byte) ([]scannedEvent, error) {
	if !json.Valid(body) {
		return nil, errors.New("the body is not JSON")
	}
	if bytes.TrimSpace(body)[0] != '[' || a.currentFaults().StoresNone {
		return nil, nil
	}

	var rows []json.RawMessage
	if err := json.Unmarshal(body, &rows); err != nil {
		return nil, err
	}
	return scanRows(rows, func(raw []byte, e *scannedEvent) error {
		var row map[string]any
		if err := json.Unmarshal(raw, &row); err != nil {
			return err
		}
		for name, v := range row {
			if text, ok := v.(string); ok && len(text) > maxAzureFieldBytes {
				row[name] = text[:maxAzureFieldBytes]
			}
			if a.opts.Columns != nil && !slices.Contains(a.opts.Columns, name) {
				delete(row, name)
			}
		}

		modified, _ := row["LastModified"].(string)
		row["TimeGenerated"] = timeGenerated(modified, time.Now()).Format(time.RFC3339Nano)
		id, _ := row["AlertId"].(string)
		e.externalID = []byte(id)
		e.lastModified = []byte(modified)
		if n, ok := row["ResolutionState"].(float64); ok {
			e.resolutionState = int(n)
		}
		stored, err := json.Marshal(row)
		e.raw = stored
		return err
	})
}

// timeGenerated returns a row's TimeGenerated. The rule copies it from LastModified, but Azure uses
// the time of receipt if that is invalid or too far from now.
func timeGenerated(modified string, now time.Time) time.Time {
	at, err := time.Parse(time.RFC3339Nano, modified)
	if err != nil || now.Sub(at) > maxTimeGeneratedAge || at.Sub(now) > 24*time.Hour {
		return now.UTC()
	}
	return at.UTC()
}

var azureCodes = map[int]string{
	http.StatusBadRequest:            "InvalidRequest",
	http.StatusUnauthorized:          "Unauthorized",
	http.StatusForbidden:             "OperationFailed",
	http.StatusNotFound:              "NotFound",
	http.StatusRequestEntityTooLarge: "ContentLengthLimitExceeded",
	http.StatusTooManyRequests:       "TooManyRequests",
}

func (a *AzureWorkspace) writeResponse(w http.ResponseWriter, status int, message string) int {
	if status == http.StatusOK {
		w.WriteHeader(http.StatusNoContent)
		return http.StatusNoContent
	}
	if status == http.StatusRequestEntityTooLarge {
		message = fmt.Sprintf("Maximum allowed content length: %d bytes.", maxAzureBodyBytes)
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("x-ms-error-code", azureCodes[status])
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(map[string]any{"error": map[string]any{"code": azureCodes[status], "message": message}})
	return status
}

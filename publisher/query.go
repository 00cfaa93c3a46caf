package publisher

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"scomconnector/poller/syncback"
)

// maxQueryResponseBytes limits one page of a list. It is enough for a hundred of the largest alerts
// that the connector sends.
const maxQueryResponseBytes = 32 << 20

// Querier reads a destination's API, and implements syncback.API. It has its own connections, so
// that it delays no event. It is not safe for concurrent use.
type Querier struct {
	endpoint  *endpoint
	baseURL   *url.URL
	timeout   time.Duration
	clockLead time.Duration // how far the server's clock is ahead, as of the last response
}

// NewQuerier returns a Querier without connecting. Close it when it is no longer needed.
func NewQuerier(cfg Config) (*Querier, error) {
	cfg.setDefaults()
	ep, err := newEndpoint(cfg.Endpoints[0], cfg, newConnSet(cfg.Dial, cfg.ConnectTimeout))
	if err != nil {
		return nil, err
	}
	return &Querier{endpoint: ep, baseURL: ep.target, timeout: cfg.ResponseTimeout}, nil
}

// TestSource checks that the credentials in cfg give a SyncBack source the access that it needs.
func TestSource(ctx context.Context, cfg Config, source syncback.Source) error {
	q, err := NewQuerier(cfg)
	if err != nil {
		return err
	}
	defer q.Close()
	return source.Test(ctx, q)
}

// Close closes the Querier's connections.
func (q *Querier) Close() { q.endpoint.conns.close() }

// ClockLead implements syncback.API.
func (q *Querier) ClockLead() time.Duration { return q.clockLead }

// Hide implements syncback.API.
func (q *Querier) Hide(text string) string { return q.endpoint.secrets().Hide(text) }

// Get implements syncback.API.
func (q *Querier) Get(ctx context.Context, path string, query url.Values, into any) (header http.Header, err error) {
	ep := q.endpoint
	began := time.Now()
	if _, err := ep.certs.refresh(); err != nil {
		return nil, ep.outage(ep.explainError(err))
	}

	ep.target = q.baseURL.JoinPath(path)
	out, _ := ep.get(ctx, query, q.timeout, func(res *http.Response, _ func()) error {
		header = res.Header
		return decodeResponse(res.Body, into)
	})
	if out.class != classAccepted {
		return nil, ep.outage(out)
	}

	if date, err := http.ParseTime(header.Get("Date")); err == nil {
		q.clockLead = date.Sub(began) // a slow response makes actions look older, which closes nothing by mistake
	}
	return header, nil
}

// decodeResponse decodes JSON while it reads, so that an overlong list is rejected before it fills
// memory.
func decodeResponse(from io.Reader, into any) error {
	body := &io.LimitedReader{R: from, N: maxQueryResponseBytes}
	err := json.UnmarshalRead(body, into, json.MatchCaseInsensitiveNames(true), jsontext.AllowInvalidUTF8(true),
		jsontext.AllowDuplicateNames(true),
		json.WithUnmarshalers(json.UnmarshalFromFunc(decodeShortString)))
	_, isSyntaxError := errors.AsType[*jsontext.SyntacticError](err)
	_, isSemanticError := errors.AsType[*json.SemanticError](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syncback.ErrPageTooLong):
		return syncback.ErrPageTooLong
	case body.N == 0:
		return fmt.Errorf("its response has more than %d MB", maxQueryResponseBytes>>20)
	case !isSyntaxError && !isSemanticError:
		return fmt.Errorf("its response was cut: %w", err)
	}
	return errors.New("its response is not the JSON of its API, but perhaps a login page")
}

// decodeShortString decodes a string, but skips one that is too long for a key, an ID or a name,
// because decoded strings stay in memory. It does not clip the string, which could leave half of a
// secret. Values of other types are skipped too.
func decodeShortString(d *jsontext.Decoder, into *string) error {
	const maxBytes = 1024
	value, err := d.ReadValue()
	if err != nil || value.Kind() != '"' || len(value) > maxBytes {
		return err
	}
	return json.Unmarshal(value, into, jsontext.AllowInvalidUTF8(true))
}

// ClassifyFailedQuery classifies an error response to a query that the vendor's own rules do not
// cover. The default wording would be about events.
func ClassifyFailedQuery(res Response) Classification {
	if res.Status == http.StatusTooManyRequests || res.Status == http.StatusProxyAuthRequired {
		return Classification{}
	}
	return Classification{RejectsAll: true, Summary: "returns an error"}
}

package pagerduty

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path"
	"strconv"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/syncback"
	"scomconnector/publisher"
)

// CauseAPIKey is about the key of the REST API.
const CauseAPIKey alert.Cause = "PagerDuty: API key"

// The limits of the REST API.
const (
	pageSize  = 100
	maxOffset = 10_000
	spacing   = 70 * time.Millisecond // a key has 960 requests a minute
)

var errTooLong = errors.New("a list has more than the 10,000 entries that PagerDuty returns")

// REST is the publisher.Kind of the REST API, which is only read.
type REST struct{ Key string }

// Form is part of publisher.Kind.
func (REST) Form() publisher.Form { return publisher.Form{} }

// Open is part of publisher.Kind.
func (k REST) Open(publisher.Way) (publisher.Session, error) {
	headers := map[string]string{"Authorization": "Token token=" + k.Key, "Accept": "application/vnd.pagerduty+json;version=2"}
	return publisher.NewSession(func(a publisher.Answer) publisher.Judgement {
		if a.DeniesAccess() {
			return publisher.Judgement{Everything: true, What: "does not accept the ApiKey", Why: CauseAPIKey}
		}
		return publisher.FailedQuery(a)
	}, headers), nil
}

// list reads all pages.
func list[T any](ctx context.Context, api syncback.API, resource string, query url.Values) (all []T, err error) {
	query.Set("limit", strconv.Itoa(pageSize))
	for len(all)+pageSize <= maxOffset {
		query.Set("offset", strconv.Itoa(len(all)))
		some, more, err := page[T](ctx, api, resource, query)
		if all = append(all, some...); err != nil || !more || len(some) == 0 {
			return all, err
		}
	}
	return nil, errTooLong
}

// page reads one. Its list has the name of the resource.
func page[T any](ctx context.Context, api syncback.API, resource string, query url.Values) (some []T, more bool, err error) {
	next := time.Now().Add(spacing)
	var body map[string]json.RawMessage
	if _, err := api.Get(ctx, resource, query, &body); err != nil {
		return nil, false, err
	}
	if name := path.Base(resource); json.Unmarshal(body[name], &some) != nil {
		return nil, false, fmt.Errorf("the response has no %s in PagerDuty's format", name)
	}
	retry.Sleep(ctx, time.Until(next))
	return some, string(body["more"]) == "true", nil
}

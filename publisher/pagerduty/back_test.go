package pagerduty

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/syncback"
)

// busyAccount has a trigger in each second, and excludes both bounds of a span.
type busyAccount struct{ syncback.API }

func (busyAccount) Ahead() time.Duration { return 0 }

func (busyAccount) Get(_ context.Context, _ string, query url.Values, into any) (http.Header, error) {
	since, _ := time.Parse(time.RFC3339, query.Get("since"))
	until, _ := time.Parse(time.RFC3339, query.Get("until"))
	offset, _ := strconv.ParseInt(query.Get("offset"), 10, 64)
	if offset+100 > 10_000 {
		return nil, errors.New("HTTP 400")
	}
	var entries []string
	second := since.Unix() + 1 + offset
	for ; second < until.Unix() && len(entries) < 100; second++ {
		entries = append(entries, fmt.Sprintf(`{"id": "%d", "type": "trigger_log_entry"}`, second))
	}
	return nil, json.Unmarshal(fmt.Appendf(nil, `{"log_entries": [%s], "more": %t}`, strings.Join(entries, ","), second < until.Unix()), into)
}

func TestALogBeyondThePagingLimitIsReadWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds = 21_000
		since := time.Now().Add(-seconds * time.Second)
		updates, err := Source{}.List(t.Context(), busyAccount{}, "", since)
		listed := map[string]bool{}
		for _, u := range updates {
			listed[u.ID] = true
		}
		for i := range int64(seconds) {
			if !listed[strconv.FormatInt(since.Unix()+1+i, 10)] {
				t.Fatalf("entry %d is missing; error: %v", i, err)
			}
		}
	})
}

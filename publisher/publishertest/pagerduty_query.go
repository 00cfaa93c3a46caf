package publishertest

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// pagerQuery holds the parsed parameters of a request to the REST API.
type pagerQuery struct {
	url.Values
	offset, limit int
	since, until  time.Time // zero means no bound
}

// pagerChoices lists the allowed values of a resource's parameters, by parameter.
type pagerChoices map[string][]string

var (
	incidentChoices = pagerChoices{
		"statuses[]":  {pagerTriggered, pagerAcknowledged, pagerResolved},
		"date_range":  {"all"},
		"urgencies[]": {"high", "low"},
		"sort_by":     {"incident_number", "created_at", "resolved_at", "urgency"},
	}
	alertChoices = pagerChoices{"statuses[]": {pagerTriggered, pagerResolved}, "sort_by": {"created_at", "resolved_at"}}
	entryChoices = pagerChoices{
		"is_overview": {"true", "false"},
		"include[]":   {"incidents", "services", "channels", "teams"},
	}
)

func parsePagerQuery(params url.Values, choices pagerChoices) (pagerQuery, error) {
	offset, offsetErr := strconv.Atoi(cmp.Or(params.Get("offset"), "0"))
	limit, limitErr := strconv.Atoi(cmp.Or(params.Get("limit"), "25"))
	unbounded := time.Time{}.Format(time.RFC3339)
	since, sinceErr := time.Parse(time.RFC3339, cmp.Or(params.Get("since"), unbounded))
	until, untilErr := time.Parse(time.RFC3339, cmp.Or(params.Get("until"), unbounded))
	q := pagerQuery{Values: params, offset: offset, limit: min(limit, 100), since: since, until: until}
	if q.offset < 0 || q.limit < 1 || q.offset+q.limit > 10_000 {
		return q, errors.New("offset and limit are out of range")
	}

	for name, allowed := range choices {
		values := params[name]
		if name == "sort_by" {
			values = nil
			if len(q.sortKeys()) > 2 {
				return q, errors.New("sort_by has more than two fields")
			}
			for _, o := range q.sortKeys() {
				values = append(values, o.field)
			}
		}
		for _, value := range values {
			if !slices.Contains(allowed, value) {
				return q, fmt.Errorf("%s does not take %q", name, value)
			}
		}
	}
	return q, errors.Join(offsetErr, limitErr, sinceErr, untilErr)
}

type pagerSortKey struct {
	field      string // an unknown direction stays in the name, which makes the field invalid
	descending bool
}

func (q pagerQuery) sortKeys() (keys []pagerSortKey) {
	for _, list := range q.Values["sort_by"] {
		for order := range strings.SplitSeq(list, ",") {
			field, descending := strings.CutSuffix(order, ":desc")
			if !descending {
				field = strings.TrimSuffix(order, ":asc")
			}
			keys = append(keys, pagerSortKey{field: field, descending: descending})
		}
	}
	return keys
}

// sortBy sorts by the query's sort keys. Equal items keep their order in both directions, because
// PagerDuty's API reference promises no particular order for them.
func sortBy[T any](q pagerQuery, all []T, value func(item T, field string) int64) {
	for _, o := range slices.Backward(q.sortKeys()) {
		slices.SortStableFunc(all, func(a, b T) int {
			if o.descending {
				a, b = b, a
			}
			return cmp.Compare(value(a, o.field), value(b, o.field))
		})
	}
}

// limitRange applies the time range rules for listing incidents: one month by default, and at most
// six.
func (q *pagerQuery) limitRange(now time.Time) error {
	switch {
	case q.Has("date_range"):
		q.since = time.Time{}
		q.until = time.Time{}
	case q.since.IsZero():
		q.since = cmp.Or(q.until, now).AddDate(0, -1, 0)
	case q.until.IsZero():
		q.until = q.since.AddDate(0, 1, 0)
	case q.until.After(q.since.AddDate(0, 6, 0)):
		return errors.New("since and until are more than 6 months apart")
	}
	return nil
}

func (q pagerQuery) covers(t time.Time) bool {
	return !t.Before(q.since) && (q.until.IsZero() || t.Before(q.until))
}

func (q pagerQuery) allows(filter, value string) bool {
	return !q.Has(filter) || slices.Contains(q.Values[filter], value)
}

func pagerPage[T any](q pagerQuery, name string, all []T, render func(T) object) object {
	items := []object{}
	for _, item := range pageOf(all, q.offset, q.limit) {
		items = append(items, render(item))
	}
	response := object{
		name:     items,
		"limit":  q.limit,
		"offset": q.offset,
		"more":   q.offset+q.limit < len(all),
		"total":  nil,
	}
	if q.Get("total") == "true" {
		response["total"] = len(all)
	}
	return response
}

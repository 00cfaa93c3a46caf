package cli

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	v1 "scomconnector/api/v1"
)

func printParkedRequests(t terminal, requests []v1.ParkedRequest) error {
	if len(requests) == 0 {
		return nil
	}
	w := newTable(t.out, "CLOSE REQUEST\tALERT\tACTION\tBY\tREJECTED\tREASON")
	for _, r := range requests {
		printRow(w, cell(r.ID, 40), cell(r.Alert, 40), requestedAction(r.OutboxEntry), cell(r.From, 60),
			formatTime(r.ParkedAt), cell(r.Reason, 100))
	}
	return w.Flush()
}

// requestDetails returns the labels and values that describe a parked close request, or nil if r is
// nil.
func requestDetails(r *v1.ParkedRequest) [][2]string {
	if r == nil {
		return nil
	}
	lines := [][2]string{
		{"request", r.ID},
		{"alert", r.Alert},
		{"action", requestedAction(r.OutboxEntry)},
		{"by", r.From},
		{"accepted", formatTime(r.At) + " by " + r.Node},
		{"rejected", formatTime(r.ParkedAt)},
		{"reason", r.Reason},
		{"comment", r.Comment},
	}
	for _, name := range slices.Sorted(maps.Keys(r.Fields)) {
		lines = append(lines, [2]string{name, r.Fields[name]})
	}
	return lines
}

func retryParked(ctx context.Context, t terminal, n *nodeClient, key string) error {
	item, err := findParked(ctx, n, key)
	if err != nil {
		return err
	}
	if item.event != nil {
		return retryEvent(ctx, t, n, item.event)
	}
	n.announcePlan(ctx, t, "retry-request", url.Values{"id": {item.request.ID}})
	if err := n.RetryRequest(ctx, item.request.ID); err != nil {
		return err
	}
	return n.printResult(t, item.request,
		fmt.Sprintf("The close request %s is waiting for SCOM again; scomconnector outbox shows its progress.",
			item.request.ID))
}

func retryEvent(ctx context.Context, t terminal, n *nodeClient, e *v1.ParkedEntry) error {
	n.announcePlan(ctx, t, "retry-alert", url.Values{"pipeline": {e.Pipeline}, "key": {e.Key}})
	r, err := n.RetryParked(ctx, e.Pipeline, e.Key)
	if err != nil {
		return err
	}
	outcome := "was sent again and accepted by " + e.Pipeline
	if r.Status == v1.RetryOvertaken {
		outcome = "was not sent: a newer state of its alert has been delivered since, or none is needed"
	}
	return n.printResult(t, r, e.Key+" "+outcome+". It is no longer parked.")
}

// retryAllRequests retries all parked close requests. It begins with the oldest, so that the
// requests for one alert keep their order.
func retryAllRequests(ctx context.Context, t terminal, n *nodeClient) error {
	requests, err := n.ParkedRequests(ctx)
	if err != nil {
		return err
	}
	if len(requests) == 0 {
		return reportRetried(t, n, requests)
	}
	if !n.json && !n.yes {
		if err := printParkedRequests(t, requests); err != nil {
			return err
		}
	}
	if err := n.confirm(t, fmt.Sprintf("Retry all of them (%d)?", len(requests))); err != nil {
		return err
	}

	slices.Reverse(requests)
	retried := make([]v1.ParkedRequest, 0, len(requests))
	for i, r := range requests {
		err := n.RetryRequest(ctx, r.ID)
		// Another operator may have retried or removed it already.
		if isNotFound(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("after %d of %d: %w", i, len(requests), err)
		}
		retried = append(retried, r)
	}
	return reportRetried(t, n, retried)
}

func reportRetried(t terminal, n *nodeClient, requests []v1.ParkedRequest) error {
	text := "No close request is parked."
	if len(requests) > 0 {
		text = fmt.Sprintf("Close requests waiting for SCOM again: %d; scomconnector outbox shows their progress.",
			len(requests))
	}
	return n.printResult(t, v1.ParkedRequestList{Count: len(requests), Requests: requests}, text)
}

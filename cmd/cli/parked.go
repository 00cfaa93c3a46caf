package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
)

func newParkedCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "parked",
		Short: "list, retry or remove rejected alerts and close requests",
		Long: `Whatever is rejected permanently is parked: it is kept until you retry or remove it, and everything
else continues. This applies to events that a destination rejects, rows from SCOM that cannot be parsed, and close
requests that SCOM rejects.

If several destinations have the same KEY, write the cursor before it, as in alerts/default/KEY. The parked copy is
sent for an event, and for an alert that SCOM no longer has. A row that could not be parsed cannot be retried: fix the
cause, remove the entry, and rewind the cursor if scomconnector trace shows no delivery.`,
	}
	cmd.AddCommand(
		readCommand(&cobra.Command{
			Use:     "list",
			Short:   "list the parked entries, newest first",
			Example: `  scomconnector parked list`,
		}, listParked),
		readCommand(&cobra.Command{
			Use:     "show KEY",
			Short:   "show one entry, with who rejected it and why",
			Example: `  scomconnector parked show 00c0ffee00c0ffee`,
		}, showParked),
		newParkedRetryCommand(),
		newParkedRemoveCommand(),
	)
	return withDefaultSubcommand(cmd, "list")
}

func newParkedRetryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "retry [KEY]",
		Short: "retry an entry, or all close requests",
		Long: `Retries the entry, once you have fixed the cause. An alert is read from SCOM again and sent with the
current Mapping. If the destination rejects it again, it stays parked with the new response. A close request returns
to the end of the waiting requests.`,
		Example: `  scomconnector parked retry 00c0ffee00c0ffee --token-file operator-token`,
	}
	all := cmd.Flags().Bool("all", false, "retry all parked close requests, after confirmation")
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, key string) error {
		if hasKey := key != ""; hasKey == *all {
			return usageError{errors.New("parked retry needs KEY or --all")}
		}
		if *all {
			return retryAllRequests(ctx, t, n)
		}
		return retryParked(ctx, t, n, key)
	})
}

func newParkedRemoveCommand() *cobra.Command {
	return changeCommand(&cobra.Command{
		Use:     "remove KEY",
		Short:   "remove an entry",
		Long:    `Asks for confirmation, and removes the entry; it is not sent again.`,
		Example: `  scomconnector parked remove 00c0ffee00c0ffee --token-file operator-token --yes`,
	}, removeParked)
}

// parkedLists is the output of parked list --json.
type parkedLists struct {
	v1.ParkedList
	Requests []v1.ParkedRequest `json:"requests"` // parked close requests
	Retrying v1.SetAside        `json:"setAside"` // rejected alerts that may be parked soon
}

func fetchParked(ctx context.Context, n *nodeClient) (parkedLists, error) {
	events, err := n.Parked(ctx)
	if err != nil {
		return parkedLists{}, err
	}
	requests, err := n.ParkedRequests(ctx)
	if err != nil {
		return parkedLists{}, err
	}
	return parkedLists{ParkedList: v1.ParkedList{Count: len(events), Entries: events}, Requests: requests}, nil
}

func listParked(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	all, err := fetchParked(ctx, n)
	if err != nil {
		return err
	}
	status, err := n.Status(ctx)
	if err != nil {
		return err
	}
	all.Retrying = status.SetAside
	if n.json {
		return printJSON(t, all)
	}

	if len(all.Entries)+len(all.Requests) == 0 {
		fmt.Fprintln(t.out, "Nothing is parked.")
	}
	printParkedEvents(t, all.Entries)
	// Find the entries whose destination has been removed.
	orphaned := slices.DeleteFunc(slices.Clone(all.Entries), func(e v1.ParkedEntry) bool {
		return slices.ContainsFunc(status.Pipelines, func(p v1.Pipeline) bool { return p.Name == e.Pipeline })
	})
	if len(orphaned) < len(all.Entries) {
		fmt.Fprintln(t.out,
			"Once the cause is fixed: scomconnector parked retry KEY sends one again, scomconnector parked remove KEY drops it.")
	}
	if len(orphaned) > 0 {
		fmt.Fprintf(t.out,
			"An entry of a removed destination, such as %s, cannot be sent again: scomconnector parked remove KEY drops it.\n",
			cell(orphaned[0].Pipeline, 40))
	}

	printRetrying(t, all.Retrying)
	if len(all.Entries) > 0 && len(all.Requests) > 0 {
		fmt.Fprintln(t.out)
	}
	return printParkedRequests(t, all.Requests)
}

// printParkedEvents prints a table of parked events, with the endpoint that rejected each and the
// reason.
func printParkedEvents(t terminal, entries []v1.ParkedEntry) {
	if len(entries) == 0 {
		return
	}
	pipelineWidth := len("PIPELINE")
	for _, e := range entries {
		pipelineWidth = max(pipelineWidth, utf8.RuneCountInString(cell(e.Pipeline, 40)))
	}
	fmt.Fprintf(t.out, "%-36s  %-*s  %-20s  %-4s  %s\n", "KEY", pipelineWidth, "PIPELINE", "PARKED", "HTTP", "ALERT")
	for _, e := range entries {
		fmt.Fprintf(t.out, "%-36s  %-*s  %-20s  %-4s  %s\n",
			cell(e.Key, 40), pipelineWidth, cell(e.Pipeline, 40), formatTime(e.At), numberOrDash(e.Status), e.Title())
		reason := cell(e.Reason, 200)
		if e.LAM != "" {
			reason = cell(e.LAM, 80) + " rejected it: " + cell(cmp.Or(e.Answer, e.Reason), 200)
		}
		subject := "alert"
		if e.Close {
			subject = "the close of alert"
		}
		fmt.Fprintf(t.out, "    %s %s; %s\n", subject, cell(e.Alert, 40), reason)
	}
}

// printRetrying lists the alerts that a destination has rejected, but that are not parked yet.
func printRetrying(t terminal, s v1.SetAside) {
	if s.Count == 0 {
		return
	}
	fmt.Fprintf(t.out, "\nretrying (rejected by a destination, not parked yet): %d\n", s.Count)
	for _, r := range s.Oldest {
		fmt.Fprintf(t.out, "  %s, since %s\n    alert %s; %s: %s\n",
			r.Title(), formatTime(r.Since), cell(r.Alert, 40), cell(r.Reason, 200), cell(r.Answer, 200))
	}
	fmt.Fprintln(t.out,
		"Each is parked once that destination has accepted another alert; then parked retry sends it again, and parked remove drops it.")
}

// parkedItem is a parked event or a parked close request. Exactly one of its fields is set.
type parkedItem struct {
	event   *v1.ParkedEntry
	request *v1.ParkedRequest
}

// findParked finds the parked event or close request with this key. A key that several pipelines
// have must be written as PIPELINE/KEY.
func findParked(ctx context.Context, n *nodeClient, key string) (parkedItem, error) {
	all, err := fetchParked(ctx, n)
	if err != nil {
		return parkedItem{}, err
	}
	var found []parkedItem
	for _, e := range all.Entries {
		if strings.EqualFold(e.Key, strings.Trim(key, "{}")) || strings.EqualFold(e.Pipeline+"/"+e.Key, key) {
			found = append(found, parkedItem{event: &e})
		}
	}
	if len(found) > 1 {
		first := found[0].event
		return parkedItem{}, hintedError{
			err: fmt.Errorf("%d destinations have an entry with the key %s", len(found), key),
			hint: fmt.Sprintf("write the cursor before it, "+
				"as in %s/%s", first.Pipeline, first.Key),
		}
	}

	for _, r := range all.Requests {
		if strings.EqualFold(r.ID, key) {
			found = append(found, parkedItem{request: &r})
		}
	}
	if len(found) == 0 {
		return parkedItem{}, hintedError{
			err:  fmt.Errorf("no parked entry has the key %s", clip(key, 100)),
			hint: "parked list shows the keys",
		}
	}
	return found[0], nil
}

func showParked(ctx context.Context, t terminal, n *nodeClient, key string) error {
	item, err := findParked(ctx, n, key)
	if err != nil {
		return err
	}
	if item.request != nil {
		if n.json {
			return printJSON(t, item.request)
		}
		item.printDetails(t)
		return nil
	}
	stored, err := n.ParkedPayload(ctx, item.event.Pipeline, item.event.Key)
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, stored)
	}
	parkedItem{event: &stored.Entry}.printDetails(t)
	fmt.Fprintf(t.out, "\n%s\n", prettyJSON(stored.Payload))
	return nil
}

// printDetails prints the item's fields, but not the event's payload.
func (p parkedItem) printDetails(t terminal) {
	lines := requestDetails(p.request)
	if e := p.event; e != nil {
		lines = [][2]string{
			{"key", e.Key},
			{"pipeline", e.Pipeline},
			{"alert", e.Alert},
			{"name", e.Name},
			{"host", e.Host},
			{"object", e.Object},
			{"parked", formatTime(e.At)},
			{"reason", e.Reason},
			{"rejected by", e.LAM},
			{"HTTP status", strings.Trim(numberOrDash(e.Status), "-")},
			{"response", e.Answer},
		}
	}
	for _, line := range lines {
		if line[1] != "" {
			fmt.Fprintf(t.out, "%-12s %s\n", line[0]+":", v1.OneLine(line[1]))
		}
	}
}

func removeParked(ctx context.Context, t terminal, n *nodeClient, key string) error {
	item, err := findParked(ctx, n, key)
	if err != nil {
		return err
	}

	if r := item.request; r != nil {
		if err := n.confirmPlan(ctx, t, "remove-request", url.Values{"id": {r.ID}}, "Remove it?"); err != nil {
			return err
		}
		if err := n.RemoveRequest(ctx, r.ID); err != nil {
			return err
		}
		return n.printResult(t, r, "Removed the close request "+r.ID+".")
	}

	e := item.event
	if err := n.confirmPlan(ctx, t, "remove-alert", url.Values{"pipeline": {e.Pipeline},
		"key": {e.Key}}, "Remove it?"); err != nil {
		return err
	}
	if err := n.RemoveParked(ctx, e.Pipeline, e.Key); err != nil {
		return err
	}
	return n.printResult(t, e, fmt.Sprintf("Removed %s from %s.", e.Key, e.Pipeline))
}

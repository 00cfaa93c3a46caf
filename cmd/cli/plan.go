package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
)

// confirmPlan prints the node's plan for an order, and asks for confirmation. It returns nil if the
// order may be sent, and the node's reason if the node would reject it.
func (n *nodeClient) confirmPlan(ctx context.Context, t terminal, action string, order url.Values, question string) error {
	plan, err := n.Plan(ctx, action, order)
	if err != nil {
		return err
	}

	if !n.json {
		printPlan(t, plan)
	}
	if refusal := plan.Refusal; refusal != nil {
		return &client.Error{Code: http.StatusOK, Message: refusal.Error, Hint: refusal.Hint, Cause: refusal.Cause}
	}
	return n.confirm(t, question)
}

// announcePlan prints the node's plan for an order that needs no confirmation, unless a script runs
// the command. It leaves any error to the order, whose rejection the node audits.
func (n *nodeClient) announcePlan(ctx context.Context, t terminal, action string, order url.Values) {
	if n.json || !t.canPrompt() {
		return
	}
	if plan, err := n.Plan(ctx, action, order); err == nil && plan.Refusal == nil {
		fmt.Fprintln(t.out, "If the node accepts this:")
		printPlan(t, plan)
		fmt.Fprintln(t.out)
	}
}

func printPlan(t terminal, plan v1.Plan) {
	for _, effect := range plan.Effects {
		fmt.Fprintln(t.out, v1.OneLine(effect))
	}
}

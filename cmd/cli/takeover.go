package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
)

func newTakeoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "takeover",
		Short: "make a node the leader without a majority",
		Long: `Makes a node the leader although it has no majority: the survivor of a pair without a witness, or the
last node of a pair with a witness. It first contacts the other nodes. If one of them is the leader, the takeover is
refused even with --force; use transfer instead. It shows what may be lost, and asks for confirmation. A witness that
takes over passes its data to the Primary or Secondary, which becomes the leader.

Exit code: 0 once the node is the leader, also if it already was; 1 if it was refused.`,
		Example: `  scomconnector takeover
  scomconnector takeover --force --yes --url https://scomc2:8085 --ca cluster-ca.crt --token-file operator-token`,
	}
	force := cmd.Flags().Bool("force", false, "take over despite warnings, such as that this node lacks data")
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		return takeOver(ctx, t, n, *force)
	})
}

// memberQueryTimeout is how long to wait for another member's response. A member that is down may
// use all of it.
const memberQueryTimeout = 5 * time.Second

func takeOver(ctx context.Context, t terminal, n *nodeClient, force bool) error {
	status, err := n.Status(ctx)
	if err != nil {
		return err
	}
	leadership := v1.Leadership{Leader: status.Leader, Maintenance: status.Maintenance}
	if status.Leader != status.Node {
		if err := n.confirmTakeover(ctx, t, status, force); err != nil {
			return err
		}
		if leadership, err = n.TakeOver(ctx, v1.TakeoverOrder{Force: force}); err != nil {
			return err
		}
	}

	// A witness cannot lead, and passes its data to a node that can.
	passedOn := status.Role == string(cluster.Witness) && leadership.Leader != ""
	switch {
	case leadership.Leader != status.Node && !passedOn:
		return hintedError{
			err:  fmt.Errorf("the takeover has finished, but the leader is %s, not %s", orNone(leadership.Leader), status.Node),
			hint: "scomconnector status shows more",
		}
	case n.json:
		return printJSON(t, leadership)
	case status.Leader == status.Node:
		fmt.Fprintf(t.out, "%s is already the leader; there is nothing to take over.\n", v1.OneLine(status.Node))
	default:
		fmt.Fprintln(t.out, leaderSentence(leadership.Leader))
	}
	return nil
}

// confirmTakeover returns nil if the takeover may proceed. It adds one check to the node's own,
// because this machine may reach a leader from which the node is cut off.
func (n *nodeClient) confirmTakeover(ctx context.Context, t terminal, status v1.Status, force bool) error {
	if leader := findLeaderAmongOthers(ctx, status); leader != "" {
		return hintedError{
			err:  fmt.Errorf("the cluster has a leader: %s", leader),
			hint: "there is nothing to take over: scomconnector transfer makes another node the leader, and maintenance prepares one for a stop",
		}
	}
	return n.confirmPlan(ctx, t, "takeover", url.Values{"force": {strconv.FormatBool(force)}},
		"Take over on "+status.Node+"?")
}

// findLeaderAmongOthers queries the other members, and describes the leader if one of them leads or
// reports a leader. Otherwise it returns "". It sends no token, because the token is meant only for
// the node that the user connected to.
func findLeaderAmongOthers(ctx context.Context, s v1.Status) string {
	others := slices.DeleteFunc(slices.Clone(s.Members), func(m v1.Member) bool { return m.Node == s.Node })
	return cmp.Or(queryMembers(ctx, others, queryLeader)...)
}

// queryMembers calls query for all members concurrently, and returns the results in the members'
// order. The result for a member without a URL is empty.
func queryMembers(ctx context.Context, members []v1.Member, query func(context.Context, v1.Member) string) []string {
	ctx, cancel := context.WithTimeout(ctx, memberQueryTimeout)
	defer cancel()
	results := make([]string, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.URL != "" {
			wg.Go(func() { results[i] = query(ctx, m) })
		}
	}
	wg.Wait()
	return results
}

// newUnverifiedClient returns a client that sends no token and accepts any certificate, so that it
// can reach a member whose CA is unknown here. Use its responses only to prevent an action, never
// to permit one.
func newUnverifiedClient(ctx context.Context, base string) *client.Client {
	c := newClient(ctx, base, "")
	c.Trust(&tls.Config{InsecureSkipVerify: true})
	return c
}

// queryLeader describes the leader as m reports it. It returns "" if m has no leader or does not
// respond, and also if m is not the leader and requires a token for its status.
func queryLeader(ctx context.Context, m v1.Member) string {
	c := newUnverifiedClient(ctx, m.URL)
	leading, err := c.Leads(ctx)
	switch {
	case err != nil: // expected, because a takeover follows an outage
		return ""
	case leading:
		return m.Node
	}
	s, err := c.Status(ctx)
	if err != nil || s.Leader == "" {
		return ""
	}
	return v1.Harmless(s.Leader) + ", as " + m.Node + " says"
}

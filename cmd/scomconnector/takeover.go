package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/api/client"
	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
)

var takeoverCommand = command{
	group: operateGroup, name: "takeover", short: "make a node the leader without a majority",
	about: `Makes a node the leader although it has no majority: the survivor of a pair without a witness, or the last node of a
pair with a witness. It first contacts the other nodes. If one of them is the leader, the takeover is refused even with
--force; use transfer instead. It shows what may be lost, and asks for confirmation.
A witness that takes over passes its data to the Primary or Secondary, which becomes the leader.`,
	notes: `example: scomconnector takeover
         scomconnector takeover --force --yes --url http://scomc2:8085 --token-file operator-token
exit code: 0 once the node is the leader, also if it already was; 1 if it was refused`,
	flags: func(fs *flag.FlagSet) action {
		force := fs.Bool("force", false, "take over despite warnings, such as that this node lacks data")
		return changeCommand(fs, func(t terminal, n *nodeClient, _ string) error { return takeOver(t, n, *force) })
	},
}

// probeTime is how long to wait for another member's answer. A dead member takes all of it.
const probeTime = 5 * time.Second

func takeOver(t terminal, n *nodeClient, force bool) error {
	s, err := n.Status(context.Background())
	if err != nil {
		return err
	}
	l := v1.Leadership{Leader: s.Leader, Maintenance: s.Maintenance}
	if s.Leader != s.Node {
		if err := n.mayTakeOver(t, s, force); err != nil {
			return err
		}
		if l, err = n.TakeOver(context.Background(), v1.TakeoverOrder{Force: force}); err != nil {
			return err
		}
	}
	passedOn := s.Role == string(cluster.Witness) && l.Leader != "" // a witness only gives its data to a node that can lead
	switch {
	case l.Leader != s.Node && !passedOn:
		return hintedError{
			err:  fmt.Errorf("the takeover has finished, but the leader is %s, not %s", orNone(l.Leader), s.Node),
			hint: "scomconnector status shows more",
		}
	case n.json:
		return printJSON(t, l)
	case s.Leader == s.Node:
		fmt.Fprintf(t.out, "%s is already the leader; there is nothing to take over.\n", v1.OneLine(s.Node))
	default:
		fmt.Fprintln(t.out, leaderSentence(l.Leader))
	}
	return nil
}

// mayTakeOver asks the other nodes, shows what may be lost, and asks the person. nil: go on.
func (n *nodeClient) mayTakeOver(t terminal, s v1.Status, force bool) error {
	const instead = "there is nothing to take over: scomconnector transfer makes another node the leader, and maintenance prepares one for a stop"
	if s.Leader != "" {
		return hintedError{err: fmt.Errorf("the cluster has a leader: %s", s.Leader), hint: instead}
	}
	if alive := leaderElsewhere(s); alive != "" {
		return hintedError{err: fmt.Errorf("the cluster has a leader: %s", alive), hint: instead}
	}
	if !s.Takeover.Possible {
		return hintedError{
			err:  fmt.Errorf("%s cannot take over: %s", s.Node, v1.Harmless(s.Takeover.Refusal)),
			hint: "scomconnector status shows what it waits for",
		}
	}
	if !n.json {
		printTakeover(t, s)
	}
	if len(s.Takeover.Warnings) > 0 && !force {
		return hintedError{
			err:  fmt.Errorf("nothing was changed, since this needs --force: %s", v1.Harmless(strings.Join(s.Takeover.Warnings, "; "))),
			hint: "start the other node if you can: then nothing is lost; if not, accept the loss with --force",
		}
	}
	return n.confirm(t, "Take over on "+s.Node+"?")
}

// leaderElsewhere asks every other member, at the address that this one knows, whether it leads or
// knows who does. It sends no token: that is for the node that --url names.
func leaderElsewhere(s v1.Status) string {
	others := slices.DeleteFunc(slices.Clone(s.Members), func(m v1.Member) bool { return m.Node == s.Node })
	return cmp.Or(queryMembers(context.Background(), others, leaderKnownTo)...)
}

// queryMembers calls ask for all members at once, and returns the answers in their order. That of a member without a URL is empty.
func queryMembers(ctx context.Context, members []v1.Member, ask func(context.Context, v1.Member) string) []string {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	answers := make([]string, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.URL != "" {
			wg.Go(func() { answers[i] = ask(ctx, m) })
		}
	}
	wg.Wait()
	return answers
}

// unproven is a client without a token that accepts any certificate: a member is alive also if its
// authority is not known here. Its answers may only prevent an action, never permit one.
func unproven(url string) *client.Client {
	c := client.New(url, "")
	c.Trust(&tls.Config{InsecureSkipVerify: true})
	return c
}

func leaderKnownTo(ctx context.Context, m v1.Member) string {
	c := unproven(m.URL)
	leading, err := c.Leads(ctx)
	switch {
	case err != nil: // gone or unreachable, which is why somebody takes over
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

// printTakeover says what a takeover may cost.
func printTakeover(t terminal, s v1.Status) {
	fmt.Fprintf(t.out, "%s would become the leader without a majority. Make sure that the other nodes are really down.\n", v1.OneLine(s.Node))
	if !s.Takeover.At.IsZero() {
		fmt.Fprintf(t.out, "It takes over automatically at %s if nothing changes.\n", formatTime(s.Takeover.At))
	}
	for _, line := range page.TakeoverLoss(s) {
		fmt.Fprintf(t.out, "  - %s\n", v1.OneLine(line))
	}
	for _, warning := range s.Takeover.Warnings {
		fmt.Fprintf(t.out, "  - warning: %s\n", v1.OneLine(warning))
	}
}

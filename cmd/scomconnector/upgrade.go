package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/api/client"
	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings/compat"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

var upgradeCommand = command{
	group: operateGroup, name: "upgrade-check", short: "show which node to upgrade next in a rolling upgrade",
	about: `Shows which node of a running cluster to upgrade next, so that alerts keep flowing: first the standby, then the witness,
and last the leader, which fails over when it is stopped. It changes nothing. Run it before each node, against a node
that is running: it waits until the previous node has rejoined, caught up and got its vote.

It also checks that the new version can read the stored state and the settings in use, and prints what to do if not. To
downgrade, run the newer program with --to and the earlier release's number or commit, such as 0.4.0.`,
	notes: `example: scomconnector upgrade-check --url http://scomc1.contoso.com:8085
exit code: 0 if a node may be stopped now, or none is left to upgrade; 1 if it is too early, or the version is not compatible`,
	flags: func(fs *flag.FlagSet) action {
		to := fs.String("to", version, "`VERSION` the new version (default: that of this program; so use the new program)")
		return readCommand(fs, func(t terminal, n *nodeClient, _ string) error {
			if *to == "" {
				return usageError{errors.New("--to needs a version, as scomconnector version prints it")}
			}
			ctx := context.Background()
			s, err := freshStatus(ctx, n.Client)
			if err != nil {
				return err
			}
			verdict, err := compatible(ctx, n.Client, s, *to)
			if err != nil {
				return err
			}
			u := nextUpgrade(s, unreadyMembers(ctx, s.Members), *to)
			u.heed(verdict)
			return printOutcome(t, n.json, u, u.Wait == "", func() { u.print(t, s) })
		})
	},
}

// memberContactTimeout is how long the nodes may take to hear from each other; they ask three times a second.
const memberContactTimeout = 3 * time.Second

// freshStatus asks until the node has heard from all others since the first question: otherwise a
// node that was just restarted would show as it was before. One that is not heard from in time
// keeps its old contact, which nextUpgrade sees. The leader's check of a restarted standby takes a moment, too.
func freshStatus(ctx context.Context, c *client.Client) (v1.Status, error) {
	first, err := c.Status(ctx)
	if err != nil {
		return first, err
	}
	deadline := time.Now().Add(memberContactTimeout)
	for {
		s, err := c.Status(ctx)
		if err != nil {
			return s, err
		}
		s.Time = first.Time
		if time.Now().After(deadline) || !slices.ContainsFunc(s.Members, func(m v1.Member) bool { return unheard(m, s) || m.NotReady != "" }) {
			return s, nil
		}
		if !retry.Sleep(ctx, memberContactTimeout/15) {
			return s, ctx.Err()
		}
	}
}

// unheard reports that the member was not heard from since the
// status was asked for. The node that is asked knows itself.
func unheard(m v1.Member, s v1.Status) bool {
	return m.Node != s.Node && m.Fault == "" && !m.LastContact.After(s.Time)
}

// upgrade is the progress of a rolling upgrade.
type upgrade struct {
	To   string   `json:"to"`
	Done []string `json:"done"`
	Left []string `json:"left"`
	// Next may be stopped now; empty: none is left, or it is not time yet.
	Next string `json:"next"`
	// Leads: Next is the leader, and hands over when it is stopped.
	Leads bool `json:"leads"`
	// Wait is why it is not time yet.
	Wait          string        `json:"wait,omitempty"`
	Compatibility compat.Result `json:"compatibility"`
}

// behindLimit is how many log entries a node may be behind:
// in a storm the newest are always still on their way.
const behindLimit = 2000

// nextUpgrade decides which node to upgrade next.
// unready has the reasons of members that are not ready.
func nextUpgrade(s v1.Status, unready map[string]string, to string) upgrade {
	u := upgrade{To: to, Done: []string{}, Left: []string{}}
	var left []v1.Member
	for _, m := range s.Members {
		if compat.SameRelease(m.Version, to) {
			u.Done = append(u.Done, m.Node)
			continue
		}
		u.Left = append(u.Left, m.Node)
		left = append(left, m)
	}
	u.Wait = notYet(s, unready)
	if u.Wait != "" || len(left) == 0 {
		return u
	}
	next := slices.MinFunc(left, func(a, b v1.Member) int {
		return cmp.Or(cmp.Compare(turn(a, s.Leader), turn(b, s.Leader)), cmp.Compare(a.Node, b.Node))
	})
	// The only node that can lead has to be stopped some time; print says what that means.
	_, replaceable := safety.Successor(&s, next.Node)
	if obstacle := safety.CheckStop(&s, next); obstacle != nil && replaceable {
		u.Wait = fmt.Sprintf("stopping %s would stop delivery: %s; %s", next.Node, obstacle.Reason, obstacle.Remedy)
		return u
	}
	u.Next = next.Node
	u.Leads = next.Node == s.Leader
	return u
}

// turn orders the nodes: the standby tries out the new version before alerts depend on it; the
// leader comes last, since only its stop could delay alerts.
func turn(m v1.Member, leader string) int {
	switch {
	case m.Node == leader:
		return 2
	case m.Role == string(cluster.Witness):
		return 1
	}
	return 0
}

// notYet is why the cluster is not whole, as after the restart of the previous node; empty: it is.
func notYet(s v1.Status, unready map[string]string) string {
	if s.Leader == "" {
		return "the cluster has no leader: " + s.Verdict.Text
	}
	for _, m := range s.Members {
		switch absent := safety.CheckPresent(&s, m); {
		case unheard(m, s):
			return fmt.Sprintf("%s has not responded since this command started: check that it is running", m.Label())
		case absent != nil:
			return absent.Reason + "; " + absent.Remedy
		case m.Behind > behindLimit:
			return fmt.Sprintf("%s is %d log entries behind: it is catching up", m.Node, m.Behind)
		case unready[m.Node] != "":
			return fmt.Sprintf("%s is not ready: %s", m.Node, unready[m.Node])
		}
	}
	return ""
}

// unreadyMembers asks each member itself. For one that cannot
// be reached from here, only the cluster's report counts.
func unreadyMembers(ctx context.Context, members []v1.Member) map[string]string {
	answers := queryMembers(ctx, members, func(ctx context.Context, m v1.Member) string {
		reasons, _ := unproven(m.URL).Unready(ctx) // none after an error
		return strings.Join(reasons, "; ")
	})
	all := map[string]string{}
	for i, m := range members {
		all[m.Node] = answers[i]
	}
	return all
}

func (u *upgrade) print(t terminal, s v1.Status) {
	for _, m := range s.Members {
		mark := ""
		if r, known := compat.Find(m.Version); known {
			mark = " (release " + r.Name + ")"
		}
		if m.Node == s.Leader {
			mark += ", leader"
		}
		fmt.Fprintf(t.out, "  %-12s %s\n", v1.OneLine(m.Node), v1.OneLine(human.Join(", on ", cmp.Or(m.Version, "version unknown")+mark, m.Machine())))
	}
	u.printCompatibility(t)
	switch {
	case u.Wait != "":
		fmt.Fprintln(t.out, "Do not stop a node yet:", human.Sentence(v1.OneLine(u.Wait)))
		return
	case u.Next == "":
		fmt.Fprintf(t.out, "All nodes run %s; nothing is left to do.\n", u.To)
		return
	case u.Leads && len(safety.LeaderCandidates(&s)) == 1:
		fmt.Fprintf(t.out, "Stop next: %s. There is no standby: alerts wait in SCOM until it runs again, and arrive late.\n", v1.OneLine(u.Next))
	case u.Leads:
		fmt.Fprintf(t.out, "Stop next: %s. It is the leader, and fails over when it is stopped: nothing is lost.\n", v1.OneLine(u.Next))
	default:
		fmt.Fprintf(t.out, "Stop next: %s. It is not the leader, so alerts are not affected.\n", v1.OneLine(u.Next))
	}
	fmt.Fprint(t.out, `There install the new package, which restarts the service. Without a package, in the folder of the unpacked new program, with the flags
that the service was first installed with, if any (--account, --name, --node):
  Linux    sudo ./scomconnector service install && sudo ./scomconnector service stop && sudo ./scomconnector service start
  Windows  .\scomconnector.exe service stop, replace scomconnector.exe and scomsdk.exe with the new ones, .\scomconnector.exe service start
An older .msi does not replace a newer one: see "Going back" in the upgrade notes.
Then run this again before the next node.
`)
}

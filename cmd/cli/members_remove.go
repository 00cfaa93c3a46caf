package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/setup/members"
	"scomconnector/deploy/service"
)

func newMembersRemoveCommand() *cobra.Command {
	return changeCommand(&cobra.Command{
		Use:   "remove ID",
		Short: "remove a node",
		Long: `Asks for confirmation, removes a member, retires its machine, and takes it out of this node.json. The
member may be running or gone. Run it on each node that stays, the witness last, and then restart those nodes one at a
time.`,
		Example: `  scomconnector members remove witness`,
	}, removeMember)
}

// memberToRemove finds the member that the user has named. inCluster is false if only the local
// node.json lists it.
func memberToRemove(ctx context.Context, n *nodeClient, name string) (member v1.Member, inCluster bool, err error) {
	running, err := n.Members(ctx)
	if err != nil {
		return member, false, err
	}
	member, err = v1.FindMember(running.Members, name)
	if n.localNode == nil {
		return member, true, err
	}
	entry, listed := cluster.FindMember(n.localNode.Members, cmp.Or(member.Node, name))
	switch {
	case err == nil && listed && member.Host != "" && !strings.EqualFold(member.Host, entry.Host()):
		return member, false, hintedError{
			err:  fmt.Errorf("nothing was changed: %s is being replaced by %s", member.Label(), entry.Host()),
			hint: "finish the steps of members add, which retire the old machine; to remove the node altogether, restart this node first",
		}
	case err != nil && listed: // for example, the node has not restarted since "members add" listed it
		return v1.Member{Node: name}, false, nil
	case err != nil && members.HasSeen(n.localNode, name): // for example, it was removed from Members by hand
		return v1.Member{Node: name}, true, nil
	}
	return member, true, err
}

func removeMember(ctx context.Context, t terminal, n *nodeClient, name string) error {
	member, inCluster, err := memberToRemove(ctx, n, name)
	if err != nil {
		return err
	}

	// Prepare the new node.json first, so that an error leaves everything unchanged.
	var nodeFile []byte
	nextSteps := "With --url no node.json is changed: run this without it on each node that still lists the member."
	if n.localNode != nil {
		if nodeFile, err = members.NodeFileWithout(n.localNode, member.Node); err != nil {
			return err
		}
		if !members.HasSeen(n.localNode, member.Node) {
			fmt.Fprintln(t.err,
				"warning: this node does not know that member's machine, and cannot retire it: if it is installed, uninstall it first")
		}
		connector := service.ConnectorIn(n.localNode.Dir)
		nextSteps = members.StepsAfterRemoval(n.localNode, member.Node, connector,
			commandStyleFor(n.localNode.Path, hasService(n.localNode, connector)))
	}

	if s, err := n.Status(ctx); err == nil && s.Leader != "" && s.Verdict.Level == v1.Stopped {
		fmt.Fprintf(t.err, "warning: the leader is not delivering (%s), and a removed node cannot take its place\n",
			v1.OneLine(s.Verdict.Headline))
	}
	if err := n.confirm(t,
		"Remove "+member.Label()+" from the cluster? Its machine can only return as a new installation."); err != nil {
		return err
	}

	if inCluster {
		if err := n.RemoveMember(ctx, member.Node); err != nil {
			return err
		}
	}
	if nodeFile != nil {
		if err := pki.Replace(n.localNode.Path, nodeFile); err != nil {
			return hintedError{
				err:  fmt.Errorf("%s is removed, but node.json still lists it: %w", member.Node, err),
				hint: "run this again as root or administrator",
			}
		}
	}

	if n.json {
		return printJSON(t, map[string]string{"removed": member.Node})
	}
	_, err = fmt.Fprintf(t.out, "Removed %s.\n%s\n", v1.OneLine(member.Node), nextSteps)
	return err
}

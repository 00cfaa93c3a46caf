package cli

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"scomconnector/api/client"
	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

func newUpgradeCommand() *cobra.Command {
	return readCommand(&cobra.Command{
		Use:   "upgrade-check",
		Short: "show which node to upgrade next in a rolling upgrade",
		Long: `Shows which node of a running cluster to upgrade next, so that alerts keep flowing: first the standby,
then the witness, and last the leader, which fails over when it is stopped. It changes nothing. Run it on each
node before you stop that node: it waits until the previous node has rejoined, caught up and got its vote.
If older nodes have stopped because they cannot follow an upgraded leader, it names them without waiting.

Run it with the new program. It also checks that this program accepts the settings in use, and can work beside
the nodes' release. A node works only beside its own release and the one before.

Exit code: 0 if a node may be stopped now, or none is left to upgrade; 1 if it is too early, the site needs a change
first, or the version is not compatible.`,
		Example: `  scomconnector upgrade-check`,
	}, checkUpgrade)
}

func checkUpgrade(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	status, err := fetchFreshStatus(ctx, n.Client)
	if err != nil {
		return err
	}
	effects, err := findUpgradeEffects(ctx, n)
	if err != nil {
		return err
	}

	progress := nextUpgrade(status, queryUnreadyMembers(ctx, status.Members), version)
	progress.Effects = effects
	if obstacle := cmp.Or(releaseObstacle(status.Members), firstBlockingEffect(effects)); obstacle != "" {
		progress.Wait = obstacle
		progress.Next = ""
		progress.Leads = false
	}
	return printOutcome(t, n.json, progress, progress.Wait == "", func() { progress.print(t, status) })
}

// previousReleaseCommitTime is the time of the commit of peer.PreviousRelease, in UTC.
const previousReleaseCommitTime = "20270109084739"

// refusedVersions matches the releases before peer.PreviousRelease. The first ones name only a commit.
var refusedVersions = regexp.MustCompile(`^(v?0\.[1-7]\.\d+|[0-9a-f]{7,})$`)

// releaseObstacle returns why the members cannot be upgraded one by one, or "" if they can. It also
// stops a single node, because nothing here checks the upgrade steps of its release.
func releaseObstacle(members []v1.Member) string {
	i := slices.IndexFunc(members, func(m v1.Member) bool { return predatesPreviousRelease(m.Version) })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("%s runs %s, which is too old for this procedure: first upgrade every node to %s, "+
		`or follow "Upgrade from an older release" in docs/operations.md`,
		members[i].Node, members[i].Version, peer.PreviousRelease)
}

// predatesPreviousRelease reports whether a version is known to be older than peer.PreviousRelease.
// A program that was built without a tag has its commit's time in its version; see builtVersion.
func predatesPreviousRelease(version string) bool {
	if commitTime, isUntagged := strings.CutPrefix(version, "0.0.0~git"); isUntagged {
		return commitTime < previousReleaseCommitTime
	}
	return refusedVersions.MatchString(version)
}

func runsVersion(m v1.Member, version string) bool {
	return strings.TrimPrefix(m.Version, "v") == strings.TrimPrefix(version, "v")
}

// memberContactTimeout is how long to wait for the nodes to contact each other, which they do three
// times a second.
const memberContactTimeout = 3 * time.Second

// fetchFreshStatus polls the status until the node has had contact with all other members since the
// first poll, except those with a fault. Otherwise a member that was just restarted would appear in
// its earlier state. It also waits while a member is marked NotReady, because the leader's check of
// a restarted standby takes a moment, or is left behind, because it may just have been upgraded.
// After memberContactTimeout it returns the status as it is.
//
// The result's Time is that of the first poll, so that lacksFreshContact can detect a silent
// member.
func fetchFreshStatus(ctx context.Context, c *client.Client) (v1.Status, error) {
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
		pending := slices.ContainsFunc(s.Members, func(m v1.Member) bool {
			return lacksFreshContact(m, s) || m.NotReady != "" || isLeftBehind(m, s, version)
		})
		if time.Now().After(deadline) || !pending {
			return s, nil
		}
		if !retry.Sleep(ctx, memberContactTimeout/15) {
			return s, ctx.Err()
		}
	}
}

// lacksFreshContact reports whether m is another member that has no reported fault, but has had no
// contact since s.Time.
func lacksFreshContact(m v1.Member, s v1.Status) bool {
	return m.Node != s.Node && m.Fault == "" && !m.LastContact.After(s.Time)
}

// upgradeProgress is the state of a rolling upgrade, and the output of upgrade-check --json.
type upgradeProgress struct {
	To   string   `json:"to"`   // the target version
	Done []string `json:"done"` // nodes that run the target version
	Left []string `json:"left"` // nodes that do not
	// Next is the node that may be stopped now. It is empty if no node is left, or if Wait is set.
	Next string `json:"next"`
	// Leads is true if Next is the leader, which fails over when it is stopped.
	Leads bool `json:"leads"`
	// Wait is the reason why no node may be stopped yet.
	Wait string `json:"wait,omitempty"`
	// Effects lists what this program rejects or warns of in the settings.
	Effects []upgradeEffect `json:"effects"`
}

// maxEntriesBehind is how many log entries a node may lag and still count as caught up. During an
// alert storm, the newest entries are always in flight.
const maxEntriesBehind = 2000

// nextUpgrade decides which node to upgrade next. unready holds, by node, the reason why a member
// is not ready.
func nextUpgrade(s v1.Status, unready map[string]string, to string) upgradeProgress {
	progress := upgradeProgress{To: to, Done: []string{}, Left: []string{}}
	var left []v1.Member
	for _, m := range s.Members {
		if runsVersion(m, to) {
			progress.Done = append(progress.Done, m.Node)
			continue
		}
		progress.Left = append(progress.Left, m.Node)
		left = append(left, m)
	}

	if i := slices.IndexFunc(left, func(m v1.Member) bool { return isLeftBehind(m, s, to) }); i >= 0 {
		progress.Next = left[i].Node
		return progress
	}

	progress.Wait = reasonToWait(s, unready)
	if progress.Wait != "" || len(left) == 0 {
		return progress
	}

	next := slices.MinFunc(left, func(a, b v1.Member) int {
		return cmp.Or(cmp.Compare(upgradeRank(a, s.Leader), upgradeRank(b, s.Leader)), cmp.Compare(a.Node, b.Node))
	})
	// A node that no other node can replace as leader has to be stopped at some point, so it is not
	// held back. upgradeProgress.print explains the consequence.
	_, replaceable := safety.Successor(&s, next.Node)
	if blocker := safety.CheckStop(&s, next); blocker != nil && replaceable {
		progress.Wait = fmt.Sprintf("stopping %s would stop delivery: %s; %s", next.Node, blocker.Reason, blocker.Remedy)
		return progress
	}
	progress.Next = next.Node
	progress.Leads = next.Node == s.Leader
	return progress
}

// isLeftBehind reports whether m is not upgraded, and has dropped out under a leader that is. It cannot
// follow that leader, so waiting for it is useless.
func isLeftBehind(m v1.Member, s v1.Status, to string) bool {
	needsUpgrade := m.Version != "" && !runsVersion(m, to) && m.Retired == ""
	return needsUpgrade && runsVersion(s.Member(s.Leader), to) && safety.CheckPresent(&s, m) != nil
}

// upgradeRank orders the nodes for an upgrade. The standby comes first, to try the new version
// before alerts depend on it. The leader comes last, because only its stop can delay alerts.
func upgradeRank(m v1.Member, leader string) int {
	switch {
	case m.Node == leader:
		return 2
	case m.Role == string(cluster.Witness):
		return 1
	}
	return 0
}

// reasonToWait returns why the cluster cannot spare a node yet, for example because the previous
// node is still restarting. It returns "" if all members are present and ready.
func reasonToWait(s v1.Status, unready map[string]string) string {
	if s.Leader == "" {
		return "the cluster has no leader: " + s.Verdict.Text
	}
	for _, m := range s.Members {
		switch absent := safety.CheckPresent(&s, m); {
		case lacksFreshContact(m, s):
			return fmt.Sprintf("%s has not responded since this command started: check that it is running", m.Label())
		case unready[m.Node] != "": // the member knows better than the leader why it has no vote
			return fmt.Sprintf("%s is not ready: %s", m.Node, unready[m.Node])
		case absent != nil:
			return absent.Reason + "; " + absent.Remedy
		case m.Behind > maxEntriesBehind:
			return fmt.Sprintf("%s is %d log entries behind: it is catching up", m.Node, m.Behind)
		}
	}
	return ""
}

// queryUnreadyMembers queries each member directly, and returns its reasons for not being ready, by
// node. A member that cannot be reached from here has none, so only the cluster's status counts for
// it.
func queryUnreadyMembers(ctx context.Context, members []v1.Member) map[string]string {
	results := queryMembers(ctx, members, func(ctx context.Context, m v1.Member) string {
		reasons, _ := newUnverifiedClient(ctx, m.URL).Unready(ctx) // empty after an error
		return strings.Join(reasons, "; ")
	})
	all := map[string]string{}
	for i, m := range members {
		all[m.Node] = results[i]
	}
	return all
}

func (u *upgradeProgress) print(t terminal, s v1.Status) {
	for _, m := range s.Members {
		suffix := ""
		if m.Node == s.Leader {
			suffix = ", leader"
		}
		fmt.Fprintf(t.out, "  %-12s %s\n", v1.OneLine(m.Node),
			v1.OneLine(human.Join(", on ", cmp.Or(m.Version, "version unknown")+suffix, m.Machine())))
	}
	for _, effect := range u.Effects {
		if effect.Text != u.Wait {
			fmt.Fprintln(t.err, "warning:", v1.OneLine(effect.Text))
		}
	}

	switch {
	case u.Wait != "":
		fmt.Fprintln(t.out, "Do not stop a node yet:", human.Sentence(v1.OneLine(u.Wait)))
		return
	case u.Next == "":
		fmt.Fprintf(t.out, "All nodes run %s; nothing is left to do.\n", u.To)
		return
	case u.Leads && len(safety.LeaderCandidates(&s)) == 1:
		fmt.Fprintf(t.out,
			"Stop next: %s. There is no standby: alerts wait in SCOM until it runs again, and arrive late.\n",
			v1.OneLine(u.Next))
	case u.Leads:
		fmt.Fprintf(t.out, "Stop next: %s. It is the leader, and fails over when it is stopped: nothing is lost.\n",
			v1.OneLine(u.Next))
	default:
		fmt.Fprintf(t.out, "Stop next: %s. It is not the leader, so alerts are not affected.\n", v1.OneLine(u.Next))
	}
	fmt.Fprint(t.out,
		`There install the new package, which restarts the service. Without a package, in the folder of the unpacked new program, with the flags
that the service was first installed with, if any (--account, --name, --node):
  Linux    sudo ./scomconnector service install && sudo ./scomconnector service stop && sudo ./scomconnector service start
  Windows  .\scomconnector.exe service stop, replace scomconnector.exe and scomsdk.exe with the new ones, .\scomconnector.exe service start
Then run this again before the next node.
`)
}

package members

import (
	"fmt"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/lists"
)

// Result lists the files that Add has written, and the operator's remaining steps.
type Result struct {
	Node     string                 `json:"node"`
	Host     string                 `json:"host"`
	Witness  string                 `json:"witness,omitempty"` // the host of a witness that was added too
	Files    []install.ExportedFile `json:"files"`
	Warnings []string               `json:"warnings,omitempty"`
	Steps    []Step                 `json:"steps"`
}

// Step is one instruction for the operator. Some steps have a command, and the host to run it on.
type Step struct {
	Text    string `json:"text"`
	Host    string `json:"host,omitempty"`
	Command string `json:"command,omitempty"`
}

// String formats the result for a person.
func (r Result) String() string {
	w := new(strings.Builder)
	fmt.Fprintf(w, "node.json now lists %s on %s", r.Node, r.Host)
	if r.Witness != "" {
		fmt.Fprintf(w, ", and a witness on %s", r.Witness)
	}
	fmt.Fprint(w, ".\n\nFiles and their passphrases, which are not shown again:\n")
	for _, f := range r.Files {
		fmt.Fprintf(w, "  %s  %s\n", f.Passphrase, f.Path)
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
	printSteps(w, r.Steps)
	return w.String()
}

func printSteps(w *strings.Builder, steps []Step) {
	fmt.Fprintln(w, "\nNext, in this order:")
	for i, step := range steps {
		fmt.Fprintf(w, "%2d. %s\n", i+1, step.Text)
		if step.Command != "" {
			fmt.Fprintf(w, "      %s\n", step.Command)
		}
	}
}

// URLs returns the Url of each member, by NodeID.
func URLs(members []cluster.Member) map[string]string {
	all := map[string]string{}
	for _, m := range members {
		all[m.NodeID] = m.Url
	}
	return all
}

// activeURLs returns the members' URLs that this node uses until its restart, or those in its file
// if it does not respond. The two can differ after an earlier Add.
func (o Options) activeURLs(n *settings.Node) map[string]string {
	if o.RunningURLs != nil {
		return o.RunningURLs
	}
	return URLs(n.Members)
}

// runsWithNewMembers reports whether this node already runs with the new Members, as when another
// node has only lost its disk.
func (a *addition) runsWithNewMembers() bool { return maps.Equal(a.RunningURLs, URLs(a.members)) }

// restartsFirst reports whether this node restarts before the others join. A single node does,
// because they cannot connect to it until then, and it continues alone meanwhile.
func (a *addition) restartsFirst() bool { return len(a.activeURLs(a.node)) == 1 }

// restartsLast reports whether this node restarts after the others have used their join files. A
// node of a cluster does, unless it already runs with the new Members.
func (a *addition) restartsLast() bool { return !a.restartsFirst() && !a.runsWithNewMembers() }

// joinFileRecipients returns the members that get a join file. The new ones come first: once the
// nodes of a pair list three members, neither can continue without the other until the third has a
// vote.
func (a *addition) joinFileRecipients() []cluster.Member {
	all := slices.Clone(a.added)
	for _, m := range a.members {
		if !slices.Contains(a.added, m) && m != a.self() && !a.runsWithNewMembers() {
			all = append(all, m)
		}
	}
	return all
}

// BeforeRestartAdvice is the check that precedes the restart of a cluster's node.
const BeforeRestartAdvice = "scomconnector members must show yes under SAFE TO STOP for that node; otherwise delivery pauses during its restart"

const lostDiskManualRef = `"After losing a disk, backup or join file" (docs/lost-disk.md)`

// listAdded joins the text of each added member with "and", and skips repeats.
func (a *addition) listAdded(text func(cluster.Member) string) string {
	all := lists.Map(a.added, text)
	return strings.Join(slices.Compact(all), " and ")
}

// result returns the files, warnings and steps for the operator.
func (a *addition) result() Result {
	first := a.added[0]
	res := Result{Node: first.NodeID, Host: a.Host, Witness: a.Witness, Warnings: a.missing}
	addStep := func(format string, args ...any) {
		res.Steps = append(res.Steps, Step{Text: fmt.Sprintf(format, args...)})
	}
	ifMoogsoft := func(text string) string {
		if a.hasLAM {
			return text
		}
		return ""
	}
	hosts := a.listAdded(func(m cluster.Member) string { return hostOf(m.ClusterAddress) })
	url, listed := a.activeURLs(a.node)[first.NodeID]
	isNew := !listed || url != first.Url

	if a.restartsFirst() && len(a.node.Members) > 1 && !slices.Equal(a.members, a.node.Members) {
		res.Warnings = append(res.Warnings,
			"the join files of the previous members add are outdated: delete them, and use only these")
	}
	if a.Witness != "" {
		res.Warnings = append(res.Warnings,
			"while only one of the new nodes has joined, delivery needs both that node and this one")
	}

	// Steps before the nodes join.
	if isNew && wasRetired(a.node, first) {
		addStep("An earlier node on %s is retired. If it is still installed, uninstall it, and delete its folder and its DataDir.", a.Host)
	}
	if listed && isNew {
		addStep("If the old %s still runs, stop and uninstall it. Its machine is retired once the new one has joined. "+
			"Delivery may pause during each of the restarts below.", first.NodeID)
	}
	if a.node.ServesClusterCert() {
		addStep("If --ca is a new CA, make %sPrometheus trust it now (docs/https.md): HTTPS on %s uses it.",
			ifMoogsoft("Moogsoft and "), hosts)
	}
	addStep("Install this version of scomconnector on %s. Open %s there, and %s between the nodes.", hosts,
		a.listAdded(func(m cluster.Member) string { return fmt.Sprintf("%d/tcp", portOf(listenAddress(a.node, m))) }),
		a.listAdded(func(m cluster.Member) string { return fmt.Sprintf("%d/tcp", portOf(m.ClusterAddress)) }))

	// The joins and this node's restart.
	if a.restartsFirst() {
		res.Steps = append(res.Steps, a.restartStep())
	} else if !listed {
		addStep("Before each restart below, %s.", BeforeRestartAdvice)
	}
	for _, f := range a.files {
		res.Files = append(res.Files, f.ExportedFile)
		if f.content.Kind == joinfile.KindNode {
			res.Steps = append(res.Steps, a.joinStep(f.ExportedFile))
		}
	}
	if a.restartsLast() {
		res.Steps = append(res.Steps, a.restartStep())
	}

	// Steps after the nodes have joined.
	if listed {
		addStep("If the old %s was in maintenance, the new one is too: run scomconnector maintenance leave %[1]s%s.",
			first.NodeID, a.Commands.NodeFlag)
	}
	addStep("Check that scomconnector members%s shows yes under SAFE TO STOP for %d nodes. Then delete the join files.",
		a.Commands.NodeFlag, len(a.members))
	if ca := a.files[0]; ca.content.Kind == joinfile.KindCA {
		addStep("Move %s to a safe place that is not a node, and keep its passphrase: it is the --ca of members add and cert renew.",
			ca.Path)
	}
	if a.node.Tls.CertFile != "" && !a.node.ServesClusterCert() {
		addStep("On %s, HTTPS uses the cluster certificate, which browsers%s do not trust: name yours in Tls of node.json there.",
			hosts, ifMoogsoft(" and Moogsoft"))
	}
	if a.addressChanged() {
		addStep("Other machines now reach this node at %s: correct its address %sin Prometheus.",
			a.self().Url, ifMoogsoft("in the moobot and "))
	}
	if isNew {
		addStep("Add %s to Prometheus%s.", a.listAdded(func(m cluster.Member) string { return m.Url }),
			ifMoogsoft(", and to CONNECTORS in the moobot (AlertMgr.js), which sends its token only to those addresses"))
	}
	if listed {
		addStep("The keys and tokens of the old %s stay valid. Unless its disk was erased, follow %s.",
			first.NodeID, lostDiskManualRef)
	}
	if a.restartsFirst() {
		addStep("Delete this node's earlier backups, which would start a second cluster. Run scomconnector backup on each node.")
	} else if isNew {
		addStep("Run scomconnector backup on each node: the earlier backups have the old Members.")
	}
	return res
}

func (a *addition) joinStep(f install.ExportedFile) Step {
	text := ", and install the node there:"
	dir := f.Node
	switch {
	case slices.ContainsFunc(a.added, func(m cluster.Member) bool { return m.NodeID == f.Node }):
	case a.Commands.NoService:
		text = ". With its node's folder for DIR, this gives the node the new Members, or installs it. Then restart the node:"
		dir = "DIR"
	default:
		text = ". This gives its node the new Members and restarts it, or installs it if it is missing:"
	}
	return Step{
		Text:    "Copy " + f.Path + " to " + f.Host + text,
		Host:    f.Host,
		Command: a.Commands.JoinCommand(f.Path, dir),
	}
}

func (a *addition) restartStep() Step {
	return a.Commands.restartStep(a.Name, hostOf(a.self().ClusterAddress))
}

func (c CommandStyle) restartStep(connector, host string) Step {
	if c.NoService {
		return Step{
			Text:    "On this machine, stop the node, and start it as usual or with:",
			Host:    host,
			Command: c.Program + " run" + c.NodeFlag,
		}
	}
	return Step{
		Text:    "On this machine, restart the node:",
		Host:    host,
		Command: c.Program + " service restart" + service.NameFlag(service.NameOf(connector)),
	}
}

// CommandStyle says how to write the commands in the steps. It assumes that the other machines are
// set up like this one.
type CommandStyle struct {
	Program   string // the program as the user types it, with sudo if needed
	NodeFlag  string // the flag that names this node.json, after a space; empty if not needed
	NoService bool   // the node does not run as a service, as after --dir
}

// JoinCommand returns the command that installs a copy of the join file. dir is the node's folder,
// and is used only without a service.
func (c CommandStyle) JoinCommand(file, dir string) string {
	command := c.Program + " join " + service.Quote(runtime.GOOS, filepath.Base(file))
	if c.NoService {
		command += " --dir " + service.Quote(runtime.GOOS, dir)
	}
	return command
}

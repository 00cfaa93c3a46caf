package members

import (
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"runtime"

	"scomconnector/cluster"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/system/service"
)

// Result is what Add has written, and what is left to do.
type Result struct {
	Node     string            `json:"node"`
	Host     string            `json:"host"`
	Files    []install.Handout `json:"files"`
	Warnings []string          `json:"warnings,omitempty"`
	Steps    []Step            `json:"steps"`
}

// Step is one thing to do. Some have a command, and the host on which to run it.
type Step struct {
	Text    string `json:"text"`
	Host    string `json:"host,omitempty"`
	Command string `json:"command,omitempty"`
}

// Print is the result for a person.
func (r Result) Print(w io.Writer) {
	fmt.Fprintf(w, "node.json now lists %s on %s.\n\nFiles and their passphrases, which are not shown again:\n", r.Node, r.Host)
	for _, f := range r.Files {
		fmt.Fprintf(w, "  %s  %s\n", f.Passphrase, f.Path)
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
	fmt.Fprintln(w, "\nNext, in this order:")
	for i, step := range r.Steps {
		fmt.Fprintf(w, "%2d. %s\n", i+1, step.Text)
		if step.Command != "" {
			fmt.Fprintf(w, "      %s\n", step.Command)
		}
	}
}

// URLs is the Url of each member, by NodeID.
func URLs(members []cluster.Member) map[string]string {
	all := map[string]string{}
	for _, m := range members {
		all[m.NodeID] = m.Url
	}
	return all
}

// known are the members as this node knows them until its restart. They differ from those of its file if Add has run before.
func (a *addition) known() map[string]string {
	if a.Running != nil {
		return a.Running
	}
	return URLs(a.node.Members)
}

// settled reports whether this node runs with the new Members already, as when another one has only lost its disk.
func (a *addition) settled() bool { return maps.Equal(a.Running, URLs(a.members)) }

// restartsFirst is for a single node: it goes on alone until the others come, and they can only connect to it after its restart.
func (a *addition) restartsFirst() bool { return len(a.known()) == 1 }

// restartsLast is for a node of a cluster, so that settled also holds for the other members.
func (a *addition) restartsLast() bool { return !a.restartsFirst() && !a.settled() }

// joining are the members that get a file, the new one first: once the nodes of a pair list three members, neither goes on without
// the other until the third has a vote.
func (a *addition) joining() []cluster.Member {
	all := []cluster.Member{a.added}
	for _, m := range a.members {
		if m != a.added && m != a.self() && !a.settled() {
			all = append(all, m)
		}
	}
	return all
}

func (a *addition) result() Result {
	r := Result{Node: a.added.NodeID, Host: a.Host, Warnings: a.lacks}
	add := func(format string, args ...any) { r.Steps = append(r.Steps, Step{Text: fmt.Sprintf(format, args...)}) }
	url, listed := a.known()[a.added.NodeID]
	isNew := !listed || url != a.added.Url
	if listed && isNew {
		add("If the old %s still runs, stop and uninstall its service. Delivery may pause during each of the restarts below.", a.added.NodeID)
	}
	add("Install this version of scomconnector on %s. Open %d/tcp to it, and %d/tcp between the nodes.",
		a.Host, portOf(listenAddress(a.node, a.added)), portOf(a.added.ClusterAddress))
	if a.restartsFirst() {
		r.Steps = append(r.Steps, a.restartStep())
	}
	for _, f := range a.files {
		if r.Files = append(r.Files, f.Handout); f.content.Kind == joinfile.Node {
			r.Steps = append(r.Steps, a.joinStep(f.Handout))
		}
	}
	if a.restartsLast() {
		r.Steps = append(r.Steps, a.restartStep())
	}
	add("Check that scomconnector members shows %d nodes with a vote. Then delete the join files.", len(a.members))
	if ca := a.files[0]; ca.content.Kind == joinfile.CA {
		add("Move %s to a safe place that is not a node, and keep its passphrase: it is the --ca of members add and cert renew.", ca.Path)
	}
	if a.node.Tls.CertFile != "" {
		add("%s serves HTTPS with its cluster certificate, which browsers and Moogsoft do not trust: name yours in Tls of its node.json.", a.Host)
	}
	if a.renamed() {
		add("Other machines now reach this node at %s: correct its address in the moobot and in Prometheus.", a.self().Url)
	}
	if isNew {
		add("Add %s to Prometheus, and to CONNECTORS in the moobot (AlertMgr.js), which sends its token only to those addresses.", a.added.Url)
	}
	if a.restartsFirst() {
		add("Delete this node's earlier backups, which would start a second cluster. Run scomconnector backup on each node.")
	} else if isNew {
		add("Run scomconnector backup on each node: the earlier backups have the old Members.")
	}
	return r
}

func (a *addition) joinStep(f install.Handout) Step {
	text := fmt.Sprintf("Copy %s to %s, and install the node there:", f.Path, f.Host)
	if f.Node != a.added.NodeID {
		text = fmt.Sprintf("Copy %s to %s. This gives its node the new Members and restarts it, or installs it if it is missing:", f.Path, f.Host)
	}
	command := "scomconnector join " + filepath.Base(f.Path)
	if runtime.GOOS != "windows" {
		command = "sudo " + command
	}
	return Step{text, f.Host, command}
}

func (a *addition) restartStep() Step {
	name := service.NameOf(a.Name)
	command := "sudo systemctl restart " + name
	if runtime.GOOS == "windows" {
		command = fmt.Sprintf("scomconnector service stop%s && scomconnector service start%[1]s", service.NameFlag(name))
	}
	return Step{"On this machine, restart the node:", hostOf(a.self().ClusterAddress), command}
}

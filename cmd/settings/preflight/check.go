// Package preflight checks whether a node could start with its settings on this machine, and finds the
// settings that the node uses. Read check.go first.
//
// It is separate from the package preflight because it reads the stores of Raft and etcd. The checks of
// secrets and certificates are there, because a running node needs them for each change.
package preflight

import (
	"errors"
	"slices"

	"scomconnector/api/client"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

// Check reads the settings and checks the secrets, certificates, tokens, ports and folders that
// they name on this machine. It starts nothing, logs on only to this node and to etcd, and leaves
// nothing behind. If clusterPath is empty, it checks an edit that a reload would apply, else the
// settings in use, else the node's own file.
func Check(nodePath, clusterPath string, dial settings.DialFunc) settings.Report {
	var report settings.Report
	check(&report, nodePath, clusterPath, nil, dial, service.AccessCheckerOf(nodePath))
	return report
}

// CheckFiles is Check for a caller that tests all servers itself, including etcd. A value that can
// never work is then only a warning, because other servers may work. c is the client for querying
// the node; if it is nil, the node's local address is used.
func CheckFiles(nodePath, clusterPath string, c *client.Client, dial settings.DialFunc) settings.Report {
	report := settings.Report{Lenient: true}
	check(&report, nodePath, clusterPath, c, dial, service.AccessCheckerOf(nodePath))
	return report
}

// checker adds the checks of this machine to those of the settings.
type checker struct{ *settings.Checker }

func check(r *settings.Report, nodePath, clusterPath string,
	nodeClient *client.Client, dial settings.DialFunc, account service.AccessChecker,
) {
	node, faults := settings.LoadNode(nodePath)
	node.Dial = dial
	r.Add(faults, node.Warnings)

	active := settings.Active{}
	inUseErr := errors.New("the settings in use are not known without a valid node.json")
	if len(faults) == 0 {
		r.Node = node
		active, inUseErr = ReadInUseVia(node, nodeClient)
		c := checker{r.CheckNode(node)}
		c.checkMachine(node)
		c.checkServiceAccess(account, active.Running, node.Files())
		if active.Running && active.NeedsRestart(node) {
			c.Warn("", "it %s", settings.RestartAdvice)
		}
		if !r.Lenient && node.Coordination == "etcd" {
			c.checkEtcdAccess(node)
		}
	}

	settings.SortByLine(r.Faults)
	settings.SortByLine(r.Warnings)
	nodeFaults := len(r.Faults)
	nodeWarnings := len(r.Warnings)

	if node.Role == cluster.Witness {
		r.Subject = "only " + node.Path
		r.Notes = append(r.Notes, "a witness needs no "+settings.ClusterFileName+": it does not poll or send")
		return
	}

	tested := chooseSubject(r, node, clusterPath, &active, inUseErr)
	r.Add(tested.faults, nil)
	if tested.name == "" || len(tested.faults) > 0 {
		return
	}

	cfg, faults := settings.ParseCluster(tested.name, tested.text, settings.Options{Dir: node.Dir})
	if inUseErr != nil { // the node would start with its own file
		active.Text, _ = settings.ReadFile(active.FilePath(node))
		active.History = active.SingleVersionHistory
	} else if len(faults) == 0 {
		faults = cfg.CheckKeepsDestination(tested.name, active.Text)
	}
	// A leak is a fault, not a warning, so that the doctor command never logs on to a server with
	// one of the node's own secrets.
	faults = append(faults, node.CheckLeaksNodeSecrets(cfg, tested.name, active.History)...)
	r.Add(faults, cfg.Warnings)
	if inUseErr == nil {
		downgradeToWarnings(r, cfg.UnchangedInvalidValues(active.History))
	}

	if len(faults) == 0 {
		cfg.Dial = dial
		r.Cluster = cfg
		if !errors.Is(inUseErr, ErrNoneInUse) {
			r.NewReceivers = active.NewReceiversIn(tested.text, node.Dir)
		}
		if len(r.NewReceivers) > 0 && tested.name != active.FilePath(node) { // chooseSubject has warned of that file
			r.Warnings = append(r.Warnings, settings.Fault{File: tested.name, Message: r.NewReceivers.Advice(tested.name)})
		}
		c := checker{r.CheckCluster(node, cfg, tested.name)}
		files := cfg.Files()
		if tested.name == active.FilePath(node) {
			files = append(files, settings.Dependency{Path: tested.name})
		}
		c.checkServiceAccess(account, active.Running, files)
	}

	settings.SortByLine(r.Faults[nodeFaults:])
	settings.SortByLine(r.Warnings[nodeWarnings:])
}

// downgradeToWarnings turns the given faults into warnings.
func downgradeToWarnings(r *settings.Report, faults settings.Faults) {
	r.Faults = slices.DeleteFunc(r.Faults, func(f settings.Fault) bool {
		if !slices.Contains(faults, f) {
			return false
		}
		r.Warnings = append(r.Warnings, f)
		return true
	})
}

package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/members"
	"scomconnector/cmd/system/service"
	"scomconnector/poller/kit/retry"
)

var membersAddCommand = command{
	name: "add", arg: "HOST", about: "adds a node on HOST, or replaces the member that has --role; also for a node that has lost its disk. Run it on the " +
		"Primary or the Secondary. It changes Members in this node.json, writes a join file for each other node, and prints the steps. It restarts " +
		"nothing. It needs --ca, except that a single node without a CA makes one",
	flags: func(fs *flag.FlagSet) action {
		var o members.Options
		nodeFile := nodeFileFlag(fs)
		ca := caFlag(fs)
		asJSON := jsonFlag(fs)
		role := fs.String("role", "", "`ROLE` primary, secondary or witness; a member that has the role is replaced")
		fs.StringVar(&o.Witness, "witness", "", "`HOST` also add a witness there, which grows a single node to three; --role then defaults to secondary")
		fs.StringVar(&o.LocalHost, "own-host", "", "`HOST` the name of this machine, for a single node whose address is localhost")
		fs.StringVar(&o.Out, "out", "", "`DIR` the folder for the join files (default: a new one, such as add-secondary)")
		return func(t terminal, host string) (err error) {
			o.Role, err = parseRole(*role, o.Witness != "")
			if err != nil {
				return err
			}
			o.Host = host
			if *ca.path != "" {
				o.OpenCA = func() (*pki.Authority, error) { return ca.open(t) }
			}
			return certHint(addMember(t, *nodeFile, o, *asJSON))
		}
	},
}

func parseRole(text string, withWitness bool) (cluster.Role, error) {
	if withWitness {
		text = cmp.Or(text, "secondary")
		if strings.EqualFold(text, "witness") {
			return "", usageError{errors.New("with --witness, the first host is the Secondary's: leave out --role")}
		}
	}
	for _, role := range []cluster.Role{cluster.Primary, cluster.Secondary, cluster.Witness} {
		if strings.EqualFold(text, string(role)) {
			return role, nil
		}
	}
	return "", usageError{errors.New("members add needs --role with secondary, witness or primary; --witness HOST adds a Secondary and a witness")}
}

func addMember(t terminal, nodeFile string, o members.Options, asJSON bool) error {
	own, faults := settings.LoadNode(nodeFile)
	if err := faults.Err(); err != nil {
		return hintedError{
			err:  fmt.Errorf("the settings are not usable:\n%w", err),
			hint: "run members add as root or administrator, on the Primary or the Secondary",
		}
	}
	if notice, retired := own.Retired(); retired {
		return hintedError{err: errors.New(notice.Text), hint: notice.Remedy}
	}
	o.Name, o.RunningURLs = service.ConnectorIn(own.Dir), runningMembers(own)
	o.ReadSettings = func() ([]byte, error) { return install.ReadSettings(own) }
	o.Commands = commandsFor(own.Path, hasService(own, o.Name))
	err := members.Add(own, o, func(r members.Result) error {
		var paths []string
		for _, f := range r.Files {
			paths = append(paths, f.Path)
		}
		spoolAuditEntry(t, own, fmt.Sprintf("members add: %s on %s; keys and tokens written to %s", r.Node, r.Host, strings.Join(paths, ", ")))
		if asJSON {
			return printJSON(t, r)
		}
		_, err := fmt.Fprint(t.out, r)
		return err
	})
	if errors.Is(err, members.ErrNoCA) {
		return hintedError{
			err: err,
			hint: "add --ca with the " + joinfile.CAFileName + " that init --install or the first members add wrote, or with init's folder nodes/ca; " +
				"if it is lost, see docs/lost-disk.md",
		}
	}
	return err
}

// hasService reports whether the connector's service runs this node.json. A container has the usual folder, but no service manager.
func hasService(own *settings.Node, connector string) bool {
	file := cmp.Or(service.NodeFileOf(service.NameOf(connector)), filepath.Join(service.HomeOf(connector), joinfile.NodeFile))
	return strings.EqualFold(file, own.Path) && !errors.Is(service.CheckCanInstall(), service.ErrNoManager)
}

// runningMembers is the address of each member as this machine's node knows it; nil if that does not answer.
func runningMembers(own *settings.Node) map[string]string {
	status, err := localStatus(own)
	if err != nil {
		return nil
	}
	urls := map[string]string{}
	for _, m := range status.Members {
		urls[m.Node] = m.URL
	}
	return urls
}

func localStatus(own *settings.Node) (v1.Status, error) {
	c, err := (&nodeClient{nodeFile: own.Path}).connectLocal("")
	if err != nil {
		return v1.Status{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	status, err := c.Status(ctx)
	if err == nil && status.Node != own.NodeID {
		err = fmt.Errorf("another node responds at %s", own.LocalURL())
	}
	return status, err
}

// updateMembers is join on a machine that has its node already. It restarts a service that runs with other Members.
func updateMembers(t terminal, s *setup, installed *settings.Node, f *joinfile.File) error {
	if notice, retired := installed.Retired(); retired {
		return hintedError{err: errors.New(notice.Text), hint: notice.Remedy}
	}
	if err := s.CheckNotOutdated(f); err != nil && !s.force {
		return hintedError{
			err:  err,
			hint: "nothing was changed. Use the file of the last members add; if this is that file, a clock is wrong: add --force",
		}
	}
	if err := members.Update(installed, f); err != nil {
		return s.occupied(err)
	}
	if err := s.RecordOrigin(f); err != nil {
		return err
	}
	own, err := s.LoadNode()
	if err != nil {
		return err
	}
	s.Printf("%s has the Members of this file; nothing else was changed.", own.Path)
	running := runningMembers(own)
	switch {
	case running == nil:
		s.Printf("The node %s is not running. Start it:\n    %s", own.NodeID, s.startCommand())
	case maps.Equal(running, members.URLs(own.Members)):
		s.Printf("The node %s uses them already.", own.NodeID)
	case s.dir != "":
		s.Printf("Restart the node %s. Before that, %s.", own.NodeID, members.BeforeRestartAdvice)
	default:
		if err := restartAndRejoin(s, own); err != nil {
			return err
		}
	}
	return printOutcome(t, *s.asJSON, s.result(own, running != nil), true, func() {})
}

// restartAndRejoin returns when the next node may be restarted.
func restartAndRejoin(s *setup, own *settings.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), service.StopTimeout+service.StartTimeout+catchUpLimit)
	defer cancel()
	if err := restart(service.HostManager(), ctx, s.name); err != nil {
		return serviceHint(err)
	}
	ctx, cancel = context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	for retry.Sleep(ctx, 200*time.Millisecond) {
		status, _ := localStatus(own) // empty until it answers
		if hasJoined(status) {
			s.Printf("The node %s was restarted, and has its vote again. Before you restart the next one, %s.", own.NodeID, members.BeforeRestartAdvice)
			return nil
		}
	}
	return hintedError{
		err:  fmt.Errorf("the node %s was restarted, but has no leader or no vote after %v", own.NodeID, catchUpLimit),
		hint: "scomconnector status says why. Correct that before you restart the next node",
	}
}

// hasJoined reports whether the node of this status knows a leader and has a vote, which it gets only after it has caught up.
func hasJoined(s v1.Status) bool {
	return s.Leader != "" && slices.ContainsFunc(s.Members, func(m v1.Member) bool { return m.Node == s.Node && m.Voter })
}

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/members"
	"scomconnector/deploy/service"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
)

func newMembersAddCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add HOST",
		Short: "add or replace a node",
		Long: `Adds a node on HOST, or replaces the member that has --role; also for a node that has lost its disk.
Run it on the Primary or the Secondary. It changes Members in this node.json, writes a join file for each other node,
and prints the steps. It restarts nothing. It needs --ca, except that a single node without a CA makes one.`,
		Example: `  scomconnector members add scomc2.contoso.com --witness scomw.contoso.com`,
	}
	flags := cmd.Flags()
	var opts members.Options
	nodeFile := nodeFileFlag(flags)
	ca := caFlag(flags)
	asJSON := jsonFlag(flags)
	role := flags.String("role", "", "`ROLE` primary, secondary or witness; a member that has the role is replaced")
	flags.StringVar(&opts.Witness, "witness", "",
		"`HOST` also add a witness there, which grows a single node to three; --role then defaults to secondary")
	flags.StringVar(&opts.LocalHost, "own-host", "",
		"`HOST` the name of this machine, for a single node whose address is localhost")
	flags.StringVar(&opts.Out, "out", "", "`DIR` the folder for the join files (default: a new one, such as add-secondary)")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		t := terminalOf(cmd)
		opts.Role, err = parseRole(*role, opts.Witness != "")
		if err != nil {
			return err
		}
		opts.Host = args[0]
		if *ca.path != "" {
			opts.OpenCA = func() (*pki.Authority, error) { return ca.open(t) }
		}
		return certHint(addMember(cmd.Context(), t, nodeFilePath(cmd.Context(), *nodeFile), opts, *asJSON))
	}
	return cmd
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
	return "", usageError{errors.New(
		"members add needs --role with secondary, witness or primary; --witness HOST adds a Secondary and a witness")}
}

func addMember(ctx context.Context, t terminal, nodeFile string, opts members.Options, asJSON bool) error {
	local, faults := settings.LoadNode(nodeFile)
	if len(faults) > 0 {
		return invalidSettingsError(faults, "run members add as root or administrator, on the Primary or the Secondary")
	}
	if notice, retired := local.Retired(); retired {
		return hintedError{err: errors.New(notice.Text), hint: notice.Remedy}
	}

	opts.Name = service.ConnectorIn(local.Dir)
	opts.RunningURLs = runningMemberURLs(ctx, local)
	opts.ReadSettings = func() ([]byte, error) { return install.ReadSettings(local) }
	opts.Commands = commandStyleFor(local.Path, hasService(local, opts.Name))
	err := members.Add(local, opts, func(r members.Result) error {
		paths := lists.Map(r.Files, func(f install.ExportedFile) string { return f.Path })
		spoolAuditEntry(t, local,
			fmt.Sprintf("members add: %s on %s; keys and tokens written to %s", r.Node, r.Host, strings.Join(paths, ", ")))
		if asJSON {
			return printJSON(t, r)
		}
		_, err := fmt.Fprint(t.out, r)
		return err
	})
	return remedies{
		members.ErrNoCA: "add --ca with the " + joinfile.CAFileName +
			" that init --install or the first members add wrote, or with init's folder nodes/ca; " +
			"if it is lost, see docs/lost-disk.md",
	}.addTo(err)
}

// hasService reports whether the connector's service runs this node.json, or would by default once
// it is installed. A container has the default folder, but no service manager.
func hasService(local *settings.Node, connector string) bool {
	file := cmp.Or(service.NodeFileOf(service.NameOf(connector)),
		filepath.Join(service.HomeOf(connector), joinfile.NodeFile))
	return strings.EqualFold(file, local.Path) && !errors.Is(service.CheckCanInstall(), service.ErrNoManager)
}

// runningMemberURLs returns the members' URLs by node ID, as the running local node reports them.
// It returns nil if the node's status cannot be read, normally because the node is not running.
func runningMemberURLs(ctx context.Context, local *settings.Node) map[string]string {
	status, err := fetchLocalStatus(ctx, local)
	if err != nil {
		return nil
	}
	urls := map[string]string{}
	for _, m := range status.Members {
		urls[m.Node] = m.URL
	}
	return urls
}

// fetchLocalStatus returns the status of the node that local describes. It fails if a different
// node responds at that address.
func fetchLocalStatus(ctx context.Context, local *settings.Node) (v1.Status, error) {
	c, err := (&nodeClient{nodeFile: local.Path}).connectLocal(ctx, "")
	if err != nil {
		return v1.Status{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	status, err := c.Status(ctx)
	if err == nil && status.Node != local.NodeID {
		err = fmt.Errorf("another node responds at %s", local.LocalURL())
	}
	return status, err
}

// updateMembers implements join on a machine whose node is already installed. It updates Members in
// node.json, and restarts the service if that runs with different Members.
func updateMembers(ctx context.Context, t terminal, s *nodeInstaller, installed *settings.Node, file *joinfile.File) error {
	if notice, retired := installed.Retired(); retired {
		return hintedError{err: errors.New(notice.Text), hint: notice.Remedy}
	}
	if err := s.CheckNotOutdated(file); err != nil && !s.force {
		return hintedError{
			err:  err,
			hint: "nothing was changed. Use the file of the last members add; if this is that file, a clock is wrong: add --force",
		}
	}

	if err := members.Update(installed, file); err != nil {
		return s.withFolderInUseHint(err)
	}
	if err := s.RecordOrigin(file); err != nil {
		return err
	}
	local, err := s.LoadNode()
	if err != nil {
		return err
	}
	s.Printf("%s has the Members of this file; nothing else was changed.", local.Path)

	running := runningMemberURLs(ctx, local)
	switch {
	case running == nil:
		s.Printf("The node %s is not running. Start it:\n    %s", local.NodeID, s.startCommand())
	case maps.Equal(running, members.URLs(local.Members)):
		s.Printf("The node %s uses them already.", local.NodeID)
	case s.customDir != "":
		s.Printf("Restart the node %s. Before that, %s.", local.NodeID, members.BeforeRestartAdvice)
	default:
		if err := restartAndRejoin(ctx, s, local); err != nil {
			return err
		}
	}
	return printOutcome(t, *s.asJSON, s.result(local, running != nil), true, func() {})
}

// restartAndRejoin restarts the node's service, and waits until the node has its vote again.
func restartAndRejoin(ctx context.Context, s *nodeInstaller, local *settings.Node) error {
	ctx, cancel := context.WithTimeout(ctx, service.StopTimeout+service.StartTimeout+joinTimeout)
	defer cancel()
	if err := restartService(service.HostManager(), ctx, s.serviceName); err != nil {
		return serviceHint(err)
	}

	ctx, cancel = context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	for retry.Sleep(ctx, 200*time.Millisecond) {
		status, _ := fetchLocalStatus(ctx, local) // empty until the node responds
		if hasJoined(status) {
			s.Printf("The node %s was restarted, and has its vote again. Before you restart the next one, %s.",
				local.NodeID, members.BeforeRestartAdvice)
			return nil
		}
	}
	return hintedError{
		err:  fmt.Errorf("the node %s was restarted, but has no leader or no vote after %v", local.NodeID, joinTimeout),
		hint: "scomconnector status says why. Correct that before you restart the next node",
	}
}

// hasJoined reports whether the node has a leader and a vote. A node gets its vote only after it
// has caught up.
func hasJoined(s v1.Status) bool {
	return s.Leader != "" && slices.ContainsFunc(s.Members, func(m v1.Member) bool { return m.Node == s.Node && m.Voter })
}

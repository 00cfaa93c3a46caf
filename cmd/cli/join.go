package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/poller/kit/retry"
)

func newJoinCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "join FILE",
		Aliases: []string{"restore"},
		Short:   "install this machine's node from a join file or a backup",
		Long: `Installs this machine's node from the file that init --install or members add wrote for it, or rebuilds
it from a backup. It asks for the file's passphrase, writes the node's folder, runs doctor, starts the service, and
prints the address of the status page. After a failure, run it again: it keeps your edits. It never replaces another
node, or one that has data: from a file of members add, such a node takes only the new Members, and is restarted.
While another node runs, it never logs on with a password from the file, which may be outdated. From a backup, it
keeps and lists the files that are newer in the node's folder.

The JSON is {"node","folder","page","started"}.`,
		Example: `  scomconnector join secondary.join`,
	}
	flags := cmd.Flags()
	s := installerFlags(flags, "")
	passphraseFile := passphraseFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t := terminalOf(cmd)
		path := args[0]
		if err := s.checkCanInstall(); err != nil {
			return err
		}
		file, err := readJoinFile(t, path, *passphraseFile)
		if err != nil {
			return err
		}
		if err := s.selectConnector(t, file.Name); err != nil {
			return err
		}
		switch file.Kind {
		case joinfile.KindNode, joinfile.KindBackup:
			return joinNode(cmd.Context(), t, s, file)
		case joinfile.KindCA:
			return hintedError{
				err:  fmt.Errorf("%s has the CA's key, and no node", path),
				hint: "join takes a node's file, such as secondary.join, or a backup",
			}
		}
		return hintedError{
			err:  fmt.Errorf("%s is of the unknown kind %q", path, clip(string(file.Kind), 40)),
			hint: "install the version that wrote it",
		}
	}
	return cmd
}

// joinNode installs this machine's node from a join file or a backup. If the node has already run
// and the file comes from "members add", it only updates the node's Members.
func joinNode(ctx context.Context, t terminal, s *nodeInstaller, file *joinfile.File) error {
	if installed, err := s.LoadNode(); file.UpdatesMembers && err == nil && install.HasRun(installed.DataDir) {
		return updateMembers(ctx, t, s, installed, file)
	}

	node, _, err := file.Parse(s.Dir)
	if err != nil {
		return err
	}
	if err := s.checkHost(node); err != nil {
		return err
	}
	if !s.force && len(node.Members) == 1 && !install.HasRun(node.DataDir) && install.IsContactedByMembers(node) {
		return hintedError{
			err: fmt.Errorf(
				"this backup is of a single node, but other nodes are trying to reach %s: it would start a second cluster",
				node.NodeID),
			hint: "nothing was changed. Use a newer backup, or run members add with this host on the node that is left",
		}
	}

	if node, err = s.Join(file); err != nil {
		return s.withFolderInUseHint(err)
	}
	if len(node.Members) == 1 && !install.HasRun(node.DataDir) {
		s.Printf("This is a single node, which sends the open alerts again, except to destinations with FirstStart now: for those, its status asks you. " +
			"If nodes were added after this backup, use members add on one of them instead.")
	}
	s.Printf("Wrote %s: the node %s as of %s.", s.Dir, node.NodeID, file.Created.Format("2006-01-02 15:04 MST"))
	if err := s.installService(ctx, node); err != nil {
		return err
	}
	if err := s.RestoreOutsideFiles(file); err != nil {
		return err
	}

	othersAreUp := install.OtherMemberIsUp(node)
	awaitsCutOver := file.LeaveStopped && !othersAreUp && !install.HasRun(node.DataDir)
	started := s.customDir == "" && !awaitsCutOver
	// The password may be outdated or wrong, and a failed logon brings the account closer to a lockout.
	avoidLogon := (s.force || othersAreUp) && node.Role != cluster.Witness
	switch {
	case started && othersAreUp && !file.AdmittedLater:
		err = startThenRunDoctor(ctx, s, node)
	case avoidLogon:
		err = runDoctorThenStart(ctx, s, noneCurrent, started)
	default:
		err = runDoctorThenStart(ctx, s, allCurrent, started)
	}
	if err != nil {
		return err
	}
	return printOutcome(t, *s.asJSON, s.result(node, started), true, func() {
		s.printNextSteps(t.out, node, started, awaitsCutOver)
	})
}

func runDoctorThenStart(ctx context.Context, s *nodeInstaller, fresh freshness, start bool) error {
	if err := s.runDoctor(ctx, fresh); err != nil {
		return hintedError{
			err: err,
			hint: "the node was not started. Correct that, and run this command again: it keeps your edits in " + s.Dir +
				". --force continues despite the failure. If the password has changed since this file was written, each run is a failed logon: " +
				"first start another node, or use --force and then secret set on the running node",
		}
	}
	if !start {
		return nil
	}
	return s.start(ctx)
}

// joinTimeout is how long join waits for the node to catch up with its cluster. A leader adds a
// member within seconds.
const joinTimeout = 30 * time.Second

// startThenRunDoctor starts a node whose cluster is running, and runs the doctor once it has
// joined. The cluster's settings may be newer than the file's, and the doctor must not log on with
// an old password.
func startThenRunDoctor(ctx context.Context, s *nodeInstaller, local *settings.Node) error {
	if err := s.start(ctx); err != nil {
		return err
	}
	if err := waitUntilJoined(ctx, local); err != nil {
		return err
	}
	if err := s.runDoctor(ctx, freshnessAfterJoin(local)); errors.Is(err, errDoctor) {
		return hintedError{
			err:  err,
			hint: "the node has joined its cluster and is running. Correct that, and run scomconnector doctor",
		}
	}
	return nil
}

// waitUntilJoined waits until a node that was just started has a leader, a vote and the cluster's
// settings.
func waitUntilJoined(ctx context.Context, local *settings.Node) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	reason := "it does not respond"
	for {
		// While the node replays old log entries, its status may show a vote that it had earlier,
		// and its settings may hold old passwords.
		behind := folder.CatchingUp(local.DataDir)
		status, err := fetchLocalStatus(ctx, local)
		if err == nil && !behind && hasJoined(status) && status.Config.Version > 0 {
			return nil
		}
		if err == nil {
			reason = status.Verdict.Text
		}
		if !retry.Sleep(ctx, 200*time.Millisecond) {
			return hintedError{
				err:  fmt.Errorf("the node is running, but has not joined its cluster within %v: %s", joinTimeout, reason),
				hint: "it keeps retrying. Start the other nodes, and open the ports between them; scomconnector doctor tests both",
			}
		}
	}
}

// freshnessAfterJoin returns what is known to be current on a node that has caught up. Secrets in
// local files are not replicated, so they may be outdated. They need no test by a logon, because
// the leader compares them with its own.
func freshnessAfterJoin(local *settings.Node) freshness {
	text, err := install.ReadSettings(local)
	if c, _ := settings.ParseCluster(settings.InUseName, text, settings.Options{Dir: local.Dir}); err != nil ||
		len(c.LocalSecrets()) > 0 {
		return settingsCurrent
	}
	return allCurrent
}

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/poller/kit/retry"
)

var joinCommand = command{
	group: setUpGroup, name: "join", arg: "FILE", short: "install this machine's node from a join file or a backup",
	about: `Installs this machine's node from the file that init --install or members add wrote for it, or rebuilds it from a backup.
It asks for the file's passphrase, writes the node's folder, runs doctor, starts the service, and prints the address of the
status page. After a failure, run it again: it keeps your edits. It never replaces another node, or one that has data:
from a file of members add, such a node takes only the new Members, and is restarted. While another node runs, it never logs
on with a password from the file, which may be outdated. From a backup, it keeps and lists the files that are newer in the
node's folder.`,
	notes: `The JSON is {"node","folder","page","started"}.

example: scomconnector join secondary.join`,
	flags: func(fs *flag.FlagSet) action {
		s := setupFlags(fs, "")
		passphraseFile := passphraseFlag(fs)
		return func(t terminal, path string) error {
			if err := s.allowed(); err != nil {
				return err
			}
			f, err := readJoinFile(t, path, *passphraseFile)
			if err != nil {
				return err
			}
			if err := s.locate(t, f.Name); err != nil {
				return err
			}
			switch f.Kind {
			case joinfile.KindNode, joinfile.KindBackup:
				return joinNode(t, s, f)
			case joinfile.KindCA:
				return hintedError{
					err:  fmt.Errorf("%s has the CA's key, and no node", path),
					hint: "join takes a node's file, such as secondary.join, or a backup",
				}
			}
			return hintedError{
				err:  fmt.Errorf("%s is of the unknown kind %q", path, clip(string(f.Kind), 40)),
				hint: "install the version that wrote it",
			}
		}
	},
}

func joinNode(t terminal, s *setup, f *joinfile.File) error {
	if installed, err := s.LoadNode(); f.UpdatesMembers && err == nil && install.HasRun(installed.DataDir) {
		return updateMembers(t, s, installed, f)
	}
	node, _, err := f.Parse(s.Dir)
	if err != nil {
		return err
	}
	if err := s.checkHost(node); err != nil {
		return err
	}
	if !s.force && len(node.Members) == 1 && !install.HasRun(node.DataDir) && install.IsContactedByMembers(node) {
		return hintedError{
			err:  fmt.Errorf("this backup is of a single node, but other nodes are trying to reach %s: it would start a second cluster", node.NodeID),
			hint: "nothing was changed. Use a newer backup, or run members add with this host on the node that is left",
		}
	}
	if node, err = s.Join(f); err != nil {
		return s.occupied(err)
	}
	if len(node.Members) == 1 && !install.HasRun(node.DataDir) {
		s.Printf("This is a single node, which sends the open alerts again, except to destinations with FirstStart now: for those, its status asks you. " +
			"If nodes were added after this backup, use members add on one of them instead.")
	}
	s.Printf("Wrote %s: the node %s as of %s.", s.Dir, node.NodeID, f.Created.Format("2006-01-02 15:04 MST"))
	if err := s.installService(node); err != nil {
		return err
	}
	if err := s.RestoreOutsideFiles(f); err != nil {
		return err
	}
	othersRun := install.OtherMemberIsUp(node)
	untilCutOver := f.LeaveStopped && !othersRun && !install.HasRun(node.DataDir)
	started := s.dir == "" && !untilCutOver
	switch {
	case started && othersRun && !f.AdmittedLater:
		err = startThenTest(s, node)
	case (s.force || othersRun) && node.Role != cluster.Witness: // with force, a failed logon would only bring a lockout nearer
		err = testThenStart(s, noneCurrent, started)
	default:
		err = testThenStart(s, allCurrent, started)
	}
	if err != nil {
		return err
	}
	return printOutcome(t, *s.asJSON, s.result(node, started), true, func() { s.printState(t.out, node, started, untilCutOver) })
}

func testThenStart(s *setup, known currency, start bool) error {
	if err := s.doctor(known); err != nil {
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
	return s.start()
}

// catchUpLimit is how long join waits for the cluster's settings. A leader adds a member within seconds.
const catchUpLimit = 30 * time.Second

// startThenTest is for a cluster that runs. Its settings may be newer than the file's, and doctor must not log on with an old password.
func startThenTest(s *setup, own *settings.Node) error {
	if err := s.start(); err != nil {
		return err
	}
	if err := awaitJoined(own); err != nil {
		return err
	}
	if err := s.doctor(currencyOf(own)); errors.Is(err, errDoctor) {
		return hintedError{
			err:  err,
			hint: "the node has joined its cluster and is running. Correct that, and run scomconnector doctor",
		}
	}
	return nil
}

// awaitJoined waits until a node that was just started has a leader, a vote and the cluster's settings.
func awaitJoined(own *settings.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), catchUpLimit)
	defer cancel()
	why := "it does not respond"
	for {
		behind := folder.CatchingUp(own.DataDir) // the start of the log has this node's earlier vote, and earlier passwords
		status, err := localStatus(own)
		if err == nil && !behind && hasJoined(status) && status.Config.Version > 0 {
			return nil
		}
		if err == nil {
			why = status.Verdict.Text
		}
		if !retry.Sleep(ctx, 200*time.Millisecond) {
			return hintedError{
				err:  fmt.Errorf("the node is running, but has not joined its cluster within %v: %s", catchUpLimit, why),
				hint: "it keeps retrying. Start the other nodes, and open the ports between them; scomconnector doctor tests both",
			}
		}
	}
}

// currencyOf is for a node that has caught up. Secrets in files are not replicated; the leader compares them without a logon.
func currencyOf(own *settings.Node) currency {
	text, err := install.ReadSettings(own)
	if c, _ := settings.ParseCluster(settings.InUseName, text, settings.Options{Dir: own.Dir}); err != nil || len(c.LocalSecrets()) > 0 {
		return settingsCurrent
	}
	return allCurrent
}

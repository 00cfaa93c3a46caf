package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"scomconnector/cmd/settings"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/etcdnode"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// ErrNoneInUse means that the node has no settings in use, normally because it has never had any,
// so that only its file exists.
var ErrNoneInUse = errors.New("this node has no settings in use yet")

// ReadInUse returns the settings in use according to this machine, whether or not the node is
// running. A stopped Raft node lacks the changes that the other nodes have made since it stopped.
// The error is ErrNoneInUse for a node that has not run yet.
func ReadInUse(n *settings.Node) (settings.Active, error) {
	a, err := ReadInUseVia(n, nil)
	if err == nil && a.SecretsGuessed {
		return settings.Active{}, hiddenSecretsError(n)
	}
	return a, err
}

// ReadInUseVia is like ReadInUse, but tolerates uncertain secrets. A running node masks its
// unencrypted (plain:) secrets. If DataDir has no current copy of the settings, they are taken from
// the node's settings file, even if that differs from the settings in use.
//
// c is the client for querying the node. If c is nil, the node's local address is queried, and a
// response from another cluster's node with the same NodeID is ignored.
func ReadInUseVia(n *settings.Node, c *client.Client) (settings.Active, error) {
	ctx, cancel := context.WithTimeout(context.Background(), localResponseTimeout)
	defer cancel()
	nodeClient := cmp.Or(c, localClient(n))
	status, err := nodeClient.Status(ctx)
	isThisNode := err == nil && status.Node == n.NodeID
	isOtherCluster := isThisNode && c == nil && !mayBelongTo(n, status.ClusterID)
	switch {
	case !isThisNode, isOtherCluster:
		return readFromStoppedNode(n)
	case status.Config.Version == 0:
		return readFromStartingNode(n)
	}
	return readFromRunningNode(n, nodeClient, status.Config)
}

// readFromStartingNode handles a node that responds, and so has locked its store, but reports no
// settings until there is a leader. The copy in DataDir is used instead.
func readFromStartingNode(n *settings.Node) (settings.Active, error) {
	a, err := n.ReadActiveCopy()
	if err != nil {
		return settings.Active{}, ErrNoneInUse
	}
	a.Running = true
	a.History = a.SingleVersionHistory
	return a, nil
}

// mayBelongTo reports whether DataDir belongs to the given cluster, or whether that cannot be
// determined.
func mayBelongTo(n *settings.Node, clusterID string) bool {
	owner, err := dataOwner(n)
	return err != nil || clusterID == "" || clusterID == owner.ClusterID
}

func dataOwner(n *settings.Node) (datadir.Owner, error) {
	if n.Coordination == "etcd" {
		return etcdnode.Owner(n.DataDir)
	}
	return folder.Owner(n.DataDir)
}

// copySaveTimeout is how long a running node may take to save its copy after a change.
const copySaveTimeout = 2 * time.Second

// readFromRunningNode queries the node, and trusts the copy in DataDir only if the two agree. A
// full disk leaves the copy stale.
func readFromRunningNode(n *settings.Node, c *client.Client, config v1.ConfigState) (settings.Active, error) {
	ctx, cancel := context.WithTimeout(context.Background(), etcdTimeout)
	defer cancel()
	reported, err := c.Settings(ctx, 0)
	if err != nil {
		return settings.Active{}, fmt.Errorf("ask for the settings in use: %w", err)
	}

	waitCtx, stop := context.WithTimeout(ctx, copySaveTimeout)
	defer stop()
	active, _ := n.ReadActiveCopy() // without a copy, the node's response is used
	history := sync.OnceValue(func() []state.ConfigVersion { return FetchHistory(context.Background(), c) })
	copyIsCurrent := func() bool {
		// A restarted node reports its last snapshot until there is a leader, so the copy can be ahead.
		if active.Version > reported.Version && active.At.After(reported.At) {
			return true
		}
		return active.Version == reported.Version && active.At.Equal(reported.At)
	}
	ready := func() bool {
		active.History = history
		return copyIsCurrent() && active.DigestsAreCurrent(n)
	}
	for !ready() && retry.Sleep(waitCtx, 20*time.Millisecond) {
		if active, err = n.ReadActiveCopy(); errors.Is(err, fs.ErrPermission) {
			break
		}
	}

	if !copyIsCurrent() {
		file, _ := settings.ReadBounded(active.FilePath(n), settings.MaxFileBytes) // without it the plain: secrets stay hidden
		active.Version = reported.Version
		active.Author = reported.Author
		active.At = reported.At
		active.Text = settings.Unmasked([]byte(reported.Text), settings.AsUTF8(file))
		if settings.HasMasks(active.Text) {
			return settings.Active{}, hiddenSecretsError(n)
		}
		active.SecretsGuessed = config.DiffersFromFile && settings.HasMasks([]byte(reported.Text))
	}

	active.Running = true
	active.History = history
	return active, nil
}

func hiddenSecretsError(n *settings.Node) error {
	return fmt.Errorf(
		"the settings in use have hidden secrets, and this account finds no current copy in %s: use sudo, or restart the node",
		filepath.Join(n.DataDir, settings.ActiveCopyName))
}

// peekTimeout limits reading the state from etcd. If the read fails, the copy in DataDir is used.
const peekTimeout = 5 * time.Second

// readFromStoppedNode prefers the store to the copy in DataDir, which can be missing or stale.
func readFromStoppedNode(n *settings.Node) (settings.Active, error) {
	if _, err := dataOwner(n); errors.Is(err, fs.ErrPermission) {
		return settings.Active{}, fmt.Errorf("read the settings in use: %w", err)
	}
	if !hasState(n) {
		return settings.Active{}, ErrNoneInUse
	}

	active, copyErr := n.ReadActiveCopy()
	stored, err := peekState(n)
	switch {
	case err != nil && copyErr != nil && n.Coordination != "etcd":
		// The store of a running node looks damaged, so err would be misleading.
		return settings.Active{}, fmt.Errorf("the node is unreachable at %s, and the settings in use cannot be read from %s",
			n.LocalURL(), n.DataDir)
	case err != nil && copyErr != nil:
		return settings.Active{}, fmt.Errorf("read the settings in use: %w", err)
	case err != nil:
		active.History = active.SingleVersionHistory
	case stored.ConfigVersionNumber() == 0:
		return settings.Active{}, ErrNoneInUse
	default:
		active.LoadFromState(stored)
	}
	return active, nil
}

func peekState(n *settings.Node) (*state.State, error) {
	if n.Coordination != "etcd" {
		return folder.Peek(n.DataDir)
	}
	ctx, cancel := context.WithTimeout(context.Background(), peekTimeout)
	defer cancel()
	return etcdnode.Peek(ctx, EtcdConfig(n, ""), hclog.NewNullLogger())
}

// FetchHistory returns the versions of the settings that a running node keeps, or none if the node
// does not respond.
func FetchHistory(ctx context.Context, c *client.Client) (all []state.ConfigVersion) {
	versions, _ := c.SettingsVersions(ctx)
	for _, v := range versions {
		if s, err := c.Settings(ctx, v.Version); err == nil {
			all = append(all, state.ConfigVersion{Version: s.Version, Author: s.Author, At: s.At, Text: []byte(s.Text)})
		}
	}
	return all
}

// hasState reports whether this node belongs to a cluster already.
func hasState(n *settings.Node) bool {
	if n.Coordination == "etcd" {
		o, err := etcdnode.Owner(n.DataDir)
		return err == nil && o.ClusterID != ""
	}
	entries, err := os.ReadDir(filepath.Join(n.DataDir, "raft"))
	return err == nil && len(entries) > 0
}

// localResponseTimeout is short because the node responds from memory. Another program on the port
// may never respond.
const localResponseTimeout = 2 * time.Second

// localClient returns a client for the node that listens at ListenAddress.
func localClient(n *settings.Node) *client.Client {
	c := client.New(n.LocalURL(), n.LocalToken())
	c.HTTP.Transport = n.LocalTransport()
	return c
}

// localStatus returns the status of the node that listens at ListenAddress. ok is false if no node
// responds there, or if the node rejects the request.
func localStatus(n *settings.Node) (status v1.Status, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), localResponseTimeout)
	defer cancel()
	status, err := localClient(n).Status(ctx)
	return status, err == nil && status.Node != ""
}

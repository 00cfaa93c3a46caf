package settings

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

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

// Active holds the settings in use, and a node's record of its own files. The node keeps a copy in
// DataDir, because no HTTP route reveals plain: secrets and a running node locks its store.
type Active struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"`
	At      time.Time `json:"at"`
	Text    []byte    `json:"text"` // includes plain: secrets; pass it through Masked before showing it

	ManagementGroup string `json:"managementGroup,omitempty"` // as fixed in the cluster state

	ConfigFlag  string      `json:"configFlag,omitempty"` // the path given to run --config, if it is not the usual file
	FileDigests FileDigests `json:"loaded"`
	NodeDigest  string      `json:"nodeDigest,omitempty"` // Digest of node.json when the node started

	// Running is set if the node responded.
	Running bool `json:"-"`
	// History returns the stored versions, newest first. Those of a running node are normally
	// masked.
	History func() []state.ConfigVersion `json:"-"`
	// The plain: secrets were taken from a file that may differ from the settings in use.
	secretsGuessed bool
}

// activeCopyName is the file in DataDir that holds the node's copy of Active.
const activeCopyName = "settings.json"

// ReadInUse returns the settings in use according to this machine, whether or not the node is
// running. A stopped Raft node lacks the changes that the other nodes have made since it stopped.
// The error is ErrNoneInUse for a node that has not run yet.
func ReadInUse(n *Node) (Active, error) {
	a, err := n.ReadInUseVia(nil)
	if err == nil && a.secretsGuessed {
		return Active{}, n.hiddenSecretsError()
	}
	return a, err
}

// ReadInUseVia is like ReadInUse, but tolerates uncertain secrets. A running node masks its
// unencrypted (plain:) secrets. If DataDir has no current copy of the settings, they are taken from
// the node's settings file, even if that differs from the settings in use.
//
// c is the client for querying the node. If c is nil, the node's local address is queried, and a
// response from another cluster's node with the same NodeID is ignored.
func (n *Node) ReadInUseVia(c *client.Client) (Active, error) {
	ctx, cancel := context.WithTimeout(context.Background(), localResponseTimeout)
	defer cancel()
	nodeClient := cmp.Or(c, n.localClient())
	status, err := nodeClient.Status(ctx)
	isThisNode := err == nil && status.Node == n.NodeID
	isOtherCluster := isThisNode && c == nil && !n.mayBelongTo(status.ClusterID)
	switch {
	case !isThisNode, isOtherCluster:
		return n.readFromStoppedNode()
	case status.Config.Version == 0:
		return n.readFromStartingNode()
	}
	return n.readFromRunningNode(nodeClient, status.Config)
}

// readFromStartingNode handles a node that responds, and so has locked its store, but reports no
// settings until there is a leader. The copy in DataDir is used instead.
func (n *Node) readFromStartingNode() (Active, error) {
	a, err := n.ReadActiveCopy()
	if err != nil {
		return Active{}, ErrNoneInUse
	}
	a.Running = true
	a.History = a.singleVersionHistory
	return a, nil
}

// mayBelongTo reports whether DataDir belongs to the given cluster, or whether that cannot be
// determined.
func (n *Node) mayBelongTo(clusterID string) bool {
	owner, err := n.dataOwner()
	return err != nil || clusterID == "" || clusterID == owner.ClusterID
}

func (n *Node) dataOwner() (datadir.Owner, error) {
	if n.Coordination == "etcd" {
		return etcdnode.Owner(n.DataDir)
	}
	return folder.Owner(n.DataDir)
}

// copySaveTimeout is how long a running node may take to save its copy after a change.
const copySaveTimeout = 2 * time.Second

// readFromRunningNode queries the node, and trusts the copy in DataDir only if the two agree. A
// full disk leaves the copy stale.
func (n *Node) readFromRunningNode(c *client.Client, config v1.ConfigState) (Active, error) {
	ctx, cancel := context.WithTimeout(context.Background(), etcdTimeout)
	defer cancel()
	reported, err := c.Settings(ctx, 0)
	if err != nil {
		return Active{}, fmt.Errorf("ask for the settings in use: %w", err)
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
		return copyIsCurrent() && active.digestsAreCurrent(n)
	}
	for !ready() && retry.Sleep(waitCtx, 20*time.Millisecond) {
		if active, err = n.ReadActiveCopy(); errors.Is(err, fs.ErrPermission) {
			break
		}
	}

	if !copyIsCurrent() {
		file, _ := ReadBounded(active.FilePath(n), MaxFileBytes) // without it the plain: secrets stay hidden
		active.Version = reported.Version
		active.Author = reported.Author
		active.At = reported.At
		active.Text = Unmasked([]byte(reported.Text), AsUTF8(file))
		if hasMasks(active.Text) {
			return Active{}, n.hiddenSecretsError()
		}
		active.secretsGuessed = config.DiffersFromFile && hasMasks([]byte(reported.Text))
	}

	active.Running = true
	active.History = history
	return active, nil
}

func (n *Node) hiddenSecretsError() error {
	return fmt.Errorf(
		"the settings in use have hidden secrets, and this account finds no current copy in %s: use sudo, or restart the node",
		filepath.Join(n.DataDir, activeCopyName))
}

// peekTimeout limits reading the state from etcd. If the read fails, the copy in DataDir is used.
const peekTimeout = 5 * time.Second

// readFromStoppedNode prefers the store to the copy in DataDir, which can be missing or stale.
func (n *Node) readFromStoppedNode() (Active, error) {
	if _, err := n.dataOwner(); errors.Is(err, fs.ErrPermission) {
		return Active{}, fmt.Errorf("read the settings in use: %w", err)
	}
	if !n.hasState() {
		return Active{}, ErrNoneInUse
	}

	active, copyErr := n.ReadActiveCopy()
	stored, err := n.peekState()
	switch {
	case err != nil && copyErr != nil && n.Coordination != "etcd":
		// The store of a running node looks damaged, so err would be misleading.
		return Active{}, fmt.Errorf("the node is unreachable at %s, and the settings in use cannot be read from %s",
			n.LocalURL(), n.DataDir)
	case err != nil && copyErr != nil:
		return Active{}, fmt.Errorf("read the settings in use: %w", err)
	case err != nil:
		active.History = active.singleVersionHistory
	case stored.ConfigVersionNumber() == 0:
		return Active{}, ErrNoneInUse
	default:
		active.LoadFromState(stored)
	}
	return active, nil
}

func (n *Node) peekState() (*state.State, error) {
	if n.Coordination != "etcd" {
		return folder.Peek(n.DataDir)
	}
	ctx, cancel := context.WithTimeout(context.Background(), peekTimeout)
	defer cancel()
	return etcdnode.Peek(ctx, n.EtcdConfig(""), hclog.NewNullLogger())
}

// LoadFromState copies the settings in use from the replicated state.
func (a *Active) LoadFromState(s *state.State) {
	c := s.Config()
	a.Version = c.Version
	a.Author = c.Author
	a.At = c.At
	a.Text = c.Text
	a.History = s.ConfigHistory
	a.ManagementGroup = cmp.Or(s.ManagementGroup(), a.ManagementGroup)
}

// HasPlainSecrets reports whether Text has secrets that must not be shown.
func (a *Active) HasPlainSecrets() bool { return hasMasks(Masked(a.Text)) }

func (a *Active) version() state.ConfigVersion {
	return state.ConfigVersion{Version: a.Version, Author: a.Author, At: a.At, Text: a.Text}
}

// singleVersionHistory serves as History when only this version is available.
func (a *Active) singleVersionHistory() []state.ConfigVersion {
	return []state.ConfigVersion{a.version()}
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

// ReadActiveCopy reads the copy in DataDir, which may be stale. For the settings in use, call
// ReadInUse.
func (n *Node) ReadActiveCopy() (Active, error) {
	var a Active
	text, err := os.ReadFile(filepath.Join(n.DataDir, activeCopyName))
	if err == nil {
		err = json.Unmarshal(text, &a)
	}
	if err != nil {
		return Active{}, err
	}
	return a, nil
}

// SaveActiveCopy replaces the copy in DataDir. Only the node itself should call it.
func (n *Node) SaveActiveCopy(a *Active) error {
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return datadir.Replace(filepath.Join(n.DataDir, activeCopyName), text)
}

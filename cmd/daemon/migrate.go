package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api/client"
	"scomconnector/cluster"
	"scomconnector/cluster/etcdnode"
	"scomconnector/cluster/raftnode"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/kit/lists"
)

// Migration moves a stopped cluster's state from one backend to the other.
type Migration struct {
	Node    *settings.Node
	To      string // "etcd" or "raft"
	Version string
	Log     hclog.Logger
	// Confirm is called with the summary before anything is written. An error cancels the
	// migration.
	Confirm func(MigrationSummary) error
	// Progress, if set, is called with the progress of the import into etcd.
	Progress func(done, of int)
}

// MigrationSummary describes the state that a Migration moves. It is the output of migrate --json.
type MigrationSummary struct {
	From string `json:"from"` // the source, for display
	To   string `json:"to"`   // the target, for display
	// Leader and EpochBefore describe the last term. Epoch is the epoch of the next term.
	Leader          string             `json:"leader"`
	EpochBefore     uint64             `json:"epochBefore"`
	Epoch           uint64             `json:"epoch"`
	Pipelines       []MigratedPipeline `json:"pipelines"`
	Outbox          int                `json:"outbox"`             // pending close requests
	ParkedRequests  int                `json:"parkedRequests"`     // close requests that SCOM rejected
	SettingsVersion uint64             `json:"settings"`           // the version in use, or 0
	Warnings        []string           `json:"warnings,omitempty"` // reasons why this may not be the newest state
}

// MigratedPipeline is one pipeline of a MigrationSummary.
type MigratedPipeline struct {
	Name       string `json:"name"`
	Cursor     string `json:"cursor"`
	Remembered int    `json:"remembered"`
	Parked     int    `json:"parked"`
}

// memberProbeTimeout bounds the check for running nodes.
const memberProbeTimeout = 2 * time.Second

// Run migrates the state and returns its summary. It fails if any member responds.
func (m Migration) Run(ctx context.Context) (MigrationSummary, error) {
	if err := m.validate(); err != nil {
		return MigrationSummary{}, err
	}
	if running := findRunningMember(ctx, m.Node.Members); running != "" {
		return MigrationSummary{}, fmt.Errorf(
			"%s: the state can only be migrated while no node runs, so stop all of them first", running)
	}
	if m.To == "etcd" {
		return m.toEtcd(ctx)
	}
	return m.toRaft(ctx)
}

func (m Migration) validate() error {
	switch {
	case m.Node.Role == cluster.Witness:
		return errors.New("this cannot run on a witness: run it on the Primary or the Secondary")
	case len(m.Node.Etcd.Endpoints) == 0:
		return fmt.Errorf("%s has no Etcd.Endpoints: add etcd's addresses there", m.Node.Path)
	}
	if m.To == "raft" && !m.Node.IsBootstrapNode() {
		return errors.New(
			"run it on the Primary, which then adds the other nodes; without a Primary, on the first Secondary by name")
	}
	return nil
}

// findRunningMember describes a member that responds, which may be this machine's node. It returns
// "" if none does.
func findRunningMember(ctx context.Context, members []cluster.Member) string {
	ctx, cancel := context.WithTimeout(ctx, memberProbeTimeout)
	defer cancel()
	found := make(chan string)
	for _, m := range members {
		go func() { found <- probeMember(ctx, m) }()
	}
	running := ""
	for range members {
		if f := <-found; f != "" {
			running = f
		}
	}
	return running
}

func probeMember(ctx context.Context, m cluster.Member) string {
	if m.ClusterAddress != "" {
		if conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", m.ClusterAddress); err == nil {
			conn.Close() //nolint:errcheck // nothing was written
			return m.NodeID + " responds on " + m.ClusterAddress
		}
	}
	if m.Url != "" {
		if _, err := client.New(m.Url, "").Leads(ctx); err == nil {
			return m.NodeID + " responds on " + m.Url
		}
	}
	return ""
}

func (m Migration) toEtcd(ctx context.Context) (summary MigrationSummary, err error) {
	if hasState, err := folder.HasState(m.Node.DataDir); err != nil || !hasState {
		return MigrationSummary{},
			errors.Join(err,
				fmt.Errorf("the data folder %s holds no state: run it on a node of the cluster, with its node.json",
					m.Node.DataDir))
	}

	etcd := m.etcdConfig()
	err = raftnode.Export(raftConfig(m.Node, m.Version), m.Log, func(exported cluster.ExportedState) error {
		summary = summarize(exported, m.Node.DataDir, "etcd, under "+etcd.Prefix)
		if err := m.Confirm(summary); err != nil {
			return err
		}
		epoch := state.Epoch{Number: summary.Epoch, Node: m.Node.NodeID}
		return etcdnode.Import(ctx, etcd, m.Log, exported.State, epoch, m.Progress)
	})
	return summary, err
}

func (m Migration) toRaft(ctx context.Context) (MigrationSummary, error) {
	etcd := m.etcdConfig()
	exported, err := etcdnode.Export(ctx, etcd, m.Log)
	if err != nil {
		return MigrationSummary{}, err
	}

	summary := summarize(exported, "etcd, under "+etcd.Prefix, m.Node.DataDir)
	if err := m.Confirm(summary); err != nil {
		return MigrationSummary{}, err
	}
	epoch := state.Epoch{Number: summary.Epoch, Node: m.Node.NodeID}
	return summary, raftnode.Import(raftConfig(m.Node, m.Version), m.Log, exported.State, epoch)
}

// etcdConfig returns the etcd configuration without the witness, which etcd makes unnecessary.
func (m Migration) etcdConfig() etcdnode.Config {
	cfg := preflight.EtcdConfig(m.Node, m.Version)
	cfg.Members = lists.Filter(cfg.Members, func(o cluster.Member) bool { return o.Role != cluster.Witness })
	return cfg
}

func summarize(exported cluster.ExportedState, from, to string) MigrationSummary {
	st := exported.State
	pipelines := []MigratedPipeline{}
	for _, p := range st.Pipelines() {
		pipelines = append(pipelines,
			MigratedPipeline{Name: p.Name, Cursor: p.Cursor.String(), Remembered: p.Remembered, Parked: p.ParkedNow})
	}

	waiting, _, _ := st.OutboxInfo()
	return MigrationSummary{
		From:            from,
		To:              to,
		Leader:          st.Leader(),
		EpochBefore:     st.Token().Epoch.Number,
		Epoch:           exported.Epoch.Number + 1,
		Pipelines:       pipelines,
		Outbox:          waiting,
		ParkedRequests:  len(st.ParkedRequests()),
		SettingsVersion: st.ConfigVersionNumber(),
		Warnings:        exported.Warnings,
	}
}

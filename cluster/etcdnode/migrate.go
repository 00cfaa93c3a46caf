package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// This file moves the state of a stopped cluster from another backend to etcd, and back.

// Peek reads the state, whether nodes run or not. It changes nothing in etcd.
func Peek(ctx context.Context, cfg Config, log hclog.Logger) (*state.State, error) {
	_, r, err := readReplica(ctx, cfg, log)
	if err != nil {
		return nil, err
	}
	return r.state, nil
}

// readReplica reads all keys once, and returns cfg with its defaults.
func readReplica(ctx context.Context, cfg Config, log hclog.Logger) (Config, *replica, error) {
	cfg, kv, err := connectEtcd(cfg, log)
	if err != nil {
		return cfg, nil, err
	}
	defer kv.Close() //nolint:errcheck // all was read

	var rev int64
	var items []keyValue
	err = retryWhileSlow(ctx, kv, func() (err error) {
		rev, items, err = readAll(ctx, kv)
		return err
	})
	if err != nil {
		return cfg, nil, explainMigrationError(ctx, kv, err)
	}
	r := newReplica()
	return cfg, r, r.load(rev, items)
}

// Export reads the state of a cluster whose nodes are all stopped. It changes nothing in etcd.
func Export(ctx context.Context, cfg Config, log hclog.Logger) (cluster.ExportedState, error) {
	cfg, r, err := readReplica(ctx, cfg, log)
	if err != nil {
		return cluster.ExportedState{}, err
	}
	control := r.controlKeys()
	c := decodeValue[clusterValue](control.cluster)
	switch {
	case control.cluster == nil:
		return cluster.ExportedState{}, fmt.Errorf(
			"the keys that begin with %s hold no cluster: correct Etcd.Prefix or Etcd.Endpoints", cfg.Prefix)
	case c.Format > layoutVersion:
		return cluster.ExportedState{}, errors.New("the keys in etcd were written by a newer scomconnector: use that version")
	case r.unknownKey != "":
		return cluster.ExportedState{},
			fmt.Errorf("the key %s%s belongs to a newer scomconnector: use that version, or delete the key if another program wrote it",
				cfg.Prefix,
				r.unknownKey)
	case cfg.sharesNoMember(c.Members):
		return cluster.ExportedState{}, fmt.Errorf("the keys that begin with %s belong to another cluster, whose members are %v",
			cfg.Prefix, c.Members)
	case control.leader != nil:
		return cluster.ExportedState{}, cfg.leaderActiveError(control.leader)
	}

	epoch := decodeValue[epochValue](control.epoch)
	out := cluster.ExportedState{State: r.state, Epoch: state.Epoch{Number: epoch.Number, Node: epoch.Node}}
	if t := out.State.Token(); t.Compare(state.Token{Epoch: out.Epoch}) > 0 {
		out.Epoch = t.Epoch
	}
	if out.State.ClusterID() == "" {
		return cluster.ExportedState{}, fmt.Errorf(
			"the keys that begin with %s hold a cluster that has never had a leader: there is nothing to migrate", cfg.Prefix)
	}
	if r.damageText != "" {
		out.Warnings = append(out.Warnings, r.damageText)
	}
	return out, nil
}

// Import writes the state of a stopped cluster, in the given epoch, below a prefix that holds no
// cluster. The cluster key is written last, so an unfinished import has no effect and may be
// repeated. progress, if not nil, receives the number of finished transactions and their total.
func Import(
	ctx context.Context,
	cfg Config,
	log hclog.Logger,
	st *state.State,
	epoch state.Epoch,
	progress func(done, of int),
) error {
	cfg, kv, err := connectEtcd(cfg, log)
	if err != nil {
		return err
	}
	defer kv.Close() //nolint:errcheck // all was written
	if id, err := loadIdentity(cfg.DataDir, cfg.NodeID); err != nil {
		return err
	} else if id.ClusterID != "" && id.ClusterID != st.ClusterID() {
		return fmt.Errorf(
			"this node belonged to another cluster on etcd, and would not join this one: delete %s on every node that has one",
			identityPath(cfg.DataDir))
	}

	out, err := awaitNoLeader(ctx, cfg, kv)
	if err != nil {
		return explainMigrationError(ctx, kv, err)
	}
	if found := out.Found[0]; found != nil {
		return fmt.Errorf("the keys that begin with %s already hold a cluster with the members %v, and are not overwritten: "+
			"delete them (etcdctl del --prefix %s) if they are not needed, "+
			"or give this cluster another Etcd.Prefix", cfg.Prefix, decodeValue[clusterValue](found).Members, cfg.Prefix)
	}
	if found := out.Found[1]; found != nil {
		return cfg.leaderActiveError(found)
	}

	err = stateUpload{
		state:      st,
		clusterID:  st.ClusterID(),
		epoch:      epoch,
		offline:    true,
		onProgress: progress,
	}.write(ctx, cfg, kv, datadir.RandomID(), log)
	if errors.Is(err, errReload) {
		return errors.New("another process has written to the same keys: is a node still running?")
	}
	return explainMigrationError(ctx, kv, err)
}

// awaitNoLeader reads the cluster key and the leader key, in that order. If only the leader key
// exists, it waits for as long as the lease of a killed process can last.
func awaitNoLeader(ctx context.Context, cfg Config, kv kv) (txnResult, error) {
	for began := time.Now(); ; {
		var out txnResult
		err := retryWhileSlow(ctx, kv, func() (err error) {
			out, err = kv.Txn(ctx, nil, []txnOp{get(keyCluster), get(keyLeader)}, nil)
			return err
		})
		if err != nil {
			return out, err
		}
		hasOnlyLeaderKey := out.Found[0] == nil && out.Found[1] != nil
		timedOut := time.Since(began) > max(cfg.TTL, importTTL)+time.Second
		if !hasOnlyLeaderKey || timedOut || !retry.Sleep(ctx, etcdRetryDelay) {
			return out, nil
		}
	}
}

func (c Config) leaderActiveError(leader *keyValue) error {
	return fmt.Errorf("%s holds the leader's lease: stop all nodes; if none is running, wait %v for the lease to expire",
		decodeValue[leaderValue](leader).Node, max(c.TTL, importTTL))
}

// connectEtcd returns cfg with its defaults, and a client for a process that is no member of the
// cluster.
func connectEtcd(cfg Config, log hclog.Logger) (Config, kv, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return cfg, nil, err
	}
	if cfg.testKV != nil {
		return cfg, cfg.testKV, nil
	}
	return cfg, newClient(cfg, log), nil
}

// migrationTimeout is how long a migration retries an etcd that accepts connections but responds
// too slowly.
const migrationTimeout = 15 * time.Second

// retryWhileSlow repeats call while etcd accepts connections but does not respond in time.
func retryWhileSlow(ctx context.Context, kv kv, call func() error) error {
	for began := time.Now(); ; {
		err := call()
		c, isReal := kv.(*client)
		if err == nil || !isReal || !isTransportError(err) || time.Since(began) > migrationTimeout {
			return err
		}
		canConnect := c.explainDial(ctx, c.endpoints[c.preferred.Load()].url).IsZero()
		if !canConnect || !retry.Sleep(ctx, etcdRetryDelay) {
			return err
		}
	}
}

// explainMigrationError rewords err for an operator, with its cause and remedy.
func explainMigrationError(ctx context.Context, kv kv, err error) error {
	c, isReal := kv.(*client)
	if err == nil || !isReal {
		return err
	}
	e := c.endpoints[c.preferred.Load()]
	return fmt.Errorf("%s: %s", e.url, c.explain(ctx, e.url, err).String())
}

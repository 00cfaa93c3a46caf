package etcdnode

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// stateUpload writes a whole state to etcd.
type stateUpload struct {
	state              *state.State
	clusterID          string
	epoch              state.Epoch
	clusterKeyRevision int64              // last modification of the existing cluster key; 0 if there is none
	localLease         int64              // lease of a leader key that this process has left; 0 if there is none
	onProgress         func(done, of int) // receives the number of finished transactions; may be nil
	offline            bool               // no node runs, so existing close requests are leftovers, and are deleted
}

// write takes the leader key, and writes the state in several transactions. It deletes the cluster
// key first and writes it last, so that all nodes treat an unfinished upload as an empty prefix.
// Pending close requests that etcd already holds are kept.
func (u stateUpload) write(ctx context.Context, cfg Config, kv kv, process string, log hclog.Logger) error {
	renewedAt := time.Now()
	wantedTTL := cfg.TTL
	if u.offline {
		wantedTTL = max(wantedTTL, importTTL)
	}
	lease, ttl, err := kv.Grant(ctx, wantedTTL)
	if err != nil {
		return err
	}
	defer revokeLease(kv, log, lease)

	leader := leaderValue{Node: cfg.NodeID, Process: process, TTL: int(ttl / time.Second)}
	keyIsFree := ifLeaderLease(u.localLease)
	if u.localLease == 0 {
		keyIsFree = ifCreatedAt(keyLeader, 0)
	}
	out, err := kv.Txn(ctx, []txnCondition{keyIsFree, ifModifiedAt(keyCluster, u.clusterKeyRevision)},
		[]txnOp{{kind: opPut, key: keyLeader, value: encodeJSON(leader), lease: lease}, remove(keyCluster)}, nil)
	if err != nil {
		return err
	}
	if !out.OK {
		return errReload // another node is uploading, or has done so
	}

	leaderRevision := out.Revision
	guard := []txnCondition{ifLeaderLease(lease), ifModifiedAt(keyCluster, 0)}
	retired, _ := cfg.Machines.Retired() // without these keys, a retired machine could win the first election
	steps := append(u.steps(), splitIntoTxns(putRetired(retired...))...)
	for i, ops := range steps {
		if u.onProgress != nil {
			u.onProgress(i, len(steps))
		}
		if time.Since(renewedAt) > ttl/4 {
			renewedAt = time.Now()
			if _, err := kv.Renew(ctx, lease); err != nil {
				return err
			}
		}
		out, err := kv.Txn(ctx, guard, ops, nil)
		// Repeating the transaction is harmless.
		for began := time.Now(); err != nil && time.Since(began) < ttl/2 && retry.Sleep(ctx, txnRetryDelay); {
			kv.Renew(ctx, lease) //nolint:errcheck // the guard detects a lost lease
			out, err = kv.Txn(ctx, guard, ops, nil)
		}
		if err != nil {
			return err
		}
		if !out.OK {
			return errReload
		}
	}

	return u.finish(ctx, cfg, kv, guard, leaderRevision)
}

// finish writes the control keys, which makes the upload take effect, and deletes the leader key.
func (u stateUpload) finish(ctx context.Context, cfg Config, kv kv, guard []txnCondition, leaderRevision int64) error {
	finalOps := []txnOp{
		put(keyEpoch, encodeJSON(epochValue{Number: u.epoch.Number, Node: u.epoch.Node})),
		put(keyCluster, encodeJSON(clusterValue{ID: u.clusterID, Format: layoutVersion, Members: cfg.memberLines()})),
		put(keyCommit, encodeJSON(commitValue{Term: leaderRevision})),
		remove(keyHandover), remove(keyLeader),
	}
	if u.offline { // spares the first node the wait for a possible former leader
		finalOps[3] = put(keyHandover, encodeJSON(handoverValue{}))
	}
	out, err := kv.Txn(ctx, guard, finalOps, nil)
	if err != nil { // the transaction may have been applied nevertheless
		var found txnResult
		if found, err = kv.Txn(ctx, nil, []txnOp{get(keyCluster)}, nil); err == nil {
			out.OK = found.Found[0] != nil && string(found.Found[0].Value) == string(finalOps[1].value)
		}
	}
	if err == nil && !out.OK {
		err = errReload
	}
	return err
}

// deletions returns the operations that delete the old keys which the upload might not overwrite.
func (u stateUpload) deletions() []txnOp {
	ops := []txnOp{remove(keyCommit)}
	for _, path := range append(state.RemovablePartPaths(), dirBase, dirDelta) {
		switch {
		case path == dirOutbox && !u.offline: // other nodes may be accepting close requests
		case strings.HasSuffix(path, "/"):
			ops = append(ops, txnOp{kind: opDeletePrefix, key: path})
		default:
			ops = append(ops, remove(path))
		}
	}
	return ops
}

// steps returns the transactions that write the state's parts. The first deletes the old keys.
func (u stateUpload) steps() [][]txnOp {
	var parts []state.Stored
	for _, part := range u.state.StoredParts() {
		parts = append(parts, u.state.ExportPart(part))
	}
	// Only pending requests have an Order.
	slices.SortStableFunc(parts, func(a, b state.Stored) int { return cmp.Compare(a.Order, b.Order) })

	var ops []txnOp
	for _, st := range parts {
		part := st.Part
		if part.Kind == state.PartPipeline {
			info, _ := u.state.Pipeline(part.Pipeline)
			st.Content = pipelineValue{store: part.Pipeline, deliveredCount: info.Remembered, content: st.Content}.encode()
		}
		ops = append(ops, put(partKey(part, part.Pipeline), st.Content))
	}
	for _, info := range u.state.Pipelines() {
		ops = append(ops, putShards(u.state, info.Name, info.Name)...)
	}
	return append([][]txnOp{u.deletions()}, splitIntoTxns(ops)...)
}

// Limits of one transaction; etcd's own are 128 operations and 1.5 MiB.
const (
	maxTxnOps   = 100
	maxTxnBytes = 1 << 20
)

// splitIntoTxns groups ops into transactions. Each pending request starts a new transaction, so
// that the revisions preserve the order of the requests.
func splitIntoTxns(ops []txnOp) [][]txnOp {
	var steps [][]txnOp
	var step []txnOp
	size := 0
	flush := func() {
		if len(step) > 0 {
			steps = append(steps, step)
		}
		step = nil
		size = 0
	}
	for _, o := range ops {
		if len(step) >= maxTxnOps || size+len(o.value) > maxTxnBytes || strings.HasPrefix(o.key, dirOutbox) {
			flush()
		}
		step = append(step, o)
		size += len(o.value) + len(o.key)
	}
	flush()
	return steps
}

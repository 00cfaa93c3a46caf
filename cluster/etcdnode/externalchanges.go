package etcdnode

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// externalChange is the notice about keys that were changed by hand or by another program.
type externalChange struct {
	text string
	at   time.Time
}

// handleExternalChange reports keys that were changed by hand or by another program. If this node
// leads, it reverts them.
func (n *Node) handleExternalChange(keys []string) {
	now := time.Now()
	n.lastExternalChange.Store(&externalChange{
		at: now,
		text: fmt.Sprintf("Keys in etcd were changed by hand at %s (%s%s), and put back.",
			now.UTC().Format("15:04 UTC"), n.cfg.Prefix, strings.Join(keys[:min(3, len(keys))], ", "+n.cfg.Prefix)),
	})
	n.log.Error("keys in etcd were changed by something other than scomconnector; putting them back",
		"count", len(keys), "first", keys[0])
	if t := n.term.Load(); t != nil {
		t.queueRevert(keys)
	}
}

// queueRevert makes the term's writer goroutine revert keys that were changed externally.
func (t *term) queueRevert(keys []string) {
	t.mu.Lock()
	t.keysToRevert = append(t.keysToRevert, keys...)
	t.mu.Unlock()
	retry.Wake(t.revertSignal)
}

// revertExternalChanges overwrites the externally changed keys with this node's version.
func (t *term) revertExternalChanges() {
	t.mu.Lock()
	keys := t.keysToRevert
	t.keysToRevert = nil
	t.mu.Unlock()

	batch := writeBatch{term: t}
	control := t.follower.replica.controlKeys()
	for _, key := range keys {
		dir, rest, _ := strings.Cut(key, "/")
		switch machine, retired := t.follower.cfg.Machines.FindRetired(rest); {
		case dir+"/" == dirRetired && retired:
			batch.extraOps = append(batch.extraOps, putRetired(machine)...)
		case key == keyCluster && control.cluster != nil:
			batch.extraOps = append(batch.extraOps, put(key, control.cluster.Value))
		case key == keyEpoch && control.epoch != nil:
			batch.extraOps = append(batch.extraOps, put(key, control.epoch.Value))
		case dir+"/" == dirBase, dir+"/" == dirDelta, dir+"/" == dirParked:
			store, _, ok := strings.CutLast(rest, "/")
			if name := pipelineOf(t.draft.stores, store); ok && name != "" && !slices.Contains(batch.rewrites, name) {
				batch.rewrites = append(batch.rewrites, name)
				batch.parts = append(batch.parts, state.Part{Kind: state.PartPipeline, Pipeline: name})
			}
		default:
			if p, err := state.ParsePart(key); err == nil && !slices.Contains(batch.parts, p) {
				batch.parts = append(batch.parts, p)
			} else if err != nil && !isControlKey(key) {
				batch.extraOps = append(batch.extraOps, remove(key))
			}
		}
	}

	t.stopOnError(batch.write())
}

package folder

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
)

// Identity is the content of identity.json: whose data the folder holds, and the decisions that
// must survive a crash.
type Identity struct {
	NodeID      string `json:"NodeID"`
	Incarnation string `json:"Incarnation"` // random; renewed by a wipe or a join, but not by a restart
	StartCount  uint64 `json:"Start"`       // incremented at each start; reveals a restored copy
	// ClusterID and Epoch duplicate the replicated state, because a restarted node must reject a
	// foreign cluster before it has replayed its log. ClusterID is set before Raft first starts.
	ClusterID string      `json:"ClusterID"`
	Epoch     state.Epoch `json:"Epoch"`
	// CleanStop is true if the last process stopped as planned.
	CleanStop bool `json:"Clean"`
	// Forced is an epoch that this node has decided to begin, until its first term is committed. It
	// is saved first, so that the next start can finish the job.
	Forced ForcedEpoch `json:"Forced"`
	// ClaimEpoch is the epoch that this node last tried to claim, and ClaimID is the ID in that
	// claim. Both are saved before the claim is made, so that a won claim is not forgotten. An
	// older copy of the folder lacks them, and so cannot use the claim.
	ClaimEpoch uint64 `json:"Claiming"`
	ClaimID    string `json:"ClaimID"`
	// CatchUpIndex is the leader's commit index at the time this node joined, or 0 once the log has
	// reached it or this node has taken over. Until then the log is incomplete, and may name only
	// former members.
	CatchUpIndex uint64 `json:"Arrival"`
	// Wiping is true while the store is being replaced with an empty one. The next start finishes
	// that.
	Wiping bool `json:"Wiping"`
	// LastSeen describes the other members' data folders, by NodeID.
	LastSeen map[string]LastSeen `json:"Seen"`
	// Forks are the epochs that were begun on this folder, newest last. See ContinuedFrom.
	Forks []fork `json:"Forks,omitempty"`
	// SpareArchive names an archive that is dropped once this node has joined again. Until then it
	// is the node's only copy of the data.
	SpareArchive string `json:"Spare,omitempty"`
}

// fork records that Epoch was begun on this folder, after the epoch Before, with the log up to the
// index Last.
type fork struct {
	Epoch  state.Epoch `json:"Epoch"`
	Before state.Epoch `json:"Before"`
	Last   uint64      `json:"Last"`
}

// maxForks limits Identity.Forks. A node that was away for more epochs than this sends more than
// necessary when it rejoins.
const maxForks = 32

// addFork appends f, and replaces an earlier attempt at the same epoch whose first term was not
// committed. Raft may have run alone since such an attempt, and the entries that it wrote do not
// belong to the epoch Before. Among the attempts to leave that epoch, the lowest Last therefore
// counts.
func (id *Identity) addFork(f fork) {
	for _, earlier := range id.Forks {
		if earlier.Before == f.Before {
			f.Last = min(f.Last, earlier.Last)
		}
	}
	id.Forks = append(slices.DeleteFunc(slices.Clone(id.Forks), func(o fork) bool { return o.Epoch == f.Epoch }), f)
	id.Forks = id.Forks[max(0, len(id.Forks)-maxForks):]
}

// ContinuedFrom reports whether this folder held the log at least up to lastIndex when it left the
// given epoch.
func (id Identity) ContinuedFrom(epoch state.Epoch, lastIndex uint64) bool {
	current := id.Epoch
	for _, f := range slices.Backward(id.Forks) {
		switch {
		case f.Epoch != current:
			continue
		case f.Last < lastIndex:
			return false
		case f.Before == epoch:
			return true
		}
		current = f.Before
	}
	return false
}

// ForcedEpoch is an epoch begun by force.
type ForcedEpoch struct {
	Epoch   state.Epoch    `json:"Epoch"`
	Reason  cluster.Reason `json:"Why"`
	Recover bool           `json:"Recover"` // Raft's configuration must be replaced with this node alone
}

// Pending reports whether there is an epoch to begin.
func (f ForcedEpoch) Pending() bool { return f.Epoch != state.Epoch{} }

// Clone returns a copy with its own LastSeen map.
func (id Identity) Clone() Identity {
	id.LastSeen = maps.Clone(id.LastSeen)
	return id
}

// wiped returns the identity of the folder after a wipe. It keeps LastSeen and SpareArchive. It
// also keeps StartCount, which must never decrease: it shows whether the node has restarted since
// it entered maintenance.
func (id Identity) wiped() Identity {
	fresh := newIdentity(id.NodeID)
	fresh.LastSeen = id.LastSeen
	fresh.StartCount = id.StartCount
	fresh.SpareArchive = id.SpareArchive
	return fresh
}

func newIdentity(nodeID string) Identity {
	return Identity{NodeID: nodeID, Incarnation: datadir.RandomID()}
}

// folderFormat is the version of the data folder as a whole. A release that finds a higher one
// reports that and changes nothing. Raise it only for a change that an older release would get
// wrong.
const folderFormat = 1

// identityFile is the envelope of identity.json.
type identityFile struct {
	Identity json.RawMessage `json:"Identity"`
	Sum      uint32          `json:"Sum"`    // the CRC-32 of Identity
	Format   int             `json:"Format"` // missing in the earliest folders, which have format 1
}

func (id Identity) encode() ([]byte, error) {
	body, err := json.Marshal(id)
	if err != nil {
		return nil, err
	}
	return json.Marshal(identityFile{Identity: body, Sum: crc32.Checksum(body, castagnoli), Format: folderFormat})
}

func decodeIdentity(data []byte) (Identity, error) {
	var f identityFile
	if err := json.Unmarshal(data, &f); err != nil {
		return Identity{}, fmt.Errorf("it cannot be read: %w", err)
	}
	if f.Format > folderFormat {
		return Identity{}, ErrNewerFormat
	}
	if crc32.Checksum(f.Identity, castagnoli) != f.Sum {
		return Identity{}, errors.New("its checksum is wrong")
	}
	var id Identity
	if err := json.Unmarshal(f.Identity, &id); err != nil {
		return Identity{}, fmt.Errorf("it cannot be read: %w", err)
	}
	return id, nil
}

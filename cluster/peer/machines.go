package peer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
)

// MachineFile is the file in DataDir that holds the machine's ID and the retired machines.
const MachineFile = "machine.json"

// saveTimeout limits a write of the file, so that a hung disk cannot keep the process from exiting.
const saveTimeout = 5 * time.Second

// Machine stands for a node's DataDir, from its first start until an operator empties it. Only ID
// identifies it: names and addresses are reused, and the Raft Incarnation changes at each automatic
// rejoin.
type Machine struct {
	ID string `json:"ID"`
	cluster.Member
	// The ClusterAddress of each other Primary or Secondary in its node.json.
	Partners  []string           `json:"Partners,omitempty"`
	Retired   cluster.Retirement `json:"Retired,omitempty"`
	RetiredAt time.Time          `json:"RetiredAt,omitzero"`
}

// machineFile is the content of MachineFile.
type machineFile struct {
	ID      string             `json:"ID"`
	NodeID  string             `json:"NodeID"`
	Seen    map[string]Machine `json:"Seen"`    // by NodeID: the last machine that has joined under that name
	Retired []Machine          `json:"Retired"` // only grows
	// When a process of this node last completed minPartnerContact with another Primary or Secondary.
	PartnerAt time.Time `json:"PartnerAt,omitzero"`
}

func (f *machineFile) findRetired(id string) (Machine, bool) {
	if i := slices.IndexFunc(f.Retired, func(m Machine) bool { return m.ID == id }); i >= 0 {
		return f.Retired[i], true
	}
	return Machine{}, false
}

// Machines holds this machine's ID and the machines that have left its cluster. It is safe for
// concurrent use. Port.AnnounceRetirements saves each change.
type Machines struct {
	path string // empty if nothing is saved

	writeLock chan struct{} // holds a token during a write; guards saved
	saved     []byte        // the file's content on disk

	mu      sync.Mutex // guards the fields below; never held during I/O
	file    machineFile
	changed chan struct{} // closed and replaced at each change of file
}

// NewMachines returns the Machines of a new machine, kept only in memory.
func NewMachines(nodeID string) *Machines {
	return &Machines{
		writeLock: make(chan struct{}, 1), changed: make(chan struct{}),
		file: machineFile{ID: datadir.RandomID(), NodeID: nodeID, Seen: map[string]Machine{}},
	}
}

// LoadMachines reads MachineFile from dir, and writes nothing. If the file is missing or is another
// node's, the machine is new.
func LoadMachines(dir, nodeID string) (*Machines, error) {
	ms := NewMachines(nodeID)
	ms.path = filepath.Join(dir, MachineFile)
	text, err := os.ReadFile(ms.path)
	if errors.Is(err, fs.ErrNotExist) {
		return ms, nil
	}
	if err != nil {
		return nil, datadir.ExplainUnusable(dir, err)
	}

	var stored machineFile
	if err := json.Unmarshal(text, &stored); err != nil || stored.ID == "" || stored.NodeID == "" || stored.Seen == nil {
		return nil, fmt.Errorf("%s is damaged: delete it, unless this machine was removed from its cluster or replaced",
			ms.path)
	}
	if stored.NodeID == nodeID { // two nodes must never share an ID, even if one was made from a copy of the other
		ms.file = stored
		ms.saved = text
	}
	return ms, nil
}

// Save writes the file if it has changed. The caller must have locked DataDir.
func (ms *Machines) Save() error {
	if ms.path == "" {
		return nil
	}
	done := make(chan error, 1)
	go func() { done <- ms.write() }()
	if finished, err := datadir.AwaitWrite(done, saveTimeout); finished {
		return err
	}
	return fmt.Errorf("write %s: the disk does not respond", ms.path)
}

func (ms *Machines) write() error {
	ms.writeLock <- struct{}{}
	defer func() { <-ms.writeLock }()

	ms.mu.Lock()
	text, err := json.Marshal(ms.file)
	ms.mu.Unlock()
	if err != nil || bytes.Equal(text, ms.saved) {
		return err
	}
	if err := datadir.Replace(ms.path, text); err != nil {
		return err
	}
	ms.saved = text
	return nil
}

// ID returns this machine's ID, which never changes.
func (ms *Machines) ID() string { return ms.file.ID }

// Retired returns the retired machines, and a channel that is closed when the list may have grown.
// The caller must not change the list.
func (ms *Machines) Retired() (all []Machine, changed <-chan struct{}) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return slices.Clip(ms.file.Retired), ms.changed
}

// FindRetired returns the machine with this ID if it is retired.
func (ms *Machines) FindRetired(id string) (Machine, bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.file.findRetired(id)
}

// IsRetired reports whether the machine with this ID is retired.
func (ms *Machines) IsRetired(id string) bool {
	_, retired := ms.FindRetired(id)
	return retired
}

// LastSeen returns the last machine that has joined under this name.
func (ms *Machines) LastSeen(nodeID string) (Machine, bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m, seen := ms.file.Seen[nodeID]
	return m, seen
}

// RetirementOf returns how the member's machine was retired. It is empty if no machine was retired
// under that name and address, or if another machine has joined under the name since.
func (ms *Machines) RetirementOf(member cluster.Member) cluster.Retirement {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	last, seen := ms.file.Seen[member.NodeID]
	_, lastIsRetired := ms.file.findRetired(last.ID)
	notSuperseded := !seen || lastIsRetired
	for _, m := range slices.Backward(ms.file.Retired) {
		if m.NodeID == member.NodeID && m.ClusterAddress == member.ClusterAddress && notSuperseded {
			return m.Retired
		}
	}
	return ""
}

// CheckRemoval rejects the removal of a running member whose machine is unknown, because that
// member would not stop by itself.
func (ms *Machines) CheckRemoval(status MemberStatus) error {
	last, seen := ms.LastSeen(status.NodeID)
	machineIsUnknown := !seen || last.ID != status.Machine
	if status.IsReachable() && machineIsUnknown {
		return fmt.Errorf("%s has not joined yet: stop it first", status.NodeID)
	}
	return nil
}

// Remove retires the last machine that has joined under this name, and saves the file. members are
// all members that this node knows.
func (ms *Machines) Remove(nodeID string, members []cluster.Member) error {
	now := time.Now().UTC()
	if m, seen := ms.LastSeen(nodeID); seen {
		m.Retired = cluster.Removed
		m.RetiredAt = now
		ms.AddRetired(m)
	}
	if member, known := cluster.FindMember(members, nodeID); known && ms.RetirementOf(member) == "" {
		// No machine has joined at that address, so the ID is made up. The entry only shows the
		// other nodes which member was removed.
		ms.AddRetired(Machine{
			ID:        datadir.RandomID(),
			Member:    member,
			Partners:  partnersOf(nodeID, members),
			Retired:   cluster.Removed,
			RetiredAt: now,
		})
	}
	return ms.Save()
}

// AddRetired adds machines to the retired list. It skips those that are listed or have no ID.
func (ms *Machines) AddRetired(retired ...Machine) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	for _, m := range retired {
		if _, known := ms.file.findRetired(m.ID); !known && m.ID != "" {
			ms.file.Retired = append(ms.file.Retired, m)
			ms.notify()
		}
	}
}

func (ms *Machines) setSeen(m Machine) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.file.Seen[m.NodeID] = m
	ms.notify()
}

func (ms *Machines) partnerAt() time.Time {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.file.PartnerAt
}

func (ms *Machines) recordPartner() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.file.PartnerAt = time.Now().UTC()
	ms.notify()
}

// notify wakes the goroutines that wait for a change. The caller holds ms.mu.
func (ms *Machines) notify() {
	close(ms.changed)
	ms.changed = make(chan struct{})
}

// partnersOf returns the addresses of the node's partners: the other members that are not
// witnesses.
func partnersOf(nodeID string, members []cluster.Member) (addresses []string) {
	for _, m := range members {
		if m.NodeID != nodeID && m.Role != cluster.Witness {
			addresses = append(addresses, m.ClusterAddress)
		}
	}
	return addresses
}

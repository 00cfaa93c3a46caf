package cluster

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/human"
)

// Coordinator is one node's access to the cluster. Its methods may be called concurrently.
type Coordinator interface {
	// Run serves until ctx ends or the node fails. The error says why, and the process must then
	// exit.
	//
	// For each term that this node wins, Run calls lead once the TermStart is committed, unless the
	// node is a witness or in maintenance. The context of lead ends with the term, and normally
	// before another node can begin a new term; a takeover without a claim is one exception. If
	// lead returns earlier, Run hands leadership over if it can, and otherwise calls lead again.
	// Calls of lead never overlap. A node that exits abandons a call that hangs.
	Run(ctx context.Context, lead func(context.Context, Term) error) error
	// Propose commits op with the leader's token, and works on any node. It waits for a leader
	// until ctx ends, and then returns ErrNoLeader. It may return a Stall without waiting. After
	// ErrUnknownOutcome, op may or may not be committed. A rejection by the state machine is in the
	// result's Err.
	Propose(ctx context.Context, op state.Op) (state.Result, error)
	// View returns this node's view of the cluster, which may be stale.
	View() View
	// Transfer hands leadership to the named node, and works on any node. The leader first finishes
	// its work in progress (see Term.Finish). Transfer returns once the new TermStart is committed
	// on this node. It fails, with a reason and a remedy, if the target has no vote, is behind, is
	// out of contact, is a witness or is in maintenance.
	Transfer(ctx context.Context, nodeID string, why Reason) error
	// Health returns the latest measurements, without calling another node.
	Health() Health
}

// Term is one uninterrupted period in which this node is the leader.
type Term struct {
	Token state.Token
	// Propose commits op with this term's token. After the term, ErrTermOver is returned either as
	// the error or in the result. Propose may block until ctx ends, and then returns
	// ErrUnknownOutcome if the command was already in flight.
	Propose func(ctx context.Context, op state.Op) (state.Result, error)
	// Finish is closed before a planned end of the work, for example for a handover. The lead
	// function must then finish its work in progress, start nothing new, and return. Its context
	// ends at most FinishTimeout later. Finish stays open if leadership is lost unexpectedly,
	// because nothing can be finished then.
	Finish <-chan struct{}
}

// FinishTimeout is how long the leader may take to finish its work before a planned handover.
const FinishTimeout = 4 * time.Second

// TermLabel names a term in the log lines that report its start or end on this node.
type TermLabel string

// Milestone exempts a line with this label from the log's suppression of repeated lines.
func (TermLabel) Milestone() {}

// Reason says why the leader changed. It is shown in the history of leader changes.
type Reason struct {
	Cause Cause  `json:"Cause"`
	Text  string `json:"Text"` // a clause for people: "asked for by alice", "primary was stopped"
}

// Cause classifies a change of leadership.
type Cause string

// The causes of a change of leadership. CauseTransfer and the causes after it are planned
// handovers.
const (
	CauseFormed         Cause = "formed"   // the first leader of a new cluster
	CauseReelected      Cause = "elected"  // the same node was elected again
	CauseRestart        Cause = "restart"  // an election after a planned stop had left no leader
	CauseLeaderLost     Cause = "lost"     // the previous leader was lost
	CauseTakeover       Cause = "takeover" // a node became leader by force, in a new epoch
	CauseAlone          Cause = "alone"    // the same node continues alone, in a new epoch
	CauseTransfer       Cause = "transfer"
	CauseMaintenance    Cause = "maintenance"
	CauseStop           Cause = "stop"
	CauseFailback       Cause = "failback"
	CauseDeliveryFailed Cause = "work"    // the previous leader could not deliver or commit
	CauseWitness        Cause = "witness" // a witness was elected, and passed leadership on
)

// IsHandover reports whether the previous leader handed over as planned, so that the new leader is
// certain to have all its data. It is false for CauseWitness, because a witness does not deliver.
func (c Cause) IsHandover() bool {
	return c == CauseTransfer || c == CauseMaintenance || c == CauseStop || c == CauseFailback || c == CauseDeliveryFailed
}

// Peers sends requests to the other members over the cluster port.
type Peers interface {
	// Request passes request to the member's request handler and returns the response. It waits
	// until ctx ends. The error is worded for an operator. If a connection breaks, the member may
	// receive the request twice.
	Request(ctx context.Context, nodeID string, request []byte) ([]byte, error)
}

// Streams opens connections to the other members over the cluster port.
type Streams interface {
	// Connect opens a new connection, which the member passes to the Accept function of its
	// configuration.
	Connect(ctx context.Context, nodeID string) (net.Conn, error)
}

// MemberAdmin holds the operator's commands that change a cluster's voters or members. With etcd,
// TakeOver always fails.
type MemberAdmin interface {
	// TakeOver makes this node the leader and only voter of a new epoch, although it has no quorum.
	// It returns once this node leads. by names the operator.
	//
	// A witness can take over only if no other node in contact has usable data. It then brings the
	// others up to date and hands over. TakeOver returns ErrLeaderAlive if a leader is reachable,
	// even with force. Without force it also fails if the TakeoverPreview has warnings.
	TakeOver(ctx context.Context, by string, force bool) error
	// Remove drops a member other than the leader, and retires its machine. It is idempotent.
	Remove(ctx context.Context, nodeID string) error
}

// Errors of proposals and takeovers.
var (
	ErrNoLeader       = errors.New("no leader is known")
	ErrTermOver       = state.ErrTermOver
	ErrUnknownOutcome = errors.New("the outcome of the proposal is unknown")
	// ErrOldMember rejects a command that the release of the leader, or of a member that may still
	// have to lead, cannot apply.
	ErrOldMember = errors.New("not while a member runs an older version")
	// ErrLeaderAlive rejects a takeover while there is a leader. Use a handover instead.
	ErrLeaderAlive = errors.New("the cluster has a leader")
	// ErrForceRequired rejects a takeover without force. The wrapping error adds the reasons.
	ErrForceRequired = errors.New("not without force")
)

// Role is a member's function in the cluster.
type Role string

// The roles that node.json can give a member.
const (
	Primary   Role = "Primary"
	Secondary Role = "Secondary"
	Witness   Role = "Witness"
)

// Member is one entry of Members in node.json.
type Member struct {
	NodeID         string `json:"NodeID"`
	Role           Role   `json:"Role"`
	ClusterAddress string `json:"ClusterAddress"` // HOST:PORT
	Url            string `json:"Url"`            // the member's API, for people and for links
}

// Host returns the host part of the member's ClusterAddress.
func (m Member) Host() string {
	host, _, _ := net.SplitHostPort(m.ClusterAddress) // the address was validated with the settings
	return host
}

// Label returns the member's name and host, for messages.
func (m Member) Label() string { return human.NodeWithHost(m.NodeID, m.Host()) }

// FindMember returns the member with this NodeID.
func FindMember(members []Member, nodeID string) (Member, bool) {
	for _, m := range members {
		if m.NodeID == nodeID {
			return m, true
		}
	}
	return Member{}, false
}

// View is the state of the cluster as one node sees it.
type View struct {
	NodeID string
	// State is live and safe to read concurrently; it may be newer than the rest of the view.
	State *state.State
	// Leader is the NodeID of the leader, or empty if none is known.
	Leader  string
	Leading bool // this node is doing the leader's work
	Token   state.Token
	Members []MemberView
	// WaitingFor is a sentence that says why this node cannot take part yet, or why no leader can
	// be elected. It is empty otherwise.
	WaitingFor string
	// Impasse classifies that situation, and Remedy is the text of its Advice. If both are empty,
	// the remedy follows from which members are in contact.
	Impasse Impasse
	Remedy  string
	// Alarm describes the faults of the cluster that only an operator can fix. See RaiseAlarm.
	Alarm       string
	AlarmCounts AlarmCounts
	// WaitingIsAlarm is true if Alarm includes the fault that WaitingFor describes.
	WaitingIsAlarm bool
	// Notice describes a recent fault that is already fixed, but that an operator should know of.
	Notice string
	// Loss is a recent, irrecoverable loss of data, or the zero value.
	Loss DataLoss
	// Stall says why nothing can be committed even if there is a leader, or is the zero value.
	Stall Stall
	// StartCount counts the starts of this node on its data folder. CleanStart is true if the
	// previous process stopped as planned.
	StartCount      uint64
	CleanStart      bool
	TakeoverPreview TakeoverPreview
	Archives        []Archive // newest first
}

// Stall says why this node can commit nothing at present, even if there is a leader. As an error,
// it means that nothing was changed.
type Stall struct {
	Impasse Impasse
	Text    string // a clause
	Remedy  string
	Since   time.Time
}

func (s Stall) Error() string { return s.Text }

// DataLoss describes committed state that is lost. The cluster continues without it.
type DataLoss struct {
	Text   string // a clause
	Remedy string
}

// TakeoverPreview says whether this node could take over by force, and at what risk.
type TakeoverPreview struct {
	// Possible is true if TakeOver would be attempted. Otherwise Rejection says why not.
	Possible  bool
	Rejection string
	// LastLeaderContact is this node's last contact with a leader, and so the age of its data. It
	// is zero if unknown, for example if there has been no contact since the node started.
	LastLeaderContact time.Time
	// Warnings are the reasons for which TakeOver requires force, worded for an operator.
	Warnings []string
	// AutomaticAt is when this node is due to take over by itself, or zero if it will not. A final
	// check may still prevent that takeover.
	AutomaticAt time.Time
	// InMaintenance is true if the data folder records this node as in maintenance, which prevents
	// an automatic takeover. After a restart, View.State may not show that yet. It is set only in a
	// pair whose PairTakeover is "availability".
	InMaintenance bool
}

// Archive is a copy of a node's own state, saved before the node took another node's state.
type Archive struct {
	Name  string
	At    time.Time
	Epoch state.Epoch
}

// ExportedState is the state of a stopped cluster, read for a move to the other backend.
type ExportedState struct {
	State *state.State
	Epoch state.Epoch // the highest epoch that the backend has recorded
	// Warnings tell an operator why State may be incomplete, or another node may have newer data.
	Warnings []string
}

// MemberView is one member as this node sees it.
type MemberView struct {
	Member
	// Suffrage is "voter", "nonvoter" or "none". With etcd, a member that could lead is a
	// "candidate".
	Suffrage     string
	Fault        string // why the member is out of contact; empty if it is in contact or was never called
	Epoch        state.Epoch
	StartCount   uint64
	LastContact  time.Time // zero if none since this process started; the current time for this node
	Applied      uint64    // log index; with etcd, a revision
	Version      string    // the program version in the member's greeting
	IsOlder      bool      // the member's release cannot apply all of this node's commands
	SpaceWarning string    // set if the member's disk is nearly full; worded for an operator
	Slowness     Slowness  // as reported by the member, while it is in contact
	// Unreachable says why the last attempt to open a connection to the member failed.
	Unreachable Unreachable
	// UnreachableMembers are the nodes that this member cannot reach, and ClaimFault says why it
	// cannot use ClaimDir. The etcd backend reports neither.
	UnreachableMembers []string
	ClaimFault         string
	// MembersHash is the hash of the Members that the member was started with. It is empty if
	// unknown and, with Raft, for this node.
	MembersHash string
	Retired     Retirement
}

// IsCandidate reports whether the member's suffrage allows it to become the leader.
func (m MemberView) IsCandidate() bool { return m.Suffrage == "voter" || m.Suffrage == "candidate" }

// Health holds the measurements of a node's backend.
type Health struct {
	Voters      int
	LastCommit  time.Time // when this node last applied a command; zero if none since the start
	CommitIndex uint64
	Applied     uint64
	// StateIndex is the position of the last change that View.State shows. It is comparable between nodes.
	StateIndex        uint64
	StoreWriteLatency time.Duration // how long the last write to the store took
	StoreFault        string        // why the store has failed; empty while it works
	LeaderSince       time.Time
	Slowness          Slowness
	// Lease and Endpoints are set only with etcd. Voters then counts the members in contact, and
	// CommitIndex and Applied are revisions.
	Lease     Lease
	Endpoints []EtcdEndpoint
}

// Slowness reports that a node has measured its machine as too slow for the cluster's timing. The
// zero value means that it is fast enough.
type Slowness struct {
	Text   string `json:"Text"` // completes "this machine ...", without a full stop
	Remedy string `json:"Do"`
}

// Lease describes the leader's lease. It is the zero value if the backend has none.
type Lease struct {
	TTL       time.Duration
	Remaining time.Duration // how long this node may lead without a renewal; 0 unless it leads
}

// EtcdEndpoint is the status of one etcd endpoint as this node sees it.
type EtcdEndpoint struct {
	URL       string
	Fault     string // why the endpoint is unusable, with the remedy; empty if it works
	Alarm     string // the alarms that etcd itself has raised
	Warning   string // a fault that is not urgent
	Version   string
	IsLeader  bool          // the endpoint leads the etcd cluster
	SizeBytes int64         // the size of its database
	Latency   time.Duration // how long the last response took
}

// IsFull reports whether etcd rejects writes because a database has reached its quota.
func (e EtcdEndpoint) IsFull() bool { return strings.Contains(e.Alarm, "NOSPACE") }

// ErrWitnessSettings rejects settings or a new mute from a witness. Whoever can change the settings
// can make the leader send any secret to any address.
var ErrWitnessSettings = errors.New("a witness cannot change the settings: use the Primary or the Secondary")

// MayChangeSettings reports whether members lists the node with a role other than Witness. The role
// that the node itself claims is not trusted.
func MayChangeSettings(members []Member, nodeID string) bool {
	m, listed := FindMember(members, nodeID)
	return listed && m.Role != Witness
}

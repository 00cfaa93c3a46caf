package health

import (
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/failover"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
	"scomconnector/poller/syncback"
	"scomconnector/poller/writeback"
	"scomconnector/publisher"
)

// Snapshot holds the inputs of a status, as of one moment.
type Snapshot struct {
	Node     *settings.Node
	Version  string // of the program
	LogLevel string

	View                cluster.View
	Cluster             cluster.Health
	LeaderSearch        LeaderSearch
	MembershipConflicts MembershipConflicts
	Settings            *settings.Cluster // in use; nil if there are none, or this release cannot read them
	// File is how this node's settings file relates to Settings. FileAdvice is the remedy for a
	// difference.
	File              settings.FileState
	FileAdvice        string
	EditedFiles       map[string]string // the FileAdvice of each other member whose file has an unapplied edit
	DataLostAt        time.Time         // when a single node found its data missing; zero once that is confirmed
	FreeBytes         int64             // on the disk that holds DataDir; -1 if unknown
	Certificates      []Certificate     // this node's, sorted by expiry
	CertificateErrors []string          // one for each unusable certificate file

	Titles             TitleFunc
	Outbox             v1.OutboxList
	ParkedCloses       []v1.ParkedRequest
	RejectedSenders    []v1.RefusedSender
	LostCloses         []alert.ID // see senders.Tracker.LostCloses
	FailedHandshakes   []v1.FailedHandshakes
	CredentialWarnings []string               // warnings about the tokens and secrets of all members
	UnusableTokens     []UnusableToken        // of all members
	SettingsErr        error                  // on a standby, why it could not use the settings as leader
	RejectedAccounts   []scom.RejectedAccount // on the leader, the accounts whose logons fail or get no result
	Mutes              []v1.Mute              // with counts only on the leader

	// The rest is empty on a node that does not lead.
	Pipelines       []Pipeline
	Consoles        []scom.ConsoleStatus // nil if nothing is known yet
	Endpoints       []Endpoint
	Writeback       writeback.Status
	SyncBacks       []syncback.Status
	PipelineBlocker PipelineBlocker
	Untold          Untold
	Failback        failover.FailbackStatus

	SecretMismatches   map[string]failover.SecretMismatch // by standby
	MemberCertificates map[string]Certificate             // by member; its first certificate to expire
	EtcdCertificates   map[string]netfault.Expiry         // by host and port
	StandbyProblems    map[string]failover.StandbyProblem // by standby
}

// Pipeline is the status of a running pipeline, with details about its source and destination.
type Pipeline struct {
	pipeline.Status
	IsAddedLater   bool           // its destination was not in the cluster's first settings
	PortWatched    bool           // its destination is down, and is retried as soon as its port opens
	FilteredAlerts []v1.HeldAlert // excluded by the Filter
	ExprFailures   uint64         // failed evaluations of expressions
	LastExprError  error
}

// Endpoint is the status of one address of a destination.
type Endpoint struct {
	publisher.EndpointStatus
	Destination, Type string // as in the settings
}

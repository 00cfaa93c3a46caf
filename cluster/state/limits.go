package state

import (
	"time"

	"scomconnector/poller/alert"
)

// Limits for proposals. Encode enforces them but decoding does not, so data that was written under
// a higher limit stays readable. A limit may be lowered if Merge can still hand over the stored
// data.
const (
	// MaxCommandBytes limits an encoded command, apart from a text of the settings. The raft library
	// advises against long entries, because heartbeats wait behind them.
	MaxCommandBytes = 64 << 10
	// MaxRequestBytes limits an encoded close request. SCOM's fields have 255 characters, and a few
	// requests must fit into a command.
	MaxRequestBytes = 16 << 10
	// MaxConfigBytes limits the text of the settings, which have room for several thousand hosts.
	// They change too rarely to delay heartbeats.
	MaxConfigBytes = 256 << 10
	// MaxNameBytes bounds the names of pipelines, nodes, clusters and management groups.
	MaxNameBytes = 255

	maxAlarmKindBytes = 64
	maxRequestIDBytes = 64      // the ID is part of a comment in SCOM
	maxRequestFields  = 32      // SCOM has twelve fields that may be changed
	maxMuteTextBytes  = 4 << 10 // host, alert, object, author and comment together; operator commands allow less
)

// Limits that apply when a command is applied. They must never change, because nodes of all
// releases must derive the same state from the same log. A different limit needs a new kind of
// command, or a command that carries the limit, as Accept does.
const (
	// MaxRemembered bounds one pipeline's delivered map; 500,000 entries take about 20 MB.
	MaxRemembered = 500_000
	// MaxParked and MaxParkedBytes bound one pipeline's parked entries, and also the parked close
	// requests. An operator must review each entry, and a thousand entries are most likely one
	// repeated fault.
	MaxParked      = 1000
	MaxParkedBytes = 16 << 20
	// MaxOutbox and MaxOutboxBytes bound the pending close requests. The settings may choose lower
	// limits.
	MaxOutbox      = 1_000_000
	MaxOutboxBytes = 1 << 30
	// MaxCompleted and CompletedRetention bound the completed close requests. These are kept for
	// display, and to recognise a repeated Idempotency-Key.
	MaxCompleted       = 1000
	CompletedRetention = 24 * time.Hour
	// MaxPipelines bounds the number of pipelines, including removed ones that are still kept.
	MaxPipelines = 64
	// MaxConfigVersions is the number of versions of the settings that are kept for a rollback.
	MaxConfigVersions = 20

	// maxMutes allows for 500 active mutes on each side of a split pair, and as many ended ones.
	maxMutes = 2000
	// maxRecords bounds the records of all tables. Removed ones count, but give way to new ones.
	maxRecords     = 10_000
	maxRecordBytes = 4 << 10

	maxSendRequests  = 1000 // per pipeline
	maxAlarmKinds    = 64   // raised alarms per pipeline; only a few kinds exist
	maxLeaderChanges = 100  // kept for display
	maxTextBytes     = 512  // a longer reason or author is truncated
	maxNotes         = 50   // merge notes kept for display
	maxNoteBytes     = 2048
	maxReasonBytes   = 1 << 10 // a longer response from SCOM to a close request is truncated
	// maxMaintenance bounds the nodes in maintenance. It is below maxNotes, because Merge adds a
	// note for each of them, besides its other notes.
	maxMaintenance = 32
	maxLogons      = 64             // pairs of account and secret
	logonRetention = 24 * time.Hour // counted from the later of LogonBlock.At and Until

	// bucketMillis is the granularity with which closed versions are forgotten.
	bucketMillis = 10_000
)

// RemovedPipelineRetention is how long a removed pipeline is kept, so that a pipeline that was
// removed by mistake can resume at its position. Its parked entries are kept as long, but do not
// affect the status.
const RemovedPipelineRetention = 7 * 24 * time.Hour

// Commands may carry only times that can be printed, in the years 0 to 9999. A bound is needed
// anyway, because the modification time and the resolution state of a delivered alert (see
// alert.Version) are packed together into 64 bits.
const (
	minMillis alert.Millis = -62_167_219_200_000
	maxMillis alert.Millis = 253_402_300_799_999
)

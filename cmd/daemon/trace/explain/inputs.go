package explain

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Inputs is the state of the cluster that an explanation needs in addition to the record.
type Inputs struct {
	LiveState
	Destinations []Destination // as configured
	Renames      []Rename      // oldest first
	// CloseRequests are the close requests that wait for SCOM. They have no Outcome yet.
	CloseRequests []record.Entry

	ManagementGroup string // the first part of a default signature
	Account         string // the account with which SCOM is read; empty if unknown
	// WebConsole is the address at which people open SCOM, or empty if it is unknown.
	WebConsole string

	// ParkedKey returns the key of an alert's parked entry.
	ParkedKey func(pipeline string, id alert.ID) (key string, ok bool)
	// Entry returns the alert's entry in the cluster state. Its version may have been delivered,
	// parked, withheld, or only attempted.
	Entry func(pipeline string, id alert.ID) ledger.Entry
	// Leaderless means that this node has no leader, so Entry may be out of date.
	Leaderless bool
	// DownServers are the servers that are failing now.
	DownServers []v1.NextTry
	// Lookup queries SCOM for one alert. LookupWithRule also looks up the alert's Workflow.
	Lookup, LookupWithRule func(id alert.ID) LookupResult
	// Summarised lists the alerts that a summary holds now.
	Summarised func(summary alert.ID) []v1.SummarisedAlert
	// MuteOf returns the mute whose ID is in the entry's Detail, if the node still has it. A weekly
	// window has an Until only if it was active at the entry's time.
	MuteOf func(e *record.Entry) (_ v1.Mute, known bool)
}

// Destination holds the settings and the state of one pipeline.
type Destination struct {
	Pipeline          string
	IsLAM             bool // it is Moogsoft
	MapsSignature     bool // its Mapping changes the signature
	SendsRepeatCounts bool // the setting SendRepeatCounts
	Groups            []string
	// Selection combines Filter, GlobalFilter, Groups and Computers in one text. It is empty if the
	// destination gets every alert.
	Selection        string
	Cursor, Floor    alert.Millis // FirstStart skips the changes before Floor
	LastPoll         alert.Millis // by the leader's clock; zero if unknown
	AddedAt          alert.Millis // when it first appeared in the settings; zero if unknown
	Restored         bool         // it comes from a backup, so it existed before AddedAt and Floor
	WaitsForSCOM     bool
	RateLimited      bool
	Behind           bool // changes are queued, and SCOM may have more that are unread
	SendsSkipped     bool // the open alerts from before Floor are sent after all
	IsPager          bool
	Pages            bool // it is a pager, or passes alerts on to one, as Moogsoft does
	InterruptsPeople bool // it is a pager, chat or ticket system
	EndsAtResolved   bool
	NeedsRefresh     bool // open alerts are repeated to it
	Vanished         int  // open alerts that SCOM no longer returns, and that wait for a confirmation
	removed          bool // it has entries, but is no longer in the settings

	RemindInterval             time.Duration // the setting RemindMinutes
	TracksRepeats              bool          // a rule's new fault is sent
	AcknowledgedStopsReminders bool
}

// Rename records that a version of the settings gave a pipeline a new name.
type Rename struct {
	From, To        string
	SettingsVersion uint64
}

// LiveState is the nodes' in-memory state that their records do not have yet.
type LiveState struct {
	Waiting     []QueuedChange // the queued changes that match the query's words
	MoreWaiting bool           // Waiting is truncated
	Missing     []record.MissingNode
}

// QueuedChange is a change in a pipeline's queue.
type QueuedChange struct {
	Pipeline string        `json:"Pipeline"`
	Version  alert.Version `json:"Version"`
	Facts    alert.Facts   `json:"Facts"`
	// It waits for the look-up of its rule, and may still be filtered out.
	AwaitsLookup bool `json:"Lookup,omitempty"`
}

// LookupResult is the result of querying SCOM for one alert.
type LookupResult struct {
	Responded     bool   `json:"Known"` // SCOM responded to all queries of the lookup
	Found         bool   `json:"Found"`
	FailureReason string `json:"Why"` // why the query was not made, or failed
	// Version and Facts are zero if the lookup returned no readable row.
	Version  alert.Version   `json:"Version"`
	Facts    alert.Facts     `json:"Facts"`
	Workflow *alert.Workflow `json:"Workflow,omitempty"`
	// Description is safe to display. It is set even if the look-up of the Workflow failed.
	Description string `json:"Description,omitempty"`
}

func (inputs *Inputs) isConfigured(pipeline string) bool {
	return slices.ContainsFunc(inputs.Destinations, func(d Destination) bool { return d.Pipeline == pipeline })
}

// currentName maps a pipeline's name in the given version of the settings to its name now. The
// version matters because a name may have been reused; 0 means that it is unknown.
func (inputs *Inputs) currentName(pipeline string, settingsVersion uint64) string {
	for _, r := range inputs.Renames {
		if pipeline != r.From {
			continue
		}
		predatesRename := settingsVersion != 0 && settingsVersion < r.SettingsVersion
		if predatesRename || !inputs.isConfigured(pipeline) {
			pipeline = r.To
		}
	}
	return pipeline
}

// destinationsOf returns the destinations of a stream.
func (inputs *Inputs) destinationsOf(stream string) []Destination {
	return slices.DeleteFunc(slices.Clone(inputs.Destinations), func(d Destination) bool {
		return streamOf(d.Pipeline) != stream
	})
}

// isMoogsoft reports whether "Moogsoft" names the pipeline's destination and no other.
func (inputs *Inputs) isMoogsoft(pipeline string) bool {
	stream := streamOf(pipeline)
	isLAM := false
	for i := range inputs.Destinations {
		d := &inputs.Destinations[i]
		if !d.IsLAM || streamOf(d.Pipeline) != stream {
			continue
		}
		if d.Pipeline != pipeline {
			return false
		}
		isLAM = true
	}
	return isLAM
}

// sentenceSubject names a pipeline's destination for the beginning of a sentence.
func (inputs *Inputs) sentenceSubject(pipeline string) string {
	if inputs.isMoogsoft(pipeline) {
		return "Moogsoft"
	}
	return "Destination " + destinationName(pipeline)
}

// sentenceObject names a pipeline's destination for use inside a sentence.
func (inputs *Inputs) sentenceObject(pipeline string) string {
	if inputs.isMoogsoft(pipeline) {
		return "Moogsoft"
	}
	return "destination " + destinationName(pipeline)
}

// A pipeline's name is STREAM/DESTINATION.
const (
	streamAlerts = "alerts"
	streamEvents = "events"
)

func streamOf(pipeline string) string {
	stream, _, _ := strings.Cut(pipeline, "/")
	return stream
}

func destinationName(pipeline string) string {
	_, name, _ := strings.Cut(pipeline, "/")
	return cmp.Or(name, pipeline)
}

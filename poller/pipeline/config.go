package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/mirror"
	"scomconnector/poller/window"
)

// The kinds of rows that a pipeline can carry. These values are also labels of the metrics.
const (
	StreamAlerts = "alerts"
	// StreamEvents carries SCOM's events, which are closed from the start. So there are no open
	// rows to send at the first start or to check periodically, and the ledger forgets each row
	// once the cursor has passed it.
	StreamEvents = "events"
)

// The values of Config.FirstStart, which selects the alerts that a new destination gets.
const (
	FirstStartOpen = "open" // all open alerts, and the changes within InitialLookback
	FirstStartNow  = "now"  // only changes from the first start on
)

// Config holds the settings of one pipeline. Start from Defaults: a zero duration means zero, not
// the default.
type Config struct {
	Name   string // unique among the pipelines, and displayed to operators
	Stream string // StreamAlerts or StreamEvents
	// Receiver is the destination's name, for messages. It is empty for Moogsoft.
	Receiver         string
	DestinationLabel string // how a sentence refers to the destination, such as "destination hook"

	Cycle       time.Duration // longest pause between two polls
	MinCycle    time.Duration // shortest pause between two polls
	Overlap     time.Duration // how far before the cursor (the time delivered up to) a full read begins
	SettleDelay time.Duration // how far the cursor stays behind SCOM's clock
	SliceWidth  time.Duration // initial time span of each query while catching up

	FirstStart      string        // FirstStartOpen or FirstStartNow
	InitialLookback time.Duration // how far back a new destination reads changes
	// EventsSince is the time, by SCOM's clock, at which a new cursor of StreamEvents begins. If it
	// is zero, the cursor begins InitialLookback before SCOM's first response.
	EventsSince alert.Millis

	MaxBatchEvents int
	// MaxBatchBytes limits the encoded events of a batch, counting one comma for each. The caller
	// has already subtracted the size of the request's envelope.
	MaxBatchBytes int

	ReconcileInterval time.Duration // time between two checks of all open alerts
	// ReconcileDelay is the least time until the first such check after a start or an outage of
	// SCOM, unless the check is urgent. SCOM's web consoles are busy right after a failover.
	ReconcileDelay time.Duration

	LowerBackoff, UpperBackoff time.Duration // bounds of the delay between retries
	// AmountOfTimeouts is how many consecutive failed polls raise the alarm about SCOM. If it is
	// below 1, only OutageAlertAfter applies.
	AmountOfTimeouts  int
	OutageAlertAfter  time.Duration // how long an outage lasts before it raises an alarm
	HeartbeatInterval time.Duration // 0 disables heartbeats
	NoSelfEvents      bool          // the destination has no place for alarms or heartbeats
	NoSharedAlarms    bool          // the destination gets only the alarms about itself

	// ReservedForErrors is how many entries of the delivered map (the last delivered version of
	// each alert) are kept free for new alerts of severity error. If a site has more open alerts
	// than the map can hold, these are the ones that it needs most.
	ReservedForErrors int

	// SendRepeatCounts enables sending changes that affect only the repeat count.
	SendRepeatCounts bool
	// Selective is set if the destination is sent only some alerts.
	Selective bool
	// HasGroups is set if the Source reads only the alerts of some SCOM groups, and UsesMaintenance
	// if the Filter tests maintenance mode. An alert's groups and its maintenance mode can change
	// without changing its LastModified.
	HasGroups, UsesMaintenance bool
	// UsesHost is set if an alert's host affects whether the alert is sent.
	UsesHost   bool
	IsCatchAll bool // its selection also depends on what other pipelines have sent

	// The rules for which changes are sent. decide.Policy describes each.
	LifeCycle         decide.LifeCycle
	Changes           decide.Changes
	Hold              time.Duration
	SendSkipped       bool
	RemindInterval    time.Duration
	SyncsAcknowledged bool

	// FormerReceivers are the checksums of the destination's last addresses or keys before the present one.
	FormerReceivers []string

	// SummariseAfter is summary.Config.Limit.
	SummariseAfter int

	// RequestsPerMinute is the limit that Deps.Pace enforces, or 0 if there is none.
	RequestsPerMinute int
}

// Defaults returns the values that apply where the settings files give none.
func Defaults() Config {
	return Config{
		Stream:            StreamAlerts,
		DestinationLabel:  "the destination",
		Cycle:             45 * time.Second,
		MinCycle:          time.Second,
		Overlap:           60 * time.Second,
		SettleDelay:       30 * time.Second,
		SliceWidth:        15 * time.Minute,
		FirstStart:        FirstStartOpen,
		InitialLookback:   24 * time.Hour,
		MaxBatchEvents:    500,
		MaxBatchBytes:     1 << 20,
		ReconcileInterval: 30 * time.Minute,
		ReconcileDelay:    30 * time.Second,
		LowerBackoff:      10 * time.Second,
		UpperBackoff:      360 * time.Second,
		AmountOfTimeouts:  -1,
		OutageAlertAfter:  300 * time.Second,
		ReservedForErrors: 50_000,
		SendRepeatCounts:  true,
	}
}

// MirrorConfig returns the settings of the Mirror that a pipeline with these settings follows.
func (c Config) MirrorConfig() mirror.Config {
	m := mirror.Config{
		Window: window.Config{
			Overlap:     c.Overlap,
			SettleDelay: c.SettleDelay,
			SliceWidth:  c.SliceWidth,
			Events:      c.Stream == StreamEvents,
		},
		Cycle:            c.Cycle,
		MinCycle:         c.MinCycle,
		LowerBackoff:     c.LowerBackoff,
		UpperBackoff:     c.UpperBackoff,
		OutageAlertAfter: c.OutageAlertAfter,
		PassInterval:     c.ReconcileInterval,
		PassDelay:        c.ReconcileDelay,
	}
	if c.HasGroups { // no poll shows that an object has joined or left a group
		m.PassInterval = watchInterval
	} else if c.Stream == StreamAlerts {
		m.StoreBytes = mirror.DefaultStoreBytes
	}
	return m
}

// newWindow returns the planner of the first polls for a pipeline that starts at pos.
func (c Config) newWindow(pos Position) *window.Window {
	w := c.MirrorConfig().Window
	w.InitialLookback = c.InitialLookback
	w.EventsSince = c.EventsSince
	w.FromNow = c.FirstStart == FirstStartNow
	w.ReadsBeforeFloor = c.LifeCycle.IsPager()
	w.DateFirst = c.Selective
	return window.New(w, window.Position{Started: pos.Started, Cursor: pos.Cursor, Floor: pos.Floor})
}

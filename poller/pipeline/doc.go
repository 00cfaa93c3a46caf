// Package pipeline decides about the alerts that a mirror.Mirror reads, and delivers them to one
// destination. The package cmd/daemon/delivery runs one Pipeline for each destination while its node is
// the leader. reader_rows.go shows what happens to one alert, and pipeline.go how a pipeline starts and
// stops. ports.go has the interfaces.
//
// # Guarantees
//
// A Pipeline lasts for one term of leadership: New, Run, and Drain before a planned handover. It
// begins at the committed cursor, the time up to which all changes are delivered. Any other
// progress is lost when the Pipeline stops. SCOM's database is the only queue, so there is no
// second queue that could be damaged.
//
// The order is always publish, then commit, so any event may be sent twice. That is harmless for
// Moogsoft, which merges events with the same signature. The delivered map, which holds a
// ledger.Entry for each alert, limits the duplicates to one batch per crash.
//
// # Reader and sender
//
// Two goroutines do the work. The reader (reader*.go) follows the pipeline's feed of the
// mirror, and queues its events (reader_batcher.go). The sender (sender*.go) posts a batch,
// commits it (sender_commit.go), and takes the next one. It also sends the connector's alarms and
// heartbeats (sender_selfevents.go). The pacer (pacer.go) holds a bounded number of events
// between the two.
//
// If events may have to queue, because of a rate limit or because each needs its own request, the
// pacer holds up to 10,000 events, and passes on the most urgent ones (pacer_order.go). Its batch is
// one request, or as many as may join those in flight (sender_overlap.go).
//
// # Failures
//
// A rejected event is retried or parked (set aside for an operator) as the package rejections
// decides (sender_retry.go), while other events continue. While the destination is certainly down,
// the sender waits (sender_outage.go). The reader then only counts the changes, and reads them again
// afterwards (reader_replay.go). A pager's reader first fills the pacer.
//
// SCOM may return a row up to half a minute after the row's timestamp. Three things handle that.
// The cursor stays Config.SettleDelay behind the console's clock. Full reads begin Config.Overlap
// before the cursor. And the reconcile (reader_reconcile.go, reader_missing.go, reader_vanished.go)
// compares all open alerts with all sent ones.
//
// # Which changes are sent
//
// Each row goes through reader_rows.go. The reader gathers the alert's ledger.Entry and the other
// inputs (reader_inputs.go), and decide.Policy.Decide returns an action and the next entry. All else
// that the reader remembers of an alert is in its watch (reader_watched.go). An alert that needs a
// decision when no poll returns it is read again by id (reader_rereads.go). Events that wait for a
// pager can be withdrawn (reader_withdraw.go).
//
// At pagers and chats, the package summary may then hold the alert back (reader_summaries.go).
//
// The entry also says whether the destination may have the alert. Its close is then sent whatever the
// operator's Filter says (sender_attempts.go).
//
// The delivered map has a size limit. The cursor stays before the oldest alert that does not fit,
// and the last entries are reserved for new errors (reader_capacity.go).
//
// Unless RemindMinutes is 0, an alert is sent again while its fault lasts. Pagers and chats
// always get a rule's fault that returns (reader_reminders.go). A destination that forgets open
// alerts gets them again every minute, from memory (sender_firing.go).
//
// The package writeback handles the opposite direction, from Moogsoft to SCOM.
package pipeline

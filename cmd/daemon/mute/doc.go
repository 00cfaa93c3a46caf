// Package mute says which alerts and alarms are muted at a given time.
//
// A mute comes from an operator's command, and is then in the replicated state, or from a weekly window in the settings. Both become a Rule.
// Nothing is written when a mute ends, and no pipeline restarts: the pipelines ask a Set, and reconcile when its answers change.
//
// An operator's mute is no setting. As one, it would fill the history of the settings, conflict with edits in a split pair, and end
// with the next config apply. It is no Filter either: after its end, a chat would get the closes of the alerts that came and went.
// So the close of an unsent alert is judged by when it closed, and an ended mute is kept for a while.
package mute

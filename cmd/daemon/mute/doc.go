// Package mute determines which alerts and alarms are muted at a given time. Package delivery
// passes a Set to each pipeline, and the packages operator and trace use the List. Read rule.go
// first, then list.go.
//
// A mute is either an operator's command, stored in the replicated state, or a weekly window in the
// settings. Both become a Rule. When a mute ends, nothing is written and no pipeline restarts. The
// pipelines query their Set, and reconcile when its results change.
//
// An operator's mute is not a setting, because it would fill the settings' history, conflict with
// edits in a split pair, and end with the next `config apply`. Nor is it a Filter, because after
// its end a chat would get the closes of alerts that opened and closed meanwhile. Instead, the
// close of an unsent alert is muted by its time of closing, and an ended mute is kept for
// Retention.
package mute

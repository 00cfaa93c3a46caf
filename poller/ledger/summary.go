package ledger

import "scomconnector/poller/alert"

// Summary is what is replicated of a summary; see package summary. Its delivery is an ordinary Entry,
// and each alert that it holds names it in Baseline.HeldBy.
type Summary struct {
	Number alert.SummaryNumber
	Kind   uint64 // a checksum of the properties that its alerts share
	Flaps  bool   // it stands for one monitor that keeps returning, and not for a storm
	// TemplateJSON is the alert from which its events are made. It is stored because the close
	// needs the same texts as the opening, even if all held alerts have ended during a restart.
	TemplateJSON  string
	Route         string // see alert.Alert.Route
	HasNews       bool   // it must be sent again, because of a new fault among its alerts
	Held          int    // how many alerts it holds
	HeldAtOpening int    // the number in a storm's title; zero until the summary is first sent
	// BeganAt and AdmitsUntil are by SCOM's clock. Until the latter, new alerts join a storm.
	BeganAt, AdmitsUntil alert.Millis
}

// EndedWhileHeld replaces Baseline.HeldBy once the alert has ended. It is the number of no summary.
const EndedWhileHeld alert.SummaryNumber = 1

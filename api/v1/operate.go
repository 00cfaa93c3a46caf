package v1

import "time"

// Settings is one version of the cluster-wide settings, as GET /api/v1/config shows it.
type Settings struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"`
	At      time.Time `json:"at"`
	// Text is SCOMConnectorConfig.json with its comments; what follows plain: is hidden.
	Text string `json:"text"`
	// Shortened: the caller lacks the operator token, so Text has no comments, and plain:(hidden) in place of sealed values.
	Shortened bool `json:"shortened,omitempty"`
}

// SettingsVersion is a version without its text.
type SettingsVersion struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"`
	At      time.Time `json:"at"`
}

// SettingsVersions lists the versions that are kept.
type SettingsVersions struct {
	Versions []SettingsVersion `json:"versions"` // newest first
}

// SettingsApplied answers PUT /api/v1/config.
type SettingsApplied struct {
	Version uint64 `json:"version"` // in use now; the same as before if the text was
	// Unchecked are the members that were out of contact, so that nobody knows whether they can use it.
	Unchecked []string `json:"unchecked"`
	Moves     []Move   `json:"moves,omitempty"`
	Warnings  []string `json:"warnings,omitempty"` // those of SettingsPreview
}

// SettingsPreview answers POST /api/v1/config/preview.
type SettingsPreview struct {
	// Warnings name each existing secret that would go to another host or proxy, and say if the text is a shortened one.
	Warnings []string `json:"warnings"`
	// Faults are reasons why the change would be refused. Applying it may find more.
	Faults []string `json:"faults,omitempty"`
	// Notes say which destinations are new, continue another one, or are removed.
	Notes []string `json:"notes,omitempty"`
	Moves []Move   `json:"moves,omitempty"`
}

// SettingsTested answers POST /api/v1/config/test.
type SettingsTested struct {
	Servers  []ServerTest `json:"servers"`            // those with a new address or secret
	Warnings []string     `json:"warnings,omitempty"` // those of SettingsPreview
}

// ServerTest is the test of one console, LAM or other destination, or of a new entry of Groups.
type ServerTest struct {
	Server string     `json:"server"`
	Result TestResult `json:"result"`
	Text   string     `json:"text"`
	// NeedsForce says that the settings should not be applied: the secret is rejected, unlike the one in use, or could lock the account.
	// An unknown group needs force too.
	NeedsForce bool `json:"needsForce"`
}

// TestResult is how a ServerTest has ended.
type TestResult string

// The results.
const (
	TestPassed   TestResult = "passed"
	TestRejected TestResult = "rejected" // the server refuses the secret or the account, or does not know the group
	TestFailed   TestResult = "failed"   // it is unreachable, or has another fault
	NotTested    TestResult = "not tested"
)

// PublicKeys answers GET /api/v1/config/public-keys: for which keys a secret of the settings must be encrypted.
type PublicKeys struct {
	Members []MemberKey `json:"members"` // without the witness, which needs no secrets
}

// MemberKey has one of PublicKey, Fault and Unanswered.
type MemberKey struct {
	Node       string `json:"node"`
	PublicKey  string `json:"publicKey,omitempty"`  // age1...
	Fault      string `json:"fault,omitempty"`      // why the member has no usable key
	Unanswered string `json:"unanswered,omitempty"` // why nothing is known: it is out of contact, or of an earlier release
	Replaced   bool   `json:"replaced,omitempty"`   // another member had the same key, and has replaced it
}

// ProxyPasswordOrder is the body of POST /api/v1/config/proxy-passwords.
type ProxyPasswordOrder struct {
	Key      string `json:"key"`                // of a SCOM server's password
	Password string `json:"password,omitempty"` // the new one, as sealed:...; without it, the answer has no references
}

// ProxyPasswords answers a ProxyPasswordOrder.
type ProxyPasswords struct {
	Proxies []ProxyPassword `json:"proxies"`
}

// ProxyPassword is a ProxyUrl that has the SCOM server's account, or that the node cannot read.
type ProxyPassword struct {
	Key       string `json:"key"`
	Reference string `json:"reference,omitempty"` // its value with the new password, as sealed:...
	Unchanged string `json:"unchanged,omitempty"` // why it cannot be given the new password
}

// ParkedList is all that is parked.
type ParkedList struct {
	Count   int           `json:"count"`
	Entries []ParkedEntry `json:"entries"` // newest first
}

// How a parked entry that was sent again has left the shelf.
const (
	RetryDelivered = "delivered" // a LAM has accepted it
	RetryOvertaken = "overtaken" // a newer state of the alert was delivered already, so nothing was sent
)

// ParkedRetried answers POST /api/v1/parked/{pipeline}/{key}/retry.
type ParkedRetried struct {
	Status string      `json:"status"` // RetryDelivered or RetryOvertaken
	Entry  ParkedEntry `json:"entry"`  // as it was
}

// ParkedPayload is one parked entry with what was refused.
type ParkedPayload struct {
	Entry ParkedEntry `json:"entry"`
	// Payload is the event, or the row of SCOM's, as it was; bytes that are not UTF-8 are replaced.
	Payload string `json:"payload"`
}

// Vanished is the answer of POST /api/v1/reconcile/confirm.
type Vanished struct {
	Vanished int `json:"vanished"`          // alerts that were held back for that word; a reconcile closes them now
	Skipped  int `json:"skipped,omitempty"` // alerts that were skipped after a restore, and stay unsent; summed over the destinations
}

// LogLevel is how much a node logs: OFF, FATAL, ERROR, WARN, INFO, DEBUG or ALL.
type LogLevel struct {
	Level string `json:"level"`
}

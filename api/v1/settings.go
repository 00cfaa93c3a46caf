package v1

import "time"

// Settings is one version of the cluster-wide settings. It is the response to GET /api/v1/config.
type Settings struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"` // who applied the version, and from where
	At      time.Time `json:"at"`
	// Text is the settings file, SCOMConnectorConfig.json, with its comments. Unencrypted secrets,
	// which begin with "plain:", are masked.
	Text string `json:"text"`
	// Shortened is set if parts of Text were removed because the caller is not an operator. Text
	// then lacks the file's comments, and encrypted ("sealed:") secrets are masked too, as
	// "plain:(hidden)".
	Shortened bool `json:"shortened,omitempty"`
}

// SettingsVersion identifies a version of the settings, without its text.
type SettingsVersion struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"`
	At      time.Time `json:"at"`
}

// SettingsVersions lists the versions of the settings that the cluster keeps.
type SettingsVersions struct {
	Versions []SettingsVersion `json:"versions"` // newest first
}

// SettingsApplied is the response to PUT /api/v1/config.
type SettingsApplied struct {
	Version uint64 `json:"version"` // the version now in use; unchanged if the text was already in use
	// Unchecked lists the members that were unreachable, and so could not check the new settings.
	Unchecked []string `json:"unchecked"`
	Moves     []Move   `json:"moves,omitempty"`    // destinations whose address or key has changed
	Warnings  []string `json:"warnings,omitempty"` // as in SettingsPreview
}

// SettingsPreview is the response to POST /api/v1/config/preview.
type SettingsPreview struct {
	// Warnings are risks of the change, for example that an existing secret would be sent to
	// another host or proxy, or that the text is a shortened copy (see Settings.Shortened).
	Warnings []string `json:"warnings"`
	// Faults are reasons why the change would be rejected. Applying the change may find more.
	Faults []string `json:"faults,omitempty"`
	// Notes list the destinations that are new, that are removed, or that take over the delivery
	// state of a destination with another name.
	Notes []string `json:"notes,omitempty"`
	Moves []Move   `json:"moves,omitempty"` // destinations whose address or key would change
	// ChangedKeys are the keys whose values would change, including those whose values are hidden.
	ChangedKeys []string `json:"changedKeys,omitempty"`
	// KeptSecrets has the keys whose secret "secret set" has replaced, each with the sealed value in
	// use. UnclearSecrets has the keys whose secret may be such an outdated secret.
	KeptSecrets    map[string]string `json:"keptSecrets,omitempty"`
	UnclearSecrets []string          `json:"unclearSecrets,omitempty"`
}

// SettingsTested is the response to POST /api/v1/config/test.
type SettingsTested struct {
	Servers  []ServerTest `json:"servers"`            // the servers that have a new address or secret
	Warnings []string     `json:"warnings,omitempty"` // as in SettingsPreview
}

// ServerTest is the result of testing a SCOM console, a destination's server, or a SCOM group that
// is new in the setting Groups.
type ServerTest struct {
	Server string     `json:"server"`
	Result TestResult `json:"result"`
	Text   string     `json:"text"` // the result in words
	// NeedsForce is set if the settings should not be applied, for example because the new secret
	// is rejected while the current one is not, another logon could lock the account, or a group is
	// unknown.
	NeedsForce bool `json:"needsForce"`
}

// TestResult is the outcome of a ServerTest.
type TestResult string

// The values of TestResult.
const (
	TestPassed   TestResult = "passed"
	TestRejected TestResult = "rejected" // the server rejects the secret or the account, or has no such group
	TestFailed   TestResult = "failed"   // the server is unreachable, or fails in another way
	NotTested    TestResult = "not tested"
)

// Move is a destination whose address or key changes with new settings, so that later events go to
// another receiver. The alerts that are open at the old receiver are not closed there.
type Move struct {
	Destination string `json:"destination"`      // name in the new settings
	Open        *int   `json:"open,omitempty"`   // number of open alerts; nil if no running node was queried
	Resent      bool   `json:"resent,omitempty"` // the new receiver is sent these alerts
}

// ConfigState identifies the version of the settings that is in use.
type ConfigState struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"`
	At      time.Time `json:"at,omitzero"`
	// DiffersFromFile is set if this node's settings file holds an older version, or an edit that
	// is not in use.
	DiffersFromFile bool `json:"differsFromFile"`
	// FileEdited is true if that file holds an edit that is not in use.
	FileEdited *bool             `json:"fileEdited,omitempty"`
	Versions   []SettingsVersion `json:"versions"` // the versions that the cluster keeps, newest first
}

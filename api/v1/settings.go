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
	// Shortened is set if the caller lacks the operator token. Text then has no comments, and
	// encrypted ("sealed:") secrets are masked too, as "plain:(hidden)".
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
	// Warnings name each existing secret that would be sent to another host or proxy. There is also
	// a warning if the text is a shortened copy (see Settings.Shortened).
	Warnings []string `json:"warnings"`
	// Faults are reasons why the change would be rejected. Applying the change may find more.
	Faults []string `json:"faults,omitempty"`
	// Notes list the destinations that are new, that are removed, or that take over the delivery
	// state of a destination with another name.
	Notes []string `json:"notes,omitempty"`
	Moves []Move   `json:"moves,omitempty"` // destinations whose address or key would change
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
	// NeedsForce is set if the settings should not be applied: the new secret is rejected while the
	// current one is not, the secret could lock the account, or a group is unknown.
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

// PublicKeys is the response to GET /api/v1/config/public-keys. It lists the keys for which a
// secret in the settings must be encrypted.
type PublicKeys struct {
	Members []MemberKey `json:"members"` // without a witness, which only votes and needs no secrets
}

// MemberKey is one member's public key, or the reason why it is missing. Only one of PublicKey,
// Fault and Unanswered is set.
type MemberKey struct {
	Node      string `json:"node"`
	PublicKey string `json:"publicKey,omitempty"` // a key of the encryption tool age, which begins with "age1"
	Fault     string `json:"fault,omitempty"`     // why the member has no usable key
	// Why the key is unknown: the member is unreachable, or runs an older release.
	Unanswered string `json:"unanswered,omitempty"`
	// Replaced is set if the key is outdated: another member had the same key, and has replaced it
	// with a new one.
	Replaced bool `json:"replaced,omitempty"`
}

// ProxyPasswordOrder is the body of POST /api/v1/config/proxy-passwords. A proxy's URL may contain
// the account of a SCOM server, and must then change with that account's password. The request
// computes the new URLs, and changes nothing.
type ProxyPasswordOrder struct {
	// Settings key of a SCOM server's password, such as ScomServers[0].Password.
	Key string `json:"key"`
	// Password is the new password, encrypted ("sealed:..."). If it is empty,
	// ProxyPassword.Reference is empty too.
	Password string `json:"password,omitempty"`
}

// ProxyPasswords is the response to a ProxyPasswordOrder.
type ProxyPasswords struct {
	Proxies []ProxyPassword `json:"proxies"`
}

// ProxyPassword is a ProxyUrl setting that contains the SCOM server's account, or that the node
// cannot read.
type ProxyPassword struct {
	Key       string `json:"key"`                 // settings key of the ProxyUrl
	Reference string `json:"reference,omitempty"` // the URL with the new password, encrypted ("sealed:...")
	Unchanged string `json:"unchanged,omitempty"` // why the URL cannot be given the new password
}

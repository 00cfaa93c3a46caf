package publisher

import (
	"strings"
	"time"

	"scomconnector/poller/decide"
)

// Key declares one key of a Type. Keys of different types that have the same Name must accept the
// same values, because an entry is parsed before its Type is known.
type Key struct {
	Name string
	Form Form

	MaxBytes int      // of a FormText
	MaxItems int      // of a FormParsedList
	Choices  []string // of a FormChoice
	Default  string
	// Parse returns the value to store for a FormParsed, or else the problem with the text. It also
	// checks a FormSecretName. Pattern is a regular expression for the schema, and Accepted describes
	// the valid texts.
	Parse             func(text string) (value, problem string)
	Pattern, Accepted string

	Required bool
	Label    string // the vendor's name for the value, with which "destination add" prompts for it
	Hint     string // printed before that prompt
	// SelectsAccount is set if another value means another receiver at the same address, which does
	// not have the open alerts.
	SelectsAccount bool
	// Scheme is the word before a secret in the header Authorization. The secret may be saved with or
	// without that word, and is always resolved with it.
	Scheme string
	// ForSyncBack is set for a secret that delivery does not need.
	ForSyncBack bool
}

// Form is the kind of value that a Key takes.
type Form uint8

// The values of Form.
const (
	FormText       Form = iota
	FormName            // letters, digits and a few signs
	FormChoice          // one of Key.Choices
	FormParsed          // a text that Key.Parse accepts
	FormParsedList      // a list of texts that Key.Parse accepts
	FormURL             // an http or https address
	FormPath            // of a file
	FormFlag            // true or false
	FormStatuses        // a list of HTTP statuses
	FormPassword        // a secret that is used exactly as saved
	FormToken           // a secret whose surrounding spaces are dropped
	FormSecrets         // an object whose values are like FormPassword
	// FormSecretName is a name that gives access to whoever knows it. It is like FormToken, but may
	// also be written without plain:.
	FormSecretName
)

// The keys that several types share. If a type lists one of the first four, its requests get that
// part of the address, Basic authentication or the client certificate without further code.
var (
	URLSecret      = Key{Name: "UrlSecret", Form: FormToken}
	Username       = Key{Name: "Username", MaxBytes: 256}
	Password       = Key{Name: "Password", Form: FormPassword}
	ClientCertFile = Key{Name: "ClientCertFile", Form: FormPath} // the file also holds the private key

	APIKey = Key{Name: "ApiKey", Form: FormToken}
	// RoutingKey selects a receiver at Url, and is sent to no other address.
	RoutingKey = Key{Name: "RoutingKey", Form: FormToken}
	Headers    = Key{Name: "Headers", Form: FormSecrets}
)

// Labelled returns k with the vendor's name for its value.
func (k Key) Labelled(label string) Key {
	k.Label = label
	return k
}

// AsRequired returns k as a key that every entry must set.
func (k Key) AsRequired() Key {
	k.Required = true
	return k
}

// WithScheme returns a secret as the value of the header Authorization. It returns the secret
// unchanged if it is empty, or the key has no Scheme.
func (k Key) WithScheme(secret string) string {
	if k.Scheme == "" || secret == "" {
		return secret
	}
	return k.Scheme + " " + k.WithoutScheme(secret)
}

// WithoutScheme returns a secret without the key's Scheme.
func (k Key) WithoutScheme(secret string) string {
	if word, rest, _ := strings.Cut(secret, " "); k.Scheme != "" && strings.EqualFold(word, k.Scheme) {
		return strings.TrimSpace(rest)
	}
	return secret
}

// Entry is one entry of Destinations, as its Type reads it.
type Entry struct {
	Name, URL string
	// Changes is the value that applies. In Type.Adapt, it is empty unless the entry sets it.
	Changes decide.Changes
	Remind  time.Duration     // the entry's own RemindMinutes
	Mapping map[string]string // the entry's own Mapping, or EventMapping with ForEvents
	// GetsAlerts and GetsEvents are the entry's Streams. ForEvents is set if the result is for the
	// pipeline of SCOM's events.
	GetsAlerts, GetsEvents, ForEvents bool
	SyncsBack                         bool

	// These two are set only for Type.Open.
	Siblings []string // the names of the other entries of this type
	Receiver string   // a checksum of the address, and of the keys that select an account there

	Values map[string]Value // of the type's Keys, by name
}

// Value is the value of one Key. Until secrets are resolved, their texts are empty.
type Value struct {
	Text     string
	Members  map[string]string // of a FormSecrets
	Statuses []int
	List     []string
	IsSet    bool // the value is neither empty nor false
}

// Text returns the value of a key that takes a text or a secret.
func (e Entry) Text(k Key) string { return e.Values[k.Name].Text }

// Has reports whether the key has a value that is neither empty nor false.
func (e Entry) Has(k Key) bool { return e.Values[k.Name].IsSet }

// List returns the value of a FormParsedList.
func (e Entry) List(k Key) []string { return e.Values[k.Name].List }

// Members returns the value of a FormSecrets.
func (e Entry) Members(k Key) map[string]string { return e.Values[k.Name].Members }

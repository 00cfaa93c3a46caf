package publisher

import (
	"crypto/x509"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/syncback"
	"scomconnector/publisher/normalise"
)

// Type declares one Type of destination. Each type has a package of its own, and package types
// lists them. The settings, their schema and the commands know a type only through this value,
// which must not be modified.
type Type struct {
	Name    string // the value of Type in the settings
	Product string // for display
	Traits

	DefaultURL string // empty if an entry needs Url
	SendsMail  bool   // Url is a mail server's, and not a web address
	URLLabel   string // the vendor's name for Url, if it has one
	// Keys are the type's keys besides those that every entry has: Url, CaFile, ProxyUrl, and the
	// keys that select what is sent.
	Keys []Key
	// UsualSecret is the key that "destination add" prompts for if no single secret is Required,
	// for example because there are several logon methods.
	UsualSecret string
	// Reminds gives the type the key RemindMinutes. It suits a receiver that silently accepts a
	// second event for an open alert, and a chat, where the key is accepted but not used.
	Reminds bool

	// Open returns the Kind that posts an entry's events. The entry has passed Check, and its
	// secrets are resolved.
	Open func(Entry) Kind

	// All further fields are optional.

	// Check applies the rules between the keys. Secrets are not resolved yet.
	Check func(*Checker)
	// CheckSecrets examines the values of the secrets. An unreadable secret is empty.
	CheckSecrets func(*Checker)
	// Adapt returns the Traits of an entry, if its keys change them.
	Adapt func(Entry) Traits
	// Preview renders an event for display, if it is not posted as it is.
	Preview func(alert.Event) Message
	// SyncBack gives the type the keys SyncBack and ApiUrl.
	SyncBack *SyncBack
	// LoadLogonCert is set if ClientCertFile authenticates at a logon server, and is not used in TLS.
	LoadLogonCert func(path string) ([]*x509.Certificate, error)

	// PathSelectsAccount is set if one host serves many receivers, at different paths.
	PathSelectsAccount bool
	// DefaultPath is the path to which the Kind posts if Url has none. It lets a webhook with the
	// whole address be recognised as the same receiver, when its Type is changed to this one.
	DefaultPath string
	// SharesAlerts is set if the receiver keeps one alert for each signature, whichever team sends it.
	// Its own rules then decide who is told.
	SharesAlerts bool
	// IsMoogsoft means that the receiver sends close requests to the connector, and that sending
	// the resulting change in SCOM back to it would reopen a resolved alert there.
	IsMoogsoft bool
}

// Traits say who reads a destination, and how it is sent alerts by default.
type Traits struct {
	LifeCycle decide.LifeCycle // its Audience selects the rules for people
	Paging    Paging           // needed only for decide.Programs
	Shape     *normalise.Shape // the fields of its events
	Closes    normalise.CloseConfig

	// The defaults of the keys with these names. An empty FirstStart defers to the shared key.
	FirstStart           string
	MaxRequestsPerMinute int
	Remind               time.Duration

	// HeadersSelectAccount is like Key.SelectsAccount, for the values of Headers.
	HeadersSelectAccount bool
}

// DefaultChanges returns the default of the key Changes. People get only an alert's opening and
// end: an acknowledgement in SCOM may come from a script and must not silence a pager, and any
// event may reopen a ticket that people have closed.
func (t Traits) DefaultChanges() decide.Changes {
	if t.LifeCycle.InterruptsPeople() {
		return decide.ChangesOpenClose
	}
	return decide.ChangesAll
}

// Paging says whether a destination pages people, which decides how serious its outage is.
type Paging int

// The values of Paging.
const (
	// PagesByAudience means that a pager pages, and a chat or a program does not. A ticket system is
	// assumed to page, unless another destination does.
	PagesByAudience Paging = iota
	// MayPage is for a receiver about which nothing is known.
	MayPage
	// PagesByRules is for a receiver whose own rules decide which events page.
	PagesByRules
	// PagesAsCluster is like PagesByRules, but each instance of a cluster is a separate
	// destination, and one working instance is enough.
	PagesAsCluster
)

// SyncBack describes how the actions of people at a receiver are read.
type SyncBack struct {
	// APIURL derives the default ApiUrl from the scheme and host of Url.
	APIURL func(origin string) string
	// Open returns the Kind that signs the queries, and their Source. The entry is as for Type.Open.
	Open func(Entry) (Kind, syncback.Source)
}

// Message is a preview of the message that a destination gets for one event. Exactly one of its
// fields is set.
type Message struct {
	JSON []byte // without the list or envelope around it
	Chat string // the text that people read in a chat
}

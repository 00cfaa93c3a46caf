package settings

import (
	"cmp"
	"slices"
	"sync"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// TypeLAM is the destination type for Moogsoft's LAMs. Their addresses are in MoogServers, so an
// entry of this type only selects what is sent.
const TypeLAM = "lam"

// destinationType describes one Type of destination: its keys, checks, defaults and sender. The
// types other than TypeLAM are defined in their vendors' files.
type destinationType struct {
	name       string
	product    string // display name
	defaultURL string // default for Url; empty if there is none
	paging     Paging // required
	// usualSecret is the key that "destination add" prompts for if the type does not require one
	// particular secret, for example because it has several logon methods.
	usualSecret string
	// labels holds the vendor's names for the keys that "destination add" prompts for.
	labels map[string]string
	// keys returns the type's keys besides commonKeys, and may set their defaults. A key that
	// several types share is defined by one method of DestinationEntry.
	keys func(e *DestinationEntry) []key
	// check applies the rules between the type's keys. Url has been checked before it is called.
	check func(e *DestinationEntry, r *reader, path string)
	// checkSecrets examines the resolved values of the entry's secrets. It may be nil.
	checkSecrets func(e *DestinationEntry, c *Checker, path string)
	// kind creates the type's sender, with all secrets resolved.
	kind func(e *DestinationEntry, stream string) (publisher.Kind, error)
	// message renders an event for Destination.MessageOf. If it is nil, the event's body is shown
	// unchanged.
	message func(e alert.Event) Message
	// syncBack is nil if the type has no SyncBack.
	syncBack *syncBackType

	sending   SendPolicy       // the type's defaults
	lifeCycle decide.LifeCycle // see Destination.LifeCycle
	shape     *normalise.Shape // the fields of the type's events
	// mappingListsFields means that an entry's own Mapping lists all fields of its events,
	// replacing shape.
	mappingListsFields bool
	// isMoogsoft means that the destination sends close requests to the connector, and that sending
	// the resulting change in SCOM back to it would reopen a resolved alert there.
	isMoogsoft bool
	// certIsForLogon means that ClientCertFile authenticates at a logon server, and is not used in
	// TLS.
	certIsForLogon bool
}

// typeCache holds the result of destinationTypes, because each status looks up types many times.
// An initialiser cannot fill it: the types' functions refer to it, which Go rejects as a cycle.
var typeCache struct {
	once  sync.Once
	types []destinationType
}

// destinationTypes returns all types, in the order in which messages list them. Callers must not
// change the result.
func destinationTypes() []destinationType {
	typeCache.once.Do(func() { typeCache.types = newDestinationTypes() })
	return typeCache.types
}

// newDestinationTypes builds the list that destinationTypes returns. Add a new type here.
func newDestinationTypes() []destinationType {
	return []destinationType{
		{
			name:       TypeLAM,
			product:    "Moogsoft",
			paging:     PagesByRules,
			shape:      normalise.MoogsoftShape,
			keys:       func(*DestinationEntry) []key { return nil },
			isMoogsoft: true,
		},
		webhookType(),
		apexType(),
		azureType(),
		pagerDutyType(),
		serviceNowType(),
		slackType(),
		teamsType(),
		alertmanagerType(),
	}
}

// TypeNames returns the valid values of Type.
func TypeNames() []string {
	return lists.Map(destinationTypes(), func(t destinationType) string { return t.name })
}

// typeNamed returns the type with the given name. An unknown name, which is rejected elsewhere,
// yields TypeLAM.
func typeNamed(name string) destinationType {
	all := destinationTypes()
	return all[max(slices.IndexFunc(all, func(t destinationType) bool { return t.name == name }), 0)]
}

// ProductName returns a type's display name. An empty type means a LAM. An unknown type, from a
// newer leader, is returned unchanged.
func ProductName(typ string) string {
	if t := typeNamed(typ); t.name == cmp.Or(typ, TypeLAM) {
		return t.product
	}
	return typ
}

// addressKeys returns the keys of every type that has its own address, followed by more.
func (e *DestinationEntry) addressKeys(more ...key) []key {
	return append([]key{
		nameKey("PreviousName", &e.PreviousName),
		destinationLinkKey("Url", &e.Url),
		pathKey("CaFile", &e.CaFile),
		secretLinkKey("ProxyUrl", &e.ProxyUrl),
	}, more...)
}

// The keys that several types share.

func (e *DestinationEntry) urlSecretKey() key { return secretKey("UrlSecret", &e.UrlSecret) }
func (e *DestinationEntry) apiKeyKey() key    { return secretKey("ApiKey", &e.ApiKey) }
func (e *DestinationEntry) clientCertKey() key {
	return pathKey("ClientCertFile", &e.ClientCertFile)
}
func (e *DestinationEntry) usernameKey() key { return textKey("Username", &e.Username, 256) }
func (e *DestinationEntry) passwordKey() key { return secretKey("Password", &e.Password) }

// checkBasicAuth checks the keys for HTTP Basic authentication.
func checkBasicAuth(r *reader, path, username string, password Secret) {
	if username != "" && password.IsZero() && !r.hasFault(path+".Password") {
		r.addFault(path+".Password", AcceptedSecretForms, "is empty although there is a Username")
	}
}

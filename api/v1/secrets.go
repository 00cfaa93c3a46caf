package v1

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
	// Why the key is unknown: the member is unreachable.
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

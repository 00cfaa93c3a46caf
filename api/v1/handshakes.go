package v1

import "time"

// FailedHandshakes counts the TLS handshakes on one node's API port that have failed for one cause
// since the node started.
type FailedHandshakes struct {
	Node    string         `json:"node"`
	Cause   HandshakeFault `json:"cause"`
	Count   int            `json:"count"`
	Address string         `json:"address"` // address of the last client that failed
	Last    time.Time      `json:"last"`    // time of the last failure
}

// HandshakeFault is the reason why a TLS handshake failed. Later releases may add values.
type HandshakeFault string

// The values of HandshakeFault.
const (
	// The client rejects the CA, or the certificate's name or dates.
	HandshakeUntrusted HandshakeFault = "untrusted"
	// The client disconnected, as some do when they do not trust the CA.
	HandshakeAborted           HandshakeFault = "aborted"
	HandshakePlainHTTP         HandshakeFault = "plain_http"
	HandshakeClientCertificate HandshakeFault = "client_certificate" // missing, expired, or not signed by Tls.CaFile
	// Any other cause, such as a TLS version before 1.2. The log has the error at level DEBUG.
	HandshakeOther HandshakeFault = "other"
)

// HandshakeFaults returns every value of HandshakeFault.
func HandshakeFaults() []HandshakeFault {
	return []HandshakeFault{HandshakeUntrusted, HandshakeAborted, HandshakePlainHTTP, HandshakeClientCertificate,
		HandshakeOther}
}

// Words returns the cause for display.
func (f HandshakeFault) Words() string {
	switch f {
	case HandshakeUntrusted:
		return "the sender does not trust the CA, or rejects the certificate's name or dates"
	case HandshakeAborted:
		return "the sender disconnected; it may not trust the CA"
	case HandshakePlainHTTP:
		return "plain HTTP: the sender must use https://"
	case HandshakeClientCertificate:
		return "the sender has no valid client certificate"
	}
	return "another fault, such as a TLS version before 1.2"
}

package v1

import "time"

// FailedHandshakes are the TLS handshakes that have failed for one cause on a node's API port, since the node started.
type FailedHandshakes struct {
	Node    string         `json:"node"`
	Cause   HandshakeFault `json:"cause"`
	Count   int            `json:"count"`
	Address string         `json:"address"` // of the last sender
	Last    time.Time      `json:"last"`
}

// HandshakeFault is why a TLS handshake failed. More may be added.
type HandshakeFault string

// The causes.
const (
	HandshakeUntrusted         HandshakeFault = "untrusted" // the sender rejects the CA, or the certificate's name or dates
	HandshakeAborted           HandshakeFault = "aborted"   // it disconnected, as some clients do that do not trust the CA
	HandshakePlainHTTP         HandshakeFault = "plain_http"
	HandshakeClientCertificate HandshakeFault = "client_certificate" // missing, expired, or not signed by Tls.CaFile
	HandshakeOther             HandshakeFault = "other"              // such as TLS before 1.2; the log has the error at level DEBUG
)

// HandshakeFaults are all causes.
func HandshakeFaults() []HandshakeFault {
	return []HandshakeFault{HandshakeUntrusted, HandshakeAborted, HandshakePlainHTTP, HandshakeClientCertificate, HandshakeOther}
}

// Words is the cause for people.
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

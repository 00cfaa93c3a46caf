package alert

// Cause identifies why a server or a node does not work, and so selects the explanation and the
// remedy that an operator sees. It is set where the fault arises. The table of package wording has
// a row for each cause; see Cause.Wording.
type Cause string

// Causes of a failed connection to SCOM's web console, or to its SDK.
const (
	CauseUnreachable         Cause = "unreachable"          // the connection failed, or was lost
	CauseUnknownName         Cause = "unknown name"         // the host name does not resolve
	CauseNoTLS               Cause = "no TLS"               // the URL has https://, but the console uses plain HTTP
	CauseTLSRequired         Cause = "wants TLS"            // the URL has http://, but the console redirects to https://
	CauseCertificate         Cause = "certificate"          // the certificate is invalid for another reason
	CauseUnknownAuthority    Cause = "unknown authority"    // no trusted authority has signed the certificate
	CauseMissingIntermediate Cause = "missing intermediate" // the server omits an intermediate certificate
	CauseWrongHost           Cause = "certificate's name"   // the certificate is for other host names
	CauseCertificateExpired  Cause = "certificate's time"   // the certificate has expired, or is not valid yet
	CauseNoSDK               Cause = "no SDK"               // SCOM's SDK or its helper program is missing on this node
	CauseGatewaySDK          Cause = "gateway: no SDK"      // the SDK or its helper program is missing on a gateway
	CauseSDKTLS              Cause = "SDK: TLS"             // the SDK and SCOM have no TLS version in common

	CauseClientCertificate Cause = "client certificate" // the console demands a client certificate, which we lack
)

// Causes of TLS failures that have the same remedy for every kind of server.
const (
	CauseTLSVersion     Cause = "TLS: version"     // the server supports nothing newer than TLS 1.1
	CauseTLSCipher      Cause = "TLS: cipher"      // the server supports none of our cipher suites
	CauseTLSCut         Cause = "TLS: cut"         // the server aborts the handshake without a reason
	CauseTLSCertificate Cause = "TLS: certificate" // the certificate breaks a rule, and no setting can allow it
	CauseTLSOther       Cause = "TLS: other"
)

// Causes of failures at a proxy.
const (
	CauseProxyLogin   Cause = "proxy: login"   // a console's proxy rejects the user name or password
	CauseProxyScheme  Cause = "proxy: scheme"  // the proxy does not offer Basic authentication
	CauseProxyRejects Cause = "proxy: refuses" // the proxy blocks the server, or cannot reach it
)

// Causes of failed requests to a console that is reachable.
const (
	CauseWrongPath                 Cause = "path"           // the server is no web console; usually the path is wrong
	CauseSlow                      Cause = "slow"           // the console does not respond to a query in time
	CauseServerError               Cause = "server"         // the console returns an error such as 500 or 503
	CauseDataAccessService         Cause = "SCOM's service" // SCOM's Data Access service is reported down
	CauseDatabase                  Cause = "database"       // SCOM's database is reported to fail
	CauseBadResponse               Cause = "answer"         // the response is not SCOM's data, or is cut off
	CauseQueryRejected             Cause = "query"          // the console rejects the query itself
	CauseGroupsUnsupported         Cause = "groups"         // the console cannot limit a query to a SCOM group
	CauseUnknownGroup              Cause = "unknown group"  // the name or ID matches no SCOM group, or several
	CauseUnreadableRows            Cause = "rows"           // no row of the response can be decoded
	CauseNoDateFormat              Cause = "no search"      // the console accepts no date format in queries
	CauseNoEvents                  Cause = "no events"      // SCOM's log events need its SDK, but this is a web console
	CauseRowTimesNotUTC            Cause = "times"          // the times in the console's rows are not UTC
	CauseQueryDatesLocal           Cause = "dates"          // the console reads dates in queries as local time
	CauseManagementGroupUnverified Cause = "group in doubt" // the console has no known alert, so it may serve another SCOM
	CauseOtherManagementGroup      Cause = "other group"    // the console belongs to another SCOM installation
	CauseSessionLost               Cause = "session"        // the console forgets a session that it has just opened
	CauseMayNotRead                Cause = "may not read"   // the account can log on, but has no role that may read alerts
	CauseMayNotChange              Cause = "may not change" // the account's role may not change alerts
)

// Causes of a failed logon to SCOM.
const (
	CauseLogonRejected Cause = "log-on" // the user name or password is rejected
	// CauseNoRole: the user name or password is rejected, or the account has no role in SCOM.
	// SCOM's response is the same for both.
	CauseNoRole Cause = "no role"
	// CauseLogonHandshake: IIS rejects the proof of the password, perhaps because of its own
	// settings.
	CauseLogonHandshake Cause = "log-on: handshake"
	CauseNoNTLM         Cause = "no NTLM" // IIS rejects NTLM before it checks the password
	// CauseDelegation: IIS accepts the account, but cannot delegate it to the management server.
	CauseDelegation          Cause = "delegation"
	CauseLogonResultUnknown  Cause = "no verdict"    // it is unknown whether the last logons were rejected
	CauseWindowsAuthRequired Cause = "wants Windows" // the console requires Windows authentication
	CauseNetworkAuthRequired Cause = "wants Network" // the console is set to Network authentication
	CauseNoWindowsAuth       Cause = "no Windows"    // IIS offers neither NTLM nor Negotiate
	// CauseServicePrincipal: the directory knows no such service, or the console cannot read its
	// Kerberos tickets.
	CauseServicePrincipal   Cause = "service principal"
	CauseKerberosRealm      Cause = "realm"      // no KDC of the realm is known, or none responds
	CauseKerberosClock      Cause = "clock"      // this machine's clock is too far from the KDC's
	CauseKerberosEncryption Cause = "encryption" // the KDC offers no encryption type that we support
)

// IsSCOMOutage reports whether SCOM itself says that one of its parts is down, so that neither a
// query nor an alert is at fault.
func (c Cause) IsSCOMOutage() bool { return c == CauseDataAccessService || c == CauseDatabase }

// MayLockAccount reports whether another logon may lock the account, because the credentials were
// or may have been rejected.
func (c Cause) MayLockAccount() bool {
	return c.IsLogonRejection() || c == CauseDelegation || c == CauseLogonResultUnknown
}

// IsLogonRejection reports whether the user name and password were rejected.
func (c Cause) IsLogonRejection() bool {
	return c == CauseLogonRejected || c == CauseNoRole || c == CauseLogonHandshake
}

// IsAboutGroups reports whether a console responds, but cannot limit a query to a SCOM group.
func (c Cause) IsAboutGroups() bool { return c == CauseGroupsUnsupported || c == CauseUnknownGroup }

// Causes of an endpoint that accepts no events. An endpoint is one address of a destination. The
// values say LAM, which is Moogsoft's event receiver, but apply to all kinds of destinations.
const (
	CauseEndpointUnknownName      Cause = "LAM: unknown name"       // the host name does not resolve
	CauseEndpointUnreachable      Cause = "LAM: no connection"      // the host does not respond
	CauseEndpointPortClosed       Cause = "LAM: refused connection" // nothing listens on the port
	CauseEndpointNoTLS            Cause = "LAM: no TLS"             // https:// is set, but the port uses plain HTTP
	CauseEndpointUnknownAuthority Cause = "LAM: unknown authority"  // no trusted authority has signed the certificate
	CauseEndpointWrongHost        Cause = "LAM: certificate's name" // the certificate is for other host names
	CauseEndpointCertExpired      Cause = "LAM: certificate's time" // the certificate has expired, or is not valid yet
	CauseEndpointCertChanged      Cause = "LAM: other certificate"  // the certificate is not the configured one
	CauseEndpointCertFile         Cause = "LAM: certificate file"   // a configured certificate or key cannot be read
	// CauseEndpointMayNeedClientCert: the endpoint requests a client certificate and then rejects
	// the connection, perhaps because of that certificate.
	CauseEndpointMayNeedClientCert Cause = "LAM: handshake"
	// CauseEndpointNeedsClientCert: the endpoint demands a client certificate, and does not accept
	// ours.
	CauseEndpointNeedsClientCert Cause = "LAM: client certificate"
	CauseEndpointPath            Cause = "LAM: path"         // another service responds; usually the path is wrong
	CauseEndpointRedirect        Cause = "LAM: redirect"     // the endpoint responds with a redirect
	CauseEndpointAccess          Cause = "LAM: access"       // the token, user name or password is rejected
	CauseEndpointProxy           Cause = "LAM: proxy"        // the proxy rejects the user name or password
	CauseEndpointFirewall        Cause = "LAM: firewall"     // a web firewall or proxy rejects every request
	CauseEndpointServerError     Cause = "LAM: server"       // the endpoint hangs, or returns an error like 502
	CauseEndpointFailure         Cause = "LAM: failure"      // the response reports a failure
	CauseEndpointRejectsAll      Cause = "LAM: refuses"      // the endpoint rejects every event
	CauseEndpointSizeLimit       Cause = "LAM: size"         // the response says the request is too large
	CauseEndpointHiddenLimit     Cause = "LAM: hidden limit" // only small requests succeed, and no reason is given
)

// Causes of warnings that a certificate is about to expire or has expired, and of failed TLS
// handshakes between this cluster's nodes.
const (
	CauseNodeCertExpiry   Cause = "node: certificate ends"        // the certificate that identifies a node to its peers
	CauseAuthorityExpiry  Cause = "node: authority ends"          // the authority that signs the nodes' certificates
	CauseNodeHandshake    Cause = "node: handshake"               // TLS between two nodes fails
	CauseRemoteCertExpiry Cause = "server's certificate ends"     // the certificate of a SCOM server or destination
	CauseHTTPSCertExpiry  Cause = "node: page's certificate ends" // the operator's certificate for the node's HTTPS port
)

// CauseNoReceipt means that a webhook responds with 2xx, but its body is a web page, or JSON that
// reports a failure.
const CauseNoReceipt Cause = "webhook: no receipt"

// CauseWebhookRedirect means that a webhook responds with 302 or 303. Some receivers do so after they
// have processed the request, which no other redirect can mean.
const CauseWebhookRedirect Cause = "webhook: redirect"

// Causes of a single event's rejection by an endpoint that accepts other events.
const (
	CauseEventSize         Cause = "event: size"
	CauseEventNoResponse   Cause = "event: lost"     // the event gets no response
	CauseEventFirewall     Cause = "event: firewall" // a web firewall or proxy rejects the event's text
	CauseEventUnknownAlert Cause = "event: unknown"  // the event closes an alert that the destination does not have
	CauseEventFails        Cause = "event: fails"    // the endpoint fails to process the event
	CauseEventRejected     Cause = "event: refused"
)

// Causes of failures of the etcd cluster that elects the leader.
const (
	CauseEtcdUnknownName        Cause = "etcd: unknown name"  // the host name does not resolve
	CauseEtcdNoPort             Cause = "etcd: no port"       // the settings name no port
	CauseEtcdDown               Cause = "etcd: down"          // nothing listens on the port
	CauseEtcdUnreachable        Cause = "etcd: silent"        // the host does not respond at all
	CauseEtcdTLSRequired        Cause = "etcd: wants TLS"     // the settings have http://, but etcd uses TLS
	CauseEtcdNoTLS              Cause = "etcd: no TLS"        // the settings have https://, but etcd uses no TLS
	CauseEtcdTLSFiles           Cause = "etcd: files"         // this node's TLS files cannot be used
	CauseEtcdUnknownAuthority   Cause = "etcd: authority"     // no trusted authority has signed etcd's certificate
	CauseEtcdWrongHost          Cause = "etcd: other host"    // etcd's certificate is for other host names
	CauseEtcdCertInvalid        Cause = "etcd: certificate"   // etcd's certificate is invalid, usually expired
	CauseEtcdNeedsClientCert    Cause = "etcd: wants ours"    // etcd requires a client certificate from this node
	CauseEtcdOtherService       Cause = "etcd: no etcd"       // another service responds
	CauseEtcdOld                Cause = "etcd: old"           // etcd is older than 3.4
	CauseEtcdNoQuorum           Cause = "etcd: majority"      // too few etcd members are running
	CauseEtcdBehind             Cause = "etcd: behind"        // etcd cannot serve requests yet, but will
	CauseEtcdLearner            Cause = "etcd: learner"       // the etcd member has no vote, and serves no clients
	CauseEtcdUserRequired       Cause = "etcd: wants a user"  // etcd requires a user name
	CauseEtcdLogonRejected      Cause = "etcd: log-on"        // the user name or password is rejected
	CauseEtcdPasswordUnreadable Cause = "etcd: password"      // the password cannot be read from its source
	CauseEtcdAuthDisabled       Cause = "etcd: no users"      // the settings name a user, but etcd has authentication off
	CauseEtcdTokenLost          Cause = "etcd: log-on lost"   // etcd has forgotten the token of a logon
	CauseEtcdPermission         Cause = "etcd: right"         // the user may not read and write our keys
	CauseEtcdFull               Cause = "etcd: full"          // etcd's database has reached its quota
	CauseEtcdLimits             Cause = "etcd: limits"        // etcd accepts only small requests
	CauseEtcdOtherCluster       Cause = "etcd: other cluster" // the keys belong to another cluster than this node's
	CauseEtcdPrefixInUse        Cause = "etcd: prefix in use" // another cluster has the keys; this node has none yet
	CauseEtcdOther              Cause = "etcd: other"         // an unrecognised error
)

// CauseSyncBackFindsNothing means that reading the alerts' states back from a destination (the
// setting SyncBack) yields only empty lists and no error. The API key may belong to another
// account.
const CauseSyncBackFindsNothing Cause = "sync back: none shown"

package alert

// Cause is why a server or a node does not do its part: it decides what a person can do about it. It is set where the
// fault arises; the table of package wording has a row for each, see Wording.
type Cause string

// Causes on the way to the console.
const (
	CauseUnreachable  Cause = "unreachable"          // there is no connection to it, or it was lost
	CauseUnknownName  Cause = "unknown name"         // the name of its host is not known
	CauseNoTLS        Cause = "no TLS"               // the URL says https://, and the console speaks plain HTTP
	CauseWantsTLS     Cause = "wants TLS"            // the URL says http://, and the console redirects to https://
	CauseCertificate  Cause = "certificate"          // its certificate cannot be accepted, for a reason that has no cause of its own
	CauseAuthority    Cause = "unknown authority"    // its certificate is not signed by an authority that we trust
	CauseIntermediate Cause = "missing intermediate" // the certificate between its own and that of the trusted authority is not sent
	CauseWrongHost    Cause = "certificate's name"   // its certificate is for other names
	CauseExpired      Cause = "certificate's time"   // its certificate has expired, or is not valid yet
	CauseNoSDK        Cause = "no SDK"               // this node has no SDK of SCOM, or nothing that speaks with it
	CauseGatewaySDK   Cause = "gateway: no SDK"      // the same at a gateway
	CauseSDKTLS       Cause = "SDK: TLS"             // SCOM's SDK and SCOM have no version of TLS in common

	CauseClientCertificate Cause = "client certificate" // it demands one, and we have none for consoles
)

// Causes in TLS that have the same cure at every kind of server.
const (
	CauseTLSVersion     Cause = "TLS: version"     // it has nothing newer than TLS 1.1
	CauseTLSCipher      Cause = "TLS: cipher"      // it has no cipher suite in common with us
	CauseTLSCut         Cause = "TLS: cut"         // it ends the handshake without saying why
	CauseTLSCertificate Cause = "TLS: certificate" // its certificate breaks a rule, so that no setting of ours can accept it
	CauseTLSOther       Cause = "TLS: other"
)

// Causes at a proxy.
const (
	CauseProxyLogin   Cause = "proxy: login"   // that of a console does not accept user or password
	CauseProxyScheme  Cause = "proxy: scheme"  // it does not offer Basic authentication
	CauseProxyRefuses Cause = "proxy: refuses" // it blocks the server, or cannot reach it
)

// Causes behind the connection.
const (
	CausePath         Cause = "path"           // something else than a web console answers: usually the URL's path is wrong
	CauseSlow         Cause = "slow"           // it takes the question and does not answer in time
	CauseServer       Cause = "server"         // it answers with an error of its own, such as 500 or 503
	CauseService      Cause = "SCOM's service" // it says that the Data Access service behind it is away
	CauseDatabase     Cause = "database"       // it says that SCOM's database fails
	CauseAnswer       Cause = "answer"         // what it sends is not SCOM's data, or breaks off
	CauseQuery        Cause = "query"          // it refuses the question itself
	CauseGroups       Cause = "groups"         // it does not know groups, and would show all alerts
	CauseUnknownGroup Cause = "unknown group"  // it has no group of that name or id, or several
	CauseRows         Cause = "rows"           // none of its rows can be read
	CauseNoSearch     Cause = "no search"      // it understands no form of dates in queries
	CauseNoEvents     Cause = "no events"      // it is a web console, and only SCOM's SDK has events
	CauseTimes        Cause = "times"          // the times in its rows are not UTC
	CauseDates        Cause = "dates"          // it takes dates in questions for local ones
	CauseGroupInDoubt Cause = "group in doubt" // it shows none of the alerts that are known to be of our management group
	CauseOtherGroup   Cause = "other group"    // it belongs to another management group
	CauseSession      Cause = "session"        // it does not know the session that it has just opened
	CauseMayNotRead   Cause = "may not read"   // the account is accepted, and has no role in SCOM that may read alerts
	CauseMayNotChange Cause = "may not change" // the account's role may not change alerts
)

// Causes of a log-on that does not succeed.
const (
	CauseLogOn        Cause = "log-on"             // user and password are refused
	CauseNoRole       Cause = "no role"            // the same, or the account has no role in SCOM: SCOM has one answer for both
	CauseNoLonger     Cause = "no longer accepted" // CauseNoRole for a password that has worked
	CauseHandshake    Cause = "log-on: handshake"  // IIS refuses the proof of the password, perhaps for its own settings
	CauseNoNTLM       Cause = "no NTLM"            // IIS refuses NTLM before it has asked for the password
	CauseDelegation   Cause = "delegation"         // IIS accepts the account, and cannot pass it on to the management server
	CauseNoVerdict    Cause = "no verdict"         // it is not known whether the last log-ons were refused
	CauseWantsWindows Cause = "wants Windows"      // the console wants Windows authentication
	CauseWantsNetwork Cause = "wants Network"      // the console is set to Network authentication
	CauseNoWindows    Cause = "no Windows"         // IIS offers neither NTLM nor Negotiate
	CauseServiceName  Cause = "service principal"  // the directory knows no service of that name, or the console cannot read its tickets
	CauseRealm        Cause = "realm"              // no KDC of the realm is known, or none answers
	CauseClock        Cause = "clock"              // this machine's clock is too far from the KDC's
	CauseEncryption   Cause = "encryption"         // the KDC offers no encryption that we speak
	CauseCluster      Cause = "cluster"            // the cluster cannot say whether a log-on may be made
)

// Outage reports whether SCOM itself says that a part of it is down, so that neither a query nor an alert is to blame.
func (c Cause) Outage() bool { return c == CauseService || c == CauseDatabase }

// OfLogOn reports whether user and password were refused, or nobody knows: another log-on may lock the account.
func (c Cause) OfLogOn() bool {
	return c.Rejection() || c == CauseDelegation || c == CauseNoVerdict
}

// Rejection reports whether user and password were refused.
func (c Cause) Rejection() bool {
	return c == CauseLogOn || c == CauseNoRole || c == CauseNoLonger || c == CauseHandshake
}

// OfGroups reports whether a console answers, but cannot select a group.
func (c Cause) OfGroups() bool { return c == CauseGroups || c == CauseUnknownGroup }

// Causes of a LAM that takes nothing.
const (
	CauseLAMName     Cause = "LAM: unknown name"       // nobody knows its host's name
	CauseLAMDown     Cause = "LAM: no connection"      // its machine does not answer
	CauseLAMPort     Cause = "LAM: refused connection" // nothing listens there
	CauseLAMNoTLS    Cause = "LAM: no TLS"             // https:// is asked where plain HTTP is spoken
	CauseLAMUnknown  Cause = "LAM: unknown authority"  // nobody that we trust has signed its certificate
	CauseLAMHost     Cause = "LAM: certificate's name" // its certificate is for other names
	CauseLAMExpired  Cause = "LAM: certificate's time" // its certificate has expired, or is not valid yet
	CauseLAMChanged  Cause = "LAM: other certificate"  // its certificate is not the one that the settings name
	CauseLAMFile     Cause = "LAM: certificate file"   // a certificate or key that the settings name cannot be read
	CauseLAMMayWant  Cause = "LAM: handshake"          // it asks for a client certificate and then refuses us, perhaps for that reason
	CauseLAMWants    Cause = "LAM: client certificate" // it demands a client certificate, and does not take ours
	CauseLAMPath     Cause = "LAM: path"               // something answers, but no LAM: mostly the URL's path is wrong
	CauseLAMRedirect Cause = "LAM: redirect"           // it sends us elsewhere
	CauseLAMAccess   Cause = "LAM: access"             // it does not accept token, user or password
	CauseLAMProxy    Cause = "LAM: proxy"              // the proxy does not accept user or password
	CauseLAMFirewall Cause = "LAM: firewall"           // a web firewall or proxy refuses all that we send
	CauseLAMServer   Cause = "LAM: server"             // it hangs, or answers with an error of its own, such as 502
	CauseLAMFailure  Cause = "LAM: failure"            // it answers that it did not succeed
	CauseLAMRefuses  Cause = "LAM: refuses"            // it refuses every event
	CauseLAMSize     Cause = "LAM: size"               // it says that it takes less at a time
	CauseLAMLimit    Cause = "LAM: hidden limit"       // it takes small requests only, and does not say why
)

// Causes of trouble with a certificate of a node's own connections.
const (
	CauseNodeEnds      Cause = "node: certificate ends"        // the one by which the other nodes know it
	CauseAuthorityEnds Cause = "node: authority ends"          // that of the nodes' certificates
	CauseNodeHandshake Cause = "node: handshake"               // TLS between two nodes fails
	CauseRemoteEnds    Cause = "server's certificate ends"     // that of a SCOM server or destination
	CauseServerEnds    Cause = "node: page's certificate ends" // one that somebody else has issued
)

// CauseNoReceipt is that of a webhook that answers 2xx with a web page, or with JSON that reports a failure.
const CauseNoReceipt Cause = "webhook: no receipt"

// Causes of a LAM that takes other events, and not this one.
const (
	CauseEventSize     Cause = "event: size"
	CauseEventLost     Cause = "event: lost"     // there is no answer to it
	CauseEventFirewall Cause = "event: firewall" // a web firewall or proxy refuses its text
	CauseEventUnknown  Cause = "event: unknown"  // it closes an alert that the receiver does not have
	CauseEventFails    Cause = "event: fails"    // the LAM fails on it
	CauseEventRefused  Cause = "event: refused"
)

// Causes at an etcd that decides who leads.
const (
	CauseEtcdName      Cause = "etcd: unknown name"  // the name of its host is not known
	CauseEtcdPort      Cause = "etcd: no port"       // the settings name no port
	CauseEtcdDown      Cause = "etcd: down"          // nothing listens there
	CauseEtcdSilent    Cause = "etcd: silent"        // its machine does not answer at all
	CauseEtcdWantsTLS  Cause = "etcd: wants TLS"     // the settings say http://, and it speaks TLS
	CauseEtcdNoTLS     Cause = "etcd: no TLS"        // the settings say https://, and it speaks without
	CauseEtcdFiles     Cause = "etcd: files"         // this node's files for TLS cannot be used
	CauseEtcdAuthority Cause = "etcd: authority"     // its certificate is not signed by an authority that we trust
	CauseEtcdHost      Cause = "etcd: other host"    // its certificate is for other names
	CauseEtcdTime      Cause = "etcd: certificate"   // its certificate cannot be used, mostly since it has ended
	CauseEtcdClient    Cause = "etcd: wants ours"    // it asks for a certificate of this node
	CauseEtcdStranger  Cause = "etcd: no etcd"       // something else answers
	CauseEtcdOld       Cause = "etcd: old"           // it is older than 3.4
	CauseEtcdMajority  Cause = "etcd: majority"      // too few of its members run
	CauseEtcdBehind    Cause = "etcd: behind"        // it cannot answer yet, and will
	CauseEtcdLearner   Cause = "etcd: learner"       // it has no vote, and serves nobody
	CauseEtcdUser      Cause = "etcd: wants a user"  // it allows nothing without a user
	CauseEtcdLogOn     Cause = "etcd: log-on"        // user and password are refused
	CauseEtcdPassword  Cause = "etcd: password"      // it cannot be read from its source
	CauseEtcdNoUsers   Cause = "etcd: no users"      // authentication is off there, and the settings name a user
	CauseEtcdToken     Cause = "etcd: log-on lost"   // it has forgotten a log-on
	CauseEtcdRight     Cause = "etcd: right"         // the user may not read and write our keys
	CauseEtcdFull      Cause = "etcd: full"          // its database has come to its quota
	CauseEtcdLimits    Cause = "etcd: limits"        // it takes only small requests
	CauseEtcdCluster   Cause = "etcd: other cluster" // the keys belong to another cluster than this node
	CauseEtcdPrefix    Cause = "etcd: prefix in use" // the keys are those of another cluster, and this node has none yet
	CauseEtcdOther     Cause = "etcd: other"         // an error that is not known
)

// CauseNoneShown is about credentials of SyncBack that get empty lists and no error, such as the key of another account.
const CauseNoneShown Cause = "sync back: none shown"

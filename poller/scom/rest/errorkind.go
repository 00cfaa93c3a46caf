package rest

import (
	"regexp"
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

// SCOM's error messages are in the language of its server. So errors are classified by HTTP status
// and exception name where possible, and only additionally by the words of the message. An
// unrecognised error must have a safe result. For a logon, it counts as a failure unless the
// response shows that the account was not rejected. Further logons are then paused to prevent a
// lockout. For a write to SCOM, the write is parked (set aside for an operator) with the error's
// text.

// ErrorKind classifies an error from SCOM. The same kinds apply to logons, queries and writes,
// whether through a web console or the SDK.
type ErrorKind int

// The kinds of errors.
const (
	Unrecognised     ErrorKind = iota
	NoCommonTLS                // client and server have no TLS version or algorithm in common
	MonitorUnhealthy           // the alert cannot be closed while its monitor is unhealthy
	NoObject                   // the requested object does not exist
	BadCriteria                // SCOM rejects the query's filter expression
	DatabaseDown               // SCOM's database is unreachable or failing
	BadPassword                // the credentials were rejected, or the account is locked
	NoPermission               // at a logon, SCOM also reports a wrong password this way
	ServiceDown                // SCOM's Data Access service is down
	Busy                       // too many operations are running already
	NoSDKMember                // this version of the SDK lacks a method
	Interrupted                // the request failed in transit, so a password may have been checked
	Temporary                  // the same request may work next time

	// The following kinds mean only that the message contains a common word, such as "expired" or
	// "not found". That is weak evidence, so callers act on each kind only for the requests where
	// it makes sense.
	MentionsExpiry
	MentionsCriteria
	MentionsAbsence
)

// errorKinds lists, for each kind, substrings of exception names and messages. The first matching
// row wins, because one exception often wraps another: SQL Server's complaint about a date comes as
// a database error, and a rejected password as a lost connection.
//
// The names and English messages of SCOM's own exceptions are taken from its SDK. The translations
// have not been seen in a real error.
var errorKinds = []struct {
	kind       ErrorKind
	substrings []string
}{
	{NoCommonTLS, []string{"common algorithm", "gemeinsamen algorithmus", "algorithme commun", "algoritmo común", "共通のアルゴリズム"}}, //nolint:misspell // German
	{MonitorUnhealthy, []string{"monitorunhealthy", "still unhealthy"}},
	{NoObject, []string{"objectnotfound"}},
	{BadCriteria, []string{"invalidcriteria", "formatexception", "conversion failed"}},
	// The word "database" alone is not in the next row, because it also occurs in the names of
	// groups and accounts, and in Windows' messages for a rejected logon.
	{DatabaseDown, []string{
		"databaseunavailable", "connect to the database", "unknowndatabase", "database errors",
		"database connectivity", "authorization store",
		"sqlexception", "connection to sql server", "cannot open database", "transaction log for",
		"timeout expired", "deadlock", "pre-login handshake", "database is read-only", "filegroup is full",
	}},
	{BadPassword, []string{
		"invalidcredential", "authenticationexception", "securitynegotiation", "user name or password", "accountlocked",
	}},
	{NoPermission, []string{"unauthorizedaccess", "sufficient permission", "securityaccessdenied", GatewayDeniedPrefix}},
	{ServiceDown, []string{
		"servicenotrunning", "serverdisconnected", "notinitializedexception", "endpointnotfound",
		"data access service", "sdk service", "not yet initialized", "disconnected from the server",
		"datenzugriffsdienst", "data access-dienst", "service d'accès aux données",
		"servicio de acceso a datos", "servizio di accesso ai dati",
		"serviço de acesso a dados", "доступа к данным",
		"データ アクセス サービス", "data access サービス", "数据访问服务", "資料存取服務", "데이터 액세스 서비스",
	}},
	{Busy, []string{"busyexception"}},
	{NoSDKMember, []string{"missingmember", "missingmethod"}},
	{Interrupted, []string{
		"unknownservice", "unknown exception", "channel exception", "timeoutexception", "socketexception",
		"connectionexception", "communicationexception", "communicationobject",
	}},
	{Temporary, []string{
		"concurren", "older than the version", "invalidreader", "does not exist or has expired",
		"disconnected", "timeout", "timed out", "unavailable",
	}},
	{MentionsExpiry, []string{"expired"}},
	{MentionsCriteria, []string{"criteri", "kriteri", "critère", "critéri", "критери", "条件", "準則", "조건"}},
	{MentionsAbsence, []string{"was not found", "does not exist"}},
}

// mentionsLogOn reports whether text contains a word about logging on. It is the last check for a
// logon error that is not about an outage. The check is broad on purpose, because retrying after an
// overlooked rejection may lock the account.
func mentionsLogOn(text string) bool {
	return mentions(text, "password", "credential", "logon", "login", "user name", "securityexception", "securitytoken",
		// The word for a password in the other languages of SCOM.
		"kennwort", "passwort", "mot de passe", "contraseña", "senha", "palavra-passe", "wachtwoord", "lösenord",
		"hasło", "heslo", "jelszó", "parola", "пароль", "パスワード", "密码", "密碼", "암호")
}

// isGenericError reports whether an error that shows no rejection cannot be one in an unknown
// language either. That is so if it names its exception, or has only the web server's stock text.
func isGenericError(text string) bool {
	stockTexts := []string{"", "An error has occurred.", "Fehler.", "Une erreur s'est produite.", "Error."}
	return exceptionNamePattern.MatchString(text) || slices.Contains(stockTexts, text)
}

// GatewayDeniedPrefix is the text that an SDK gateway puts before SCOM's message when SCOM denies
// an account access.
const GatewayDeniedPrefix = "SCOM does not give this account permission: "

// ClassifyError returns the kind of an error. text holds its message and the names of its
// exceptions.
func ClassifyError(text string) ErrorKind {
	for _, row := range errorKinds {
		if mentions(text, row.substrings...) {
			return row.kind
		}
	}
	return Unrecognised
}

// OutageCause returns the cause that names the part of SCOM that is down, or "" if the error is not
// about an outage.
func (k ErrorKind) OutageCause() alert.Cause {
	return map[ErrorKind]alert.Cause{DatabaseDown: alert.CauseDatabase, ServiceDown: alert.CauseDataAccessService}[k]
}

// IsTransient reports whether the error is not the request's fault, so that the request should be
// retried.
func (k ErrorKind) IsTransient() bool {
	return slices.Contains([]ErrorKind{DatabaseDown, ServiceDown, Busy, Interrupted, Temporary}, k)
}

var exceptionNamePattern = regexp.MustCompile(`\b[A-Z]\w+Exception\b`)

// ErrorSummary returns the text to pass to ClassifyError: the error's message, followed by the
// exception names found anywhere in the body. It returns "" if the response is not from SCOM.
func ErrorSummary(body []byte) string {
	message := ErrorMessage(body)
	if message == "" {
		return ""
	}
	return strings.Join(append([]string{message}, exceptionNamePattern.FindAllString(string(body), 20)...), " ")
}

// mentions reports whether text contains any of the words. It ignores case, spaces, hyphens and the
// form of apostrophes, because translations differ in those.
func mentions(text string, words ...string) bool {
	text = separatorRemover.Replace(strings.ToLower(text))
	return slices.ContainsFunc(words, func(w string) bool {
		return strings.Contains(text, separatorRemover.Replace(strings.ToLower(w)))
	})
}

var separatorRemover = strings.NewReplacer(" ", "", "-", "", "’", "'")

package rest

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"strings"

	"scomconnector/poller/alert"
)

// This file relies on some assumptions about SCOM that no documentation confirms. They are listed
// in scomtest.Assumptions.

// The API paths below the URL of SCOM's web console, its cookies, and an HTTP status that net/http
// does not define.
const (
	PathAuthMode        = "/authenticationMode"
	PathLogOn           = "/authenticate"
	PathSignOut         = "/signout"
	PathAlerts          = "/data/alert"
	PathManagementGroup = "/data/ManagementGroup" // documented since SCOM 2022; older servers return 404
	PathColumns         = "/resources/alertColumns"

	CookieSession = "SCOMSessionId"
	CookieCSRF    = "SCOM-CSRF-TOKEN" // since SCOM 2019 UR1; HeaderCSRF carries its URL-decoded value
	HeaderCSRF    = "SCOM-CSRF-TOKEN"

	StatusLoginTimeout = 440 // specific to IIS: the session has expired
)

// AlertRequest returns the body of a request to PathAlerts. In that JSON, objectIds must be an
// object, and classId is null because other clients send it that way. group optionally names a SCOM
// group of monitored objects. If it is empty, groupId is omitted, because web consoles before SCOM
// 2022 do not know that field.
func AlertRequest(criteria, group string, columns []string) ([]byte, error) {
	return json.Marshal(struct {
		ClassID   *string        `json:"classId"`
		GroupID   string         `json:"groupId,omitempty"`
		ObjectIDs map[string]int `json:"objectIds"`
		Criteria  string         `json:"criteria"`
		Columns   []string       `json:"displayColumns"`
	}{nil, group, map[string]int{}, criteria, columns})
}

// HeaderCause is a response header that only this program's SDK gateway sends. The gateway emulates
// a web console on top of SCOM's SDK, and uses the header to report causes of failure that real web
// consoles do not have.
const HeaderCause = "Scomconnector-Cause"

// ErrorMessage returns the message in an error's JSON body, shortened for logging. The message
// comes from SCOM or from ASP.NET, on which the web console runs. For any other body, such as a
// proxy's error page, it returns "".
func ErrorMessage(body []byte) string {
	var response struct {
		Message string `json:"errorMessage"`
		Other   string `json:"message"` // set by ASP.NET itself
	}
	if json.Unmarshal(body, &response, lenientJSON) != nil {
		return ""
	}
	return Clip(cmp.Or(response.Message, response.Other))
}

// Clip prepares a server's text for a log line: it collapses white space, and truncates long text.
func Clip(s string) string { return ClipTo(s, 300) }

// ClipTo is Clip with another limit, in bytes.
func ClipTo(s string, maxBytes int) string {
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > maxBytes {
		s = s[:maxBytes] + "..."
	}
	return strings.ToValidUTF8(s, "?")
}

// IsSessionExpired reports whether a response means that the session has expired. Status 403 counts
// too, because SCOM does not document which status it sends for a missing CSRF token. The exception
// is a 403 whose message names an outage.
func IsSessionExpired(status int, message string) bool {
	kind := ClassifyError(message)
	switch status {
	case StatusLoginTimeout, http.StatusUnauthorized:
		return true
	case http.StatusForbidden:
		return kind.OutageCause() == ""
	}
	return status >= 400 && kind == MentionsExpiry
}

// LogOnResult says whether a failed logon counts towards a lockout of the account.
type LogOnResult int

const (
	LogOnUnchecked    LogOnResult = iota // the password was not checked, or the failure came after the check
	LogOnInterrupted                     // SCOM or a server on the way is slow or starting, so there was no result
	LogOnInconclusive                    // the password may have been rejected, so the logon counts as failed
	LogOnRejected                        // the account was rejected, and another try may lock it
)

// ClassifyLogOn classifies an error from PathLogOn. The only documented error is 403, for a user
// without sufficient permission, and a wrong password may get the same status. An error about
// SCOM's service, its database or the route to the console says nothing about the account, and must
// not prevent a logon at the next console.
func ClassifyLogOn(status int, message, user string) (LogOnResult, alert.Cause) {
	kind := ClassifyError(message)
	switch {
	case status == http.StatusUnauthorized:
		return LogOnRejected, alert.CauseLogonRejected
	case mentions(message, "no logon servers"): // Windows has reached no domain controller
		return LogOnUnchecked, alert.CauseServerError
	case kind.OutageCause() != "":
		return LogOnUnchecked, kind.OutageCause()
	case status == http.StatusForbidden, kind == NoPermission:
		return LogOnRejected, alert.CauseNoRole
	case kind != BadPassword && mentions(message, "login failed for user '") && !mentions(message, user+"'"):
		// SQL Server has rejected SCOM's own database account, not the user who is logging on.
		return LogOnUnchecked, alert.CauseDatabase
	case kind == BadPassword, mentionsLogOn(message):
		return LogOnRejected, alert.CauseLogonRejected
	}
	switch status {
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusGone, http.StatusNotImplemented:
		return LogOnUnchecked, alert.CauseWrongPath
	case http.StatusServiceUnavailable: // sent by IIS while the application pool is stopped
		return LogOnUnchecked, alert.CauseServerError
	case http.StatusRequestTimeout, http.StatusLengthRequired, http.StatusRequestEntityTooLarge,
		http.StatusUnsupportedMediaType, http.StatusMisdirectedRequest, http.StatusTooManyRequests:
		return LogOnUnchecked, alert.CauseServerError
	}
	switch {
	case kind.IsTransient(), status >= http.StatusInternalServerError && isGenericError(message):
		return LogOnInterrupted, alert.CauseServerError
	case status >= http.StatusInternalServerError, status == http.StatusOK:
		return LogOnInconclusive, alert.CauseServerError
	case status >= http.StatusBadRequest && message != "": // a rejection by SCOM itself, in any language
		return LogOnRejected, alert.CauseLogonRejected
	}
	return LogOnUnchecked, alert.CauseServerError
}

// IsWindowsChallenge reports whether the web server (IIS) rejected a request before SCOM saw it,
// because the console requires Windows authentication. No password was checked in that case.
func IsWindowsChallenge(status int, header http.Header, message string) bool {
	if status != http.StatusUnauthorized || message != "" {
		return false
	}
	for _, scheme := range header.Values("WWW-Authenticate") {
		s := strings.ToLower(scheme)
		if strings.HasPrefix(s, "negotiate") || strings.HasPrefix(s, "ntlm") {
			return true
		}
	}
	return false
}

// IsCriteriaRejected reports whether an error from PathAlerts rejects the query itself.
func IsCriteriaRejected(status int, message string) bool {
	kind := ClassifyError(message)
	isBadRequest := status == http.StatusBadRequest && message != "" && !kind.IsTransient()
	isAboutCriteria := kind == BadCriteria || kind == MentionsCriteria
	return isBadRequest || status >= 400 && isAboutCriteria
}

// ParseAuthMode returns the console's authentication mode, "Windows" or "Network", from a response
// of PathAuthMode. It returns "" if the response does not show the mode. The body is a JSON string,
// though Microsoft's documentation shows it inside an array. In Windows mode, IIS may instead
// reject the request because the connection is not authenticated, which also reveals the mode.
func ParseAuthMode(status int, header http.Header, body []byte) string {
	mode := strings.Trim(string(body), "[] \t\r\n\"")
	switch {
	case status == http.StatusOK && strings.EqualFold(mode, "Windows"),
		IsWindowsChallenge(status, header, ErrorMessage(body)):
		return "Windows"
	case status == http.StatusOK && strings.EqualFold(mode, "Network"):
		return "Network"
	}
	return ""
}

// ParseLogOn returns the user's name and role from a logon response, and the version of SCOM's SDK,
// which only this program's SDK gateway sends. Each is "" if the response does not give it as text.
func ParseLogOn(body []byte) (user, role, sdkVersion string) {
	var response struct{ Name, Role, SDKVersion any } // a member of another type must not hide the others
	if json.Unmarshal(body, &response, lenientJSON) != nil {
		return "", "", ""
	}
	user, _ = response.Name.(string)
	role, _ = response.Role.(string)
	sdkVersion, _ = response.SDKVersion.(string)
	return user, Clip(role), Clip(sdkVersion)
}

// ParseManagementGroup returns the name of the management group (the SCOM installation) from a
// response of PathManagementGroup: {"name":…,"id":…}.
func ParseManagementGroup(body []byte) string {
	var group struct {
		Name string `json:"name"`
	}
	if json.Unmarshal(unwrapArray(body), &group, json.MatchCaseInsensitiveNames(true)) != nil {
		return ""
	}
	return Clip(group.Name)
}

// LooksLikeHTML reports whether the body is a web page instead of JSON.
func LooksLikeHTML(body []byte) bool {
	return strings.HasPrefix(strings.TrimLeft(string(body), " \t\r\n\uFEFF"), "<")
}

// StatusText formats an HTTP status together with SCOM's error message, which may be empty.
func StatusText(status int, message string) string {
	text := fmt.Sprintf("HTTP %d", status)
	if name := http.StatusText(status); name != "" {
		text += " " + name
	}
	if status == StatusLoginTimeout {
		text += " Login Time-out"
	}
	if message != "" {
		text += ": " + message
	}
	return text
}

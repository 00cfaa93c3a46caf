package rest

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// This file holds the assumptions about changing alerts in SCOM. Those about reading are in
// protocol.go.

// The paths that change alerts, or return information about one alert. The years are SCOM versions.
const (
	PathSetStates        = "/data/alertResolutionStates"
	PathAlertDetails     = "/data/alertDetails"          // documented since 2022
	PathResetMonitor     = "/data/resetMonitorByAlertId" // documented since 2022
	PathAlertHistory     = "/data/alertHistory"          // documented since 2022
	PathAlertInformation = "/data/alertInformation"      // in all versions; includes the history
)

// lenientJSON are the options for parsing SCOM's responses, whose member names vary in case.
var lenientJSON = json.JoinOptions(
	json.MatchCaseInsensitiveNames(true),
	jsontext.AllowDuplicateNames(true),
	jsontext.AllowInvalidUTF8(true),
)

// SetStatesRequest returns the body of a request to PathSetStates, which sets the resolution state
// of alerts.
func SetStatesRequest(ids []alert.ID, state uint8, comment string) ([]byte, error) {
	texts := lists.Map(ids, alert.ID.String)
	return json.Marshal(struct {
		IDs     []string `json:"alertIds"`
		State   int      `json:"resolutionState"`
		Comment string   `json:"comment"`
	}{texts, int(state), comment}, jsontext.AllowInvalidUTF8(true))
}

// ErrUnreadable means that a response has none of the known formats.
var ErrUnreadable = errors.New("the response has an unknown format")

// unwrapArray removes the array of one element around a response, if there is one. Microsoft's
// documentation shows responses wrapped in that way.
func unwrapArray(body []byte) []byte {
	body = bytes.TrimSpace(body)
	var list []jsontext.Value
	if len(body) > 0 && body[0] == '[' && json.Unmarshal(body, &list, lenientJSON) == nil && len(list) == 1 {
		return bytes.TrimSpace(list[0])
	}
	return body
}

// ParseBoolResponse parses a response that is a bare boolean. ok is false for any other response.
func ParseBoolResponse(body []byte) (success, ok bool) {
	switch strings.ToLower(strings.Trim(string(unwrapArray(body)), `"`)) {
	case "true":
		return true, true
	case "false":
		return false, true
	}
	return false, false
}

// NoReasonText is the text of a rejection for which SCOM gives no reason.
const NoReasonText = "SCOM rejects it without a reason"

// ParseSetStates parses a response of PathSetStates for the requested alerts. Only the body shows
// the outcome, since a rejection also has HTTP status 200. Even a successful response may hold a
// failure entry, whose fields are then all null. In the documentation of 2018 the response is a
// bare boolean.
func ParseSetStates(body []byte, requested []alert.ID) (alert.WriteResult, error) {
	if success, ok := ParseBoolResponse(body); ok {
		if success {
			return alert.WriteResult{}, nil
		}
		return alert.WriteResult{Unattributed: &alert.WriteRejection{Text: NoReasonText}}, nil
	}
	var response struct {
		Failures  []writeFailure `json:"failures"`
		IsFailure jsontext.Value `json:"isFailure"`
	}
	body = unwrapArray(body)
	if len(body) == 0 || body[0] != '{' || json.Unmarshal(body, &response, lenientJSON) != nil {
		return alert.WriteResult{}, ErrUnreadable
	}
	if response.Failures == nil && response.IsFailure == nil {
		return alert.WriteResult{}, ErrUnreadable
	}

	failed, _ := ParseBoolResponse(response.IsFailure)
	var result alert.WriteResult
	for _, f := range response.Failures {
		f.addTo(&result, requested, failed)
	}
	if failed && len(result.Rejections) == 0 && result.Unattributed == nil {
		result.Unattributed = &alert.WriteRejection{Text: NoReasonText}
	}
	return result, nil
}

// writeFailure is SCOM's report that it could not change one alert.
type writeFailure struct {
	AlertID       string `json:"alertId"`
	Message       string `json:"failureMessage"`
	ExceptionType string `json:"exceptionType"`
}

// addTo adds the failure to result as a rejection. The parameter failed is the response's overall
// isFailure flag. If it is false, an entry that names an alert but gives no reason is not a
// rejection.
func (f writeFailure) addTo(result *alert.WriteResult, requested []alert.ID, failed bool) {
	message := strings.TrimSpace(f.Message)
	exception := strings.TrimSpace(f.ExceptionType)
	id, err := alert.ParseID(f.AlertID)
	named := err == nil && slices.Contains(requested, id)
	noReason := message == "" && exception == ""
	switch {
	case noReason && (!failed || !named):
		return // an entry without a reason is only a placeholder here
	case !named && len(requested) == 1:
		id = requested[0] // the failure can only be about this alert
	case !named:
		rejection := classifyRejection(message, exception)
		result.Unattributed = &rejection
		return
	}
	if result.Rejections == nil {
		result.Rejections = map[alert.ID]alert.WriteRejection{}
	}
	result.Rejections[id] = classifyRejection(message, exception)
}

// MaxReasonBytes limits how much of SCOM's reason for a rejection is kept.
const MaxReasonBytes = 1000

// classifyRejection classifies a rejected write by SCOM's exception name and message.
func classifyRejection(message, exception string) alert.WriteRejection {
	rejection := alert.WriteRejection{Kind: alert.RejectionOther, Text: ClipTo(message, MaxReasonBytes)}
	switch {
	case message == "" && exception == "":
		rejection.Text = NoReasonText
	case message == "":
		rejection.Text = ClipTo(exception, MaxReasonBytes)
	}
	switch kind := ClassifyError(exception + " " + message); {
	case kind == MonitorUnhealthy:
		rejection.Kind = alert.RejectionUnhealthy
	case kind == NoObject, kind == MentionsAbsence:
		rejection.Kind = alert.RejectionNoAlert
	case kind.IsTransient():
		rejection.Kind = alert.RejectionTransient
	}
	return rejection
}

// ParseRejection classifies the response to a write that has failed with a status other than 200.
func ParseRejection(body []byte) alert.WriteRejection {
	return classifyRejection(SCOMErrorMessage(body), ErrorSummary(body))
}

// SCOMErrorMessage returns the errorMessage in a body, which only SCOM itself sets. Unlike
// ErrorMessage, it returns "" for a web server's own error, such as a missing page.
func SCOMErrorMessage(body []byte) string {
	var response struct {
		Message string `json:"errorMessage"`
	}
	if json.Unmarshal(body, &response, lenientJSON) != nil {
		return ""
	}
	return response.Message
}

// PermissionDenied reports whether SCOM rejects the account rather than the session, so that
// another logon would not help.
func PermissionDenied(status int, message string) bool {
	kind := ClassifyError(message)
	return status == 403 && (kind == NoPermission || kind == BadPassword)
}

// ObjectMember is one member of a JSON object, exactly as it was received.
type ObjectMember struct{ name, value jsontext.Value }

// ParseObject splits a JSON object into its members, and preserves every byte of their names and
// values.
func ParseObject(body []byte) ([]ObjectMember, error) {
	dec := jsontext.NewDecoder(bytes.NewReader(unwrapArray(body)),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if t, err := dec.ReadToken(); err != nil || t.Kind() != '{' {
		return nil, ErrUnreadable
	}
	var list []ObjectMember
	for dec.PeekKind() == '"' {
		var m ObjectMember
		for _, v := range []*jsontext.Value{&m.name, &m.value} {
			raw, err := dec.ReadValue()
			if err != nil {
				return nil, ErrUnreadable
			}
			*v = raw.Clone()
		}
		list = append(list, m)
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, ErrUnreadable
	}
	return list, nil
}

// MarshalObject joins members into a JSON object.
func MarshalObject(list []ObjectMember) []byte {
	b := []byte{'{'}
	for i, m := range list {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(append(b, m.name...), ':'), m.value...)
	}
	return append(b, '}')
}

// findMember returns the member with the given name, ignoring case, or nil.
func findMember(list []ObjectMember, name string) *ObjectMember {
	for i := range list {
		if plain, err := jsontext.AppendUnquote(nil, list[i].name); err == nil && strings.EqualFold(string(plain), name) {
			return &list[i]
		}
	}
	return nil
}

// SetField sets one field in the members of a PathAlertDetails object. It returns the new members,
// and whether the value has changed.
func SetField(list []ObjectMember, f alert.Field) ([]ObjectMember, bool, error) {
	quoted, err := jsontext.AppendQuote(nil, f.Value)
	if err != nil {
		quoted, _ = jsontext.AppendQuote(nil, strings.ToValidUTF8(f.Value, "?"))
	}

	name := strings.ToLower(f.Name)
	switch number, custom := strings.CutPrefix(name, "customfield"); {
	case name == "ticketid" || name == "owner":
		name = map[string]string{"ticketid": "ticketId", "owner": "owner"}[name]
		m := findMember(list, name)
		if m == nil {
			list = append(list, ObjectMember{name: jsontext.Value(strconv.Quote(name)), value: quoted})
			return list, f.Value != "", nil
		}
		changed := valueText(m.value) != f.Value
		if changed {
			m.value = quoted
		}
		return list, changed, nil
	case custom:
		n, err := strconv.Atoi(number)
		if err != nil || n < 1 || n > 10 {
			break
		}
		return setCustomField(list, n-1, f.Value, quoted)
	}
	return nil, false, fmt.Errorf("there is no field %s", Clip(f.Name))
}

// setCustomField sets the custom field with the given index to value. The parameter quoted is the
// same value as a JSON string. If SCOM's array of custom fields is too short for the index, it is
// padded with nulls.
func setCustomField(list []ObjectMember, index int, value string, quoted jsontext.Value) ([]ObjectMember, bool, error) {
	const name = "customFields"
	m := findMember(list, name)
	var fields []jsontext.Value
	if m != nil && m.value.Kind() != 'n' {
		if err := json.Unmarshal(m.value, &fields, lenientJSON); err != nil {
			return nil, false, ErrUnreadable
		}
	}
	old := ""
	if index < len(fields) {
		old = valueText(fields[index])
	}
	if old == value {
		return list, false, nil
	}

	for len(fields) <= index {
		fields = append(fields, jsontext.Value("null"))
	}
	fields[index] = quoted
	joined := []byte{'['}
	for i, v := range fields {
		if i > 0 {
			joined = append(joined, ',')
		}
		joined = append(joined, v...)
	}
	joined = append(joined, ']')
	if m == nil {
		return append(list, ObjectMember{name: jsontext.Value(strconv.Quote(name)), value: joined}), true, nil
	}
	m.value = joined
	return list, true, nil
}

// valueText returns a JSON value as text: a string without its quotes, and "" for null.
func valueText(v jsontext.Value) string {
	switch v.Kind() {
	case '"':
		plain, _ := jsontext.AppendUnquote(nil, v)
		return string(plain)
	case 'n':
		return ""
	}
	return string(v)
}

// ParseUpdateFailure parses the response to an update through PathAlertDetails. rejection is only
// meaningful if rejected is true. ok is false if the response has an unknown format.
func ParseUpdateFailure(body []byte) (rejection alert.WriteRejection, rejected, ok bool) {
	if success, isBool := ParseBoolResponse(body); isBool {
		return alert.WriteRejection{Text: NoReasonText}, !success, true
	}
	list, err := ParseObject(body)
	if err != nil {
		return rejection, false, false
	}
	m := findMember(list, "alertUpdateFailure")
	if m == nil || m.value.Kind() == 'n' {
		return rejection, false, findMember(list, "id") != nil
	}

	var f writeFailure
	if json.Unmarshal(m.value, &f, lenientJSON) != nil {
		return rejection, false, false
	}
	message := strings.TrimSpace(f.Message)
	exception := strings.TrimSpace(f.ExceptionType)
	if message == "" && exception == "" {
		return rejection, false, true
	}
	return classifyRejection(message, exception), true, true
}

// maxHistoryBytes limits how much of an alert's history FindMarks reads. Histories can be huge: one
// with 83,000 rows is known, which would take too long to read.
const maxHistoryBytes = 64 << 20

// FindMarks returns the given marks that occur in an alert's history. The connector puts a mark
// into a comment as the tag "[sc:MARK]", to recognise its own write later. All strings of the
// history are searched, not only the comments. A truncated history is an error, because it cannot
// prove that a mark is absent.
func FindMarks(body io.Reader, marks []string) ([]string, error) {
	limited := &io.LimitedReader{R: body, N: maxHistoryBytes}
	dec := jsontext.NewDecoder(limited, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	var found []string
	for {
		t, err := dec.ReadToken()
		if errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil && limited.N == 0 {
			return nil, fmt.Errorf("the alert's history is larger than %d MB", maxHistoryBytes>>20)
		}
		if err != nil {
			return nil, err
		}
		if t.Kind() != '"' {
			continue
		}
		text := t.String()
		if !strings.Contains(text, "[sc:") {
			continue
		}
		for _, mark := range marks {
			if strings.Contains(text, "[sc:"+mark+"]") && !slices.Contains(found, mark) {
				found = append(found, mark)
			}
		}
	}
	if dec.InputOffset() == 0 {
		return nil, ErrUnreadable
	}
	return found, nil
}

package api

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/typedtime"
	"scomconnector/publisher/normalise"
)

// parsedClose is a close request after parsing, with the options that affect only its handling.
type parsedClose struct {
	alert alert.ID
	// isSelfOrSCOMEvent means that there is nothing to close. The id belongs to one of the
	// connector's own events or to an event of SCOM, and neither has a state.
	isSelfOrSCOMEvent bool
	eventID           string // the id, if isSelfOrSCOMEvent
	detail            string // the requested action
	request           CloseRequest
	ignoredKeys       []string      // unknown keys, for the response and the audit log
	wait              time.Duration // how long to wait for SCOM's result
	leaderTimeout     time.Duration // how long to wait for a leader to commit the request
}

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errMalformed, fmt.Sprintf(format, args...))
}

// eventIDPrefixes begin the ids that have no alert in SCOM: those of the connector's own events,
// such as heartbeats, and those of SCOM's events.
var eventIDPrefixes = []string{"scomconnector::", "event::"}

// isEventID reports whether id has one of eventIDPrefixes, or is the deduplication key (signature)
// of a SCOM event, GROUP::event::LOG::...
func isEventID(id string) bool {
	return strings.Contains(id, "::"+normalise.EventIDPrefix) ||
		slices.ContainsFunc(eventIDPrefixes, func(p string) bool {
			return len(id) >= len(p) && strings.EqualFold(id[:len(p)], p)
		})
}

// parseClose parses a close request. applyCloseRules adds the parts that depend on the settings.
func parseClose(r *http.Request) (parsedClose, error) {
	parsed := parsedClose{}
	body, err := readTruncatedJSON(r.Body)
	if errors.Is(err, errTooLarge) {
		return parsed, err
	}
	if err != nil {
		return parsed, cmp.Or(asTooLarge(err), malformed("its body was cut off: %v", err))
	}
	members, err := parseMembers(body)
	if err != nil {
		return parsed, err
	}

	values := firstValues(members)
	parsed.ignoredKeys = unknownKeys(values)
	if err := parsed.setID(values["id"]); err != nil {
		return parsed, err
	}
	parsed.wait, err = parseWait(r)
	if err != nil {
		return parsed, err
	}
	parsed.request.IdempotencyKey, err = parseIdempotencyKey(r)
	if err != nil {
		return parsed, err
	}

	if detail, ok := values["detail"]; ok {
		if detail.kind != '"' {
			return parsed, malformed(`"detail" must be a string, such as "Closed"`)
		}
		parsed.detail = strings.TrimSpace(detail.text)
	}
	if err := parsed.setConditions(values); err != nil {
		return parsed, err
	}
	return parsed, parsed.setFields(values)
}

// setConditions reads the conditions that keep the connector of another management group from
// accepting the request.
func (p *parsedClose) setConditions(values map[string]jsonMember) error {
	// A sender that posts its whole copy of an alert may have another type of value under this key.
	if m := values["managementgroup"]; m.kind == '"' {
		p.request.OnlyForGroup = strings.TrimSpace(m.text)
	}
	m, ok := values["onlyifsent"]
	if ok && m.kind != 't' && m.kind != 'f' {
		return malformed(`"onlyIfSent" must be true or false`)
	}
	p.request.OnlyIfSent = m.kind == 't'
	return nil
}

// setID reads the alert's id. It also accepts the alert's default deduplication key (signature),
// GROUP::ID, because some destinations keep nothing else.
func (p *parsedClose) setID(m jsonMember) error {
	text := strings.TrimSpace(m.text)
	isBlank := m.kind == '"' && text == ""
	switch {
	case m.kind == 0 || isBlank:
		return malformed(`"id" is missing: the alert's id in SCOM (external_id), or its signature`)
	case m.kind != '"':
		return malformed(`"id" must be a string: the alert's id in SCOM (external_id), or its signature`)
	case isEventID(text):
		p.isSelfOrSCOMEvent = true
		p.eventID = human.Truncate(withoutControls(text), 200)
		return nil
	}

	group := ""
	guid := text
	if before, after, found := strings.CutLast(text, "::"); found && before != "" {
		group = before
		guid = after
	}
	id, err := alert.ParseID(guid)
	if err != nil || id.IsZero() {
		return malformed(`"id" is neither an alert's id in SCOM, which is a GUID, nor its signature GROUP::GUID: %q`,
			human.Clip(text, 64))
	}
	p.alert = id
	p.request.Alert = id.String()
	p.request.Group = group
	return nil
}

// id returns the id of the alert or event, or "" if none could be read.
func (p *parsedClose) id() string { return cmp.Or(p.eventID, p.request.Alert) }

// parseWait reads how long to wait for SCOM's result, as a duration such as "5s" or as a number of
// seconds.
func parseWait(r *http.Request) (time.Duration, error) {
	query := r.URL.Query()
	if !query.Has("wait") {
		return 0, nil
	}
	text := strings.TrimSpace(query.Get("wait"))
	wait, err := typedtime.Length(text)
	if seconds, numberErr := strconv.ParseFloat(text, 64); numberErr == nil && seconds >= 0 &&
		seconds <= maxWait.Seconds() {
		wait = time.Duration(seconds * float64(time.Second))
		err = nil
	}
	if err != nil || wait > maxWait {
		return 0, malformed("wait must be a duration from 0s to %.0fs, such as wait=5s, not %q",
			maxWait.Seconds(), human.Clip(text, 20))
	}
	return wait, nil
}

func parseIdempotencyKey(r *http.Request) (string, error) {
	const maxKeyBytes = 128
	key := strings.TrimSpace(r.Header.Get("Idempotency-Key"))
	if len(key) > maxKeyBytes || !utf8.ValidString(key) {
		return "", malformed("Idempotency-Key must be a string of at most %d bytes", maxKeyBytes)
	}
	return key, nil
}

// scomFieldName maps a lower-case key to SCOM's name of a field that a request may change. It
// returns "" for any other key.
func scomFieldName(name string) string {
	switch name {
	case "ticketid":
		return "TicketId"
	case "owner":
		return "Owner"
	}
	n, err := strconv.Atoi(strings.TrimPrefix(name, "customfield"))
	if err != nil || n < 1 || n > 10 || name != fmt.Sprintf("customfield%d", n) {
		return ""
	}
	return fmt.Sprintf("CustomField%d", n)
}

// Lengths of SCOM's columns, in UTF-16 code units, which SQL Server counts.
const (
	maxFieldLength  = 255
	maxTicketLength = 150
	// maxCommentLength leaves room for the tag that the connector adds to its comments. A longer
	// comment is truncated, because it must not keep an alert open.
	maxCommentLength = 1000
)

func (p *parsedClose) setFields(values map[string]jsonMember) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		field := scomFieldName(name)
		m := values[name]
		if field == "" && name != "comment" {
			continue
		}
		if m.kind != '"' && m.kind != '0' {
			return malformed("%q must be a string", name)
		}
		if name == "comment" {
			p.request.Comment = normalise.ClipChars(withoutControls(m.text), maxCommentLength)
			continue
		}
		if err := p.setField(name, field, strings.TrimSpace(m.text)); err != nil {
			return err
		}
	}
	return nil
}

// setField rejects a value that does not fit instead of truncating it, because half a ticket number
// is worse than none.
func (p *parsedClose) setField(name, field, value string) error {
	maxLength := maxFieldLength
	if field == "TicketId" {
		maxLength = maxTicketLength
	}
	if len(utf16.Encode([]rune(value))) > maxLength {
		return malformed("%q has more than the %d characters that SCOM keeps", name, maxLength)
	}
	if withoutControls(value) != value {
		return malformed("%q has line breaks or other control characters in it", name)
	}
	if p.request.Fields == nil {
		p.request.Fields = map[string]string{}
	}
	p.request.Fields[field] = value
	return nil
}

// withoutControls replaces control characters by spaces, and trims the result.
func withoutControls(s string) string {
	return strings.TrimSpace(strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, s))
}

// auditText describes the request for the audit log. It includes the names of changed fields, but
// not their values.
func (p *parsedClose) auditText() string {
	text := fmt.Sprintf("set %s to resolution state %d", p.id(), p.request.State)
	switch {
	case p.isSelfOrSCOMEvent:
		text = "close " + p.id()
	case p.request.KeepState:
		text = "change " + p.id()
	}
	if len(p.request.Fields) > 0 {
		text += ", set " + strings.Join(slices.Sorted(maps.Keys(p.request.Fields)), ", ")
	}
	if len(p.ignoredKeys) > 0 {
		text += ", ignored " + strings.Join(p.ignoredKeys, ", ")
	}
	return text
}

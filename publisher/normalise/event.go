package normalise

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

// maxSignatureBytes is the width of Moogsoft's column, VARBINARY(767). Moogsoft would truncate a
// longer signature, which could merge two alerts.
const maxSignatureBytes = 767

// The indices of Event.Text, in the order in which they are written.
const (
	TextSignature = iota // empty means the default, which is appended from the id without allocating
	TextExternalID
	TextSource
	TextSourceID
	TextManager
	TextAgent
	TextAgentLocation
	TextClass
	TextType
	TextDescription
	TextPath
	TextObject
	TextOwner
	TextTicketID
	TextEventData
	textCount
)

// textNames are the names of the texts in Moogsoft's event and in the settings. Mapping accepts the
// names before TextPath.
var textNames = [textCount]string{
	"signature", "external_id", "source", "source_id", "manager", "agent", "agent_location", "class", "type",
	"description", "path", "object", "owner", "ticketId", "data",
}

// Event is the input of a Shape. It holds the fields of Moogsoft's event, after Mapping and
// shortening.
type Event struct {
	Alert     *alert.Alert // nil if the event is about the connector itself
	ID        alert.ID
	Text      [textCount]string // indexed by the Text constants
	Severity  int               // on Moogsoft's scale, from 0 (clear) to 5
	AgentTime int64             // seconds since 1970
	Custom    []CustomField
	IsTest    bool // an operator has requested the event as a test

	normaliser        *Normaliser
	descriptionTail   string   // the full description is "<Text[TextDescription]>: <descriptionTail>"
	headline, pageURL string   // set only for an alarm about the connector itself
	hostRule          string   // how the host was found: one of the rule constants
	mappingError      string   // the entries of Mapping that failed, with their errors; only with HasNotes
	truncated         []string // names of the texts that were shortened
}

// Config returns the configuration of the Normaliser that built the event.
func (e *Event) Config() *Config { return &e.normaliser.cfg }

// CustomField is a field that Mapping adds, such as custom_info.NAME. Its value is text or raw
// JSON.
type CustomField struct {
	Name    string
	ofShape bool // Shape.IsShapeField has accepted the name; otherwise it followed "custom_info."
	text    string
	rawJSON string // any value other than text; if set, text is unused
}

// Text returns the value as text, without the quotation marks that a time has in JSON.
func (c *CustomField) Text() string { return c.text + strings.Trim(c.rawJSON, `"`) }

// defaultEvent builds the alert's Event, before Mapping is applied.
func (n *Normaliser) defaultEvent(a *alert.Alert) Event {
	host, rule := rawHostOf(a)
	// Remove a SQL Server instance from the host only if the key depends on the id alone. Any other
	// key may contain the host, and must still close the alerts that release 0.4.0 opened.
	if n.keys.byID {
		host = HostOf(a)
		if a.Computer != "" {
			rule = listedHostRule(a)
		}
	}

	e := Event{
		normaliser:      n,
		Alert:           a,
		ID:              a.ID,
		hostRule:        rule,
		Severity:        n.severities.ofAlert(a),
		AgentTime:       unixSeconds(a.LastModified),
		descriptionTail: a.Description,
	}
	if n.cfg.Shape.RestampsReminders && !a.RemindedAt.IsZero() {
		e.AgentTime = max(e.AgentTime, unixSeconds(a.RemindedAt))
	}

	e.Text[TextSource] = host
	e.Text[TextSourceID] = a.ObjectID
	e.Text[TextManager] = "SCOM"
	e.Text[TextAgent] = "SCOM"
	e.Text[TextAgentLocation] = n.cfg.ManagementGroup
	e.Text[TextClass] = a.Category
	e.Text[TextType] = a.Name
	e.Text[TextDescription] = a.Name
	if a.Name == "" && a.Description == "" {
		// SCOM does return such rows. An empty description would not show the reader that there is
		// an alert to look up.
		e.Text[TextDescription] = "SCOM alert without name and description"
	}
	e.Text[TextPath] = a.ObjectPath
	e.Text[TextObject] = objectName(a)
	e.Text[TextOwner] = a.Owner
	e.Text[TextTicketID] = a.TicketID
	return e
}

// unixSeconds returns t in seconds since 1970. It returns 0 for a time that SCOM did not send, and
// for times before 1970, which Moogsoft's receiver (the LAM) rejects.
func unixSeconds(t time.Time) int64 { return max(t.Unix(), 0) }

// appendMoogsoft appends Moogsoft's event.
func appendMoogsoft(dst []byte, e *Event) []byte {
	dst = e.AppendSignature(append(dst, `{"signature":`...))
	dst = e.AppendExternalID(append(dst, `,"external_id":`...))
	dst = AppendString(append(dst, `,"source":`...), e.Text[TextSource])
	dst = AppendString(append(dst, `,"source_id":`...), e.Text[TextSourceID])
	dst = AppendString(append(dst, `,"manager":`...), e.Text[TextManager])
	dst = AppendString(append(dst, `,"agent":`...), e.Text[TextAgent])
	dst = AppendString(append(dst, `,"agent_location":`...), e.Text[TextAgentLocation])
	dst = AppendString(append(dst, `,"class":`...), e.Text[TextClass])
	dst = AppendString(append(dst, `,"type":`...), e.Text[TextType])
	dst = strconv.AppendInt(append(dst, `,"severity":`...), int64(e.Severity), 10)
	dst = append(dst, `,"description":"`...)
	dst = appendEscaped(dst, e.Text[TextDescription])
	if e.Text[TextDescription] != "" && e.descriptionTail != "" {
		dst = append(dst, ": "...)
	}
	dst = appendEscaped(dst, e.descriptionTail)
	dst = strconv.AppendInt(append(dst, `","agent_time":`...), e.AgentTime, 10)
	dst = AppendString(append(dst, `,"custom_info":{"MoogConnector":{"ConnectorAddress":`...),
		e.normaliser.cfg.ConnectorAddress)
	dst = AppendString(append(dst, `,"Node":`...), e.normaliser.cfg.Node)
	dst = append(dst, '}')
	dst = appendSCOM(dst, e)
	return append(e.AppendCustom(dst), "}}"...)
}

// AppendCustom appends the fields that Mapping adds, each after a comma.
func (e *Event) AppendCustom(dst []byte) []byte {
	for _, c := range e.Custom {
		dst = append(AppendString(append(dst, ','), c.Name), ':')
		dst = c.appendValue(dst)
	}
	return dst
}

// AppendSignature appends the signature as a JSON string.
func (e *Event) AppendSignature(dst []byte) []byte {
	if e.Text[TextSignature] != "" {
		return AppendString(dst, e.Text[TextSignature])
	}
	dst = appendEscaped(append(dst, '"'), e.normaliser.signaturePrefix)
	return append(e.ID.Append(dst), '"')
}

// AppendExternalID appends the external id as a JSON string.
func (e *Event) AppendExternalID(dst []byte) []byte {
	if e.Text[TextExternalID] != "" {
		return AppendString(dst, e.Text[TextExternalID])
	}
	return append(e.ID.Append(append(dst, '"')), '"')
}

// appendSCOM appends custom_info.scom, or custom_info.scomEvent for a SCOM event.
func appendSCOM(dst []byte, e *Event) []byte {
	a := e.Alert
	if a != nil && e.normaliser.cfg.ForSCOMEvents {
		return appendLogEntry(dst, e)
	}
	if a == nil {
		if len(e.truncated) == 0 {
			return dst
		}
		dst = appendList(append(dst, `,"scom":{"truncated":`...), e.truncated)
		return append(dst, '}')
	}

	dst = AppendTime(append(dst, `,"scom":{"lastModified":`...), a.LastModified)
	dst = strconv.AppendInt(append(dst, `,"resolutionState":`...), int64(a.ResolutionState), 10)
	dst = append(dst, `,"severity":"`...)
	dst = append(append(dst, a.Severity.String()...), '"')
	dst = strconv.AppendInt(append(dst, `,"priority":`...), int64(a.Priority.Number()), 10)
	dst = strconv.AppendInt(append(dst, `,"repeatCount":`...), a.RepeatCount, 10)
	dst = strconv.AppendBool(append(dst, `,"isMonitorAlert":`...), a.IsMonitorAlert)
	dst = AppendString(append(dst, `,"path":`...), e.Text[TextPath])
	dst = append(dst, `,"hostRule":"`...)
	dst = append(append(dst, e.hostRule...), '"')
	dst = AppendString(append(dst, `,"managementGroup":`...), e.normaliser.cfg.ManagementGroup)
	dst = appendOrNull(append(dst, `,"owner":`...), e.Text[TextOwner])
	dst = appendOrNull(append(dst, `,"ticketId":`...), e.Text[TextTicketID])
	dst = strconv.AppendBool(append(dst, `,"inMaintenance":`...), a.InMaintenance)
	dst = appendOrNull(append(dst, `,"object":`...), e.Text[TextObject])
	dst = e.appendLink(append(dst, `,"link":`...))
	return append(e.AppendNotes(dst), '}')
}

// AppendNotes appends the JSON members "truncated" and "mappingError", each only if it is not
// empty.
func (e *Event) AppendNotes(dst []byte) []byte {
	if len(e.truncated) > 0 {
		dst = appendList(append(dst, `,"truncated":`...), e.truncated)
	}
	if e.mappingError != "" {
		dst = AppendString(append(dst, `,"mappingError":`...), e.mappingError)
	}
	return dst
}

// SeverityIn returns the severity in an encoded Moogsoft event plus 1, or 0 if there is none. Text
// values cannot cause a false match, because their quotation marks are escaped.
func (*Normaliser) SeverityIn(event []byte) int {
	// Search from the "v" of the key. That letter is rare in the text before it, which makes the
	// search much faster.
	const key = `,"severity":`
	const searchStart = len(`,"se`)
	for from := 0; ; {
		i := bytes.Index(event[from:], []byte(key[searchStart:]))
		if i < 0 || from+i+len(key)-searchStart >= len(event) {
			return 0
		}
		from += i + len(key) - searchStart
		if c := event[from]; '0' <= c && c <= '5' && bytes.HasSuffix(event[:from], []byte(key)) {
			return int(c-'0') + 1
		}
	}
}

// SignaturePrefix returns the part of a default signature that precedes the alert's id. A
// management group that is too long for Moogsoft's column is hashed, so that the id stays readable.
func SignaturePrefix(group string) string {
	if len(group)+len("::")+36 <= maxSignatureBytes {
		return group + "::"
	}
	return digest(group) + "::"
}

// boundedSignature returns the signature, or its hash if it is too long for Moogsoft's column. It
// replaces invalid UTF-8 first, because doing so during encoding would lengthen the signature.
func boundedSignature(signature string) string {
	signature = strings.ToValidUTF8(signature, "\uFFFD")
	if len(signature) <= maxSignatureBytes {
		return signature
	}
	return digest(signature)
}

func digest(s string) string {
	sum := sha256.Sum256([]byte(s))
	return "sha256:" + hex.EncodeToString(sum[:])
}

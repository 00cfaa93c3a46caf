// Package apex sends alerts to Moogsoft's cloud product, APEX AIOps Incident Management.
package apex

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// The causes of failures that are specific to APEX AIOps.
const (
	CauseKey        alert.Cause = "APEX: key"   // the API key is unknown
	CausePermission alert.Cause = "APEX: right" // the key may not send events, or the address is wrong
)

var apiKey = publisher.Key{
	Name: publisher.APIKey.Name, Form: publisher.FormToken, Label: "API key", Required: true, SelectsAccount: true,
}

// Type declares one tenant of APEX AIOps.
var Type = publisher.Type{
	Name:         "apex-aiops",
	Product:      "APEX AIOps",
	Traits:       publisher.Traits{Paging: publisher.PagesByRules, Shape: Shape, Remind: 24 * time.Hour},
	URLLabel:     "endpoint URL",
	Keys:         []publisher.Key{apiKey},
	Reminds:      true,
	Open:         func(e publisher.Entry) publisher.Kind { return Kind{Key: e.Text(apiKey)} },
	IsMoogsoft:   true,
	SharesAlerts: true,
}

// Kind is the publisher.Kind for one tenant of APEX AIOps.
type Kind struct {
	Key string // API key of a user who may send events
}

// RequestFormat implements publisher.Kind.
func (k Kind) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{Head: "[", Tail: "]"}
}

// Open implements publisher.Kind.
func (k Kind) Open(publisher.SessionConfig) (publisher.Session, error) {
	if k.Key == "" {
		return nil, errors.New("there is no API key")
	}
	return publisher.NewSession(classify, map[string]string{"apiKey": k.Key}), nil
}

func classify(res publisher.Response) publisher.Classification {
	switch {
	case res.IsHTML:
		return publisher.Classification{} // APEX AIOps responds only with JSON
	case res.Status == http.StatusUnauthorized:
		return publisher.Classification{Summary: "does not accept the API key", Cause: CauseKey}
	case res.Status == http.StatusForbidden, res.Status == http.StatusNotFound:
		return publisher.Classification{
			Summary: "has no such address, or the API key may not send events",
			Cause:   CausePermission,
		}
	}
	return publisher.Classification{Accepted: res.Status/100 == 2 && !res.IsPlainText && res.FailureMarker == ""}
}

// Shape formats an event for APEX AIOps.
var Shape = &normalise.Shape{
	Append: appendEvent, OmittedTexts: []int{normalise.TextSourceID, normalise.TextAgent}, KeyField: "deduplication_key",
	NameField: "check", HostField: "source", ObjectField: "tags.scomObject", PathField: "tags.path",
	RestampsReminders: true, // an old time would become the last event time, and might get the alert closed as idle
}

// severities are the names of Moogsoft's numeric severities in APEX AIOps.
var severities = [...]string{"clear", "unknown", "warning", "minor", "major", "critical"}

// maxTextLength is the limit of APEX AIOps for source and description.
const maxTextLength = 32_500

// appendEvent appends an event of APEX AIOps. Its tags must be flat, and all of them strings.
func appendEvent(dst []byte, e *normalise.Event) []byte {
	scomAlert := e.Alert
	dst = normalise.AppendString(append(dst, `{"source":`...),
		normalise.ClipEscaped(cmp.Or(e.Text[normalise.TextSource], "unknown"), maxTextLength))
	dst = normalise.AppendString(append(dst, `,"check":`...), cmp.Or(e.Text[normalise.TextType], "SCOM alert"))
	dst = normalise.AppendString(append(dst, `,"severity":`...), severities[e.Severity])
	dst = normalise.AppendString(append(dst, `,"description":`...),
		normalise.ClipEscaped(cmp.Or(e.FullDescription(), "no description"), maxTextLength))
	dst = e.AppendSignature(append(dst, `,"deduplication_key":`...))
	dst = strconv.AppendInt(append(dst, `,"time":`...), e.AgentTime, 10)
	dst = normalise.AppendString(append(dst, `,"manager":`...), e.Text[normalise.TextManager])
	dst = normalise.AppendString(append(dst, `,"manager_id":`...), e.Text[normalise.TextAgentLocation])
	dst = normalise.AppendString(append(dst, `,"class":`...), e.Text[normalise.TextClass])

	dst = normalise.AppendString(append(dst, `,"tags":{"connector":`...), e.Config().ConnectorAddress)
	dst = normalise.AppendString(append(dst, `,"node":`...), e.Config().Node)
	if scomAlert != nil && e.Config().ForSCOMEvents {
		dst = appendEntryTags(dst, e)
	} else if scomAlert != nil {
		dst = e.AppendExternalID(append(dst, `,"scomAlertId":`...))
		if !scomAlert.LastModified.IsZero() { // null is not a valid tag value
			dst = normalise.AppendTime(append(dst, `,"lastModified":`...), scomAlert.LastModified)
		}
		dst = append(strconv.AppendInt(append(dst, `,"resolutionState":"`...), int64(scomAlert.ResolutionState), 10), '"')
		dst = normalise.AppendString(append(dst, `,"scomSeverity":`...), scomAlert.Severity.String())
		dst = normalise.AppendString(append(dst, `,"path":`...), e.Text[normalise.TextPath])
		dst = normalise.AppendString(append(dst, `,"owner":`...), e.Text[normalise.TextOwner])
		dst = normalise.AppendString(append(dst, `,"ticketId":`...), e.Text[normalise.TextTicketID])
		dst = e.AppendUnlessMapped(dst, "scomLink", e.Link())
	}

	dst = e.AppendUnlessMapped(dst, "scomObject", e.Text[normalise.TextObject])
	for _, c := range e.Custom {
		dst = append(normalise.AppendString(append(dst, ','), c.Name), ':')
		dst = normalise.AppendString(dst, c.Text())
	}
	return append(dst, "}}"...)
}

// appendEntryTags appends the tags for one of SCOM's events (a log entry).
func appendEntryTags(dst []byte, e *normalise.Event) []byte {
	entry := normalise.LogEntryOf(e.Alert)
	dst = e.AppendExternalID(append(dst, `,"scomEventId":`...))
	if !e.Alert.LastModified.IsZero() {
		dst = normalise.AppendTime(append(dst, `,"timeAdded":`...), e.Alert.LastModified)
	}
	dst = append(strconv.AppendInt(append(dst, `,"number":"`...), entry.Number, 10), '"')
	dst = normalise.AppendString(append(dst, `,"level":`...), entry.Level.String())
	dst = normalise.AppendString(append(dst, `,"user":`...), normalise.ClipEscaped(entry.User, normalise.MaxLabelLength))
	return normalise.AppendString(append(dst, `,"path":`...), e.Text[normalise.TextPath])
}

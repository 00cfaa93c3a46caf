// Package apex sends alerts to Moogsoft's product in the cloud, today APEX AIOps Incident Management.
package apex

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// Causes of APEX AIOps.
const (
	CauseKey   alert.Cause = "APEX: key"   // it does not know the API key
	CauseRight alert.Cause = "APEX: right" // the key may not send events, or the address is wrong
)

// Kind is one tenant of APEX AIOps.
type Kind struct {
	Key string // of a user who may send events
}

// Form is part of publisher.Kind.
func (k Kind) Form() publisher.Form { return publisher.Form{Head: "[", Tail: "]"} }

// Open is part of publisher.Kind.
func (k Kind) Open(publisher.Way) (publisher.Session, error) {
	if k.Key == "" {
		return nil, errors.New("there is no API key")
	}
	return publisher.NewSession(judge, map[string]string{"apiKey": k.Key}), nil
}

func judge(a publisher.Answer) publisher.Judgement {
	switch {
	case a.Page:
		return publisher.Judgement{} // it speaks JSON only
	case a.Status == http.StatusUnauthorized:
		return publisher.Judgement{What: "does not accept the API key", Why: CauseKey}
	case a.Status == http.StatusForbidden, a.Status == http.StatusNotFound:
		return publisher.Judgement{What: "has no such address, or the API key may not send events", Why: CauseRight}
	}
	return publisher.Judgement{Accepted: a.Status/100 == 2 && !a.Text && a.Denial == ""}
}

// Shape is an event of APEX AIOps.
var Shape = &normalise.Shape{
	Append: appendEvent, Omits: []int{normalise.SourceID, normalise.Agent}, KeyField: "deduplication_key",
	NameField: "check", HostField: "source", ObjectField: "tags.scomObject", PathField: "tags.path",
	DatesReminders: true, // the time becomes the alert's last event time, and an old one might have it closed as idle
}

// severities are Moogsoft's severities in the words of its cloud.
var severities = [...]string{"clear", "unknown", "warning", "minor", "major", "critical"}

// maxText is the longest source and description that APEX AIOps accepts.
const maxText = 32_500

// appendEvent appends an event of APEX AIOps. Its tags are flat, and all of them are text.
func appendEvent(dst []byte, e *normalise.Event) []byte {
	a := e.Alert
	dst = normalise.AppendString(append(dst, `{"source":`...), normalise.Clip(cmp.Or(e.Text[normalise.Source], "unknown"), maxText))
	dst = normalise.AppendString(append(dst, `,"check":`...), cmp.Or(e.Text[normalise.Type], "SCOM alert"))
	dst = normalise.AppendString(append(dst, `,"severity":`...), severities[e.Severity])
	dst = normalise.AppendString(append(dst, `,"description":`...), normalise.Clip(cmp.Or(e.WholeDescription(), "no description"), maxText))
	dst = e.AppendSignature(append(dst, `,"deduplication_key":`...))
	dst = strconv.AppendInt(append(dst, `,"time":`...), e.AgentTime, 10)
	dst = normalise.AppendString(append(dst, `,"manager":`...), e.Text[normalise.Manager])
	dst = normalise.AppendString(append(dst, `,"manager_id":`...), e.Text[normalise.AgentLocation])
	dst = normalise.AppendString(append(dst, `,"class":`...), e.Text[normalise.Class])
	dst = normalise.AppendString(append(dst, `,"tags":{"connector":`...), e.Config().ConnectorAddress)
	dst = normalise.AppendString(append(dst, `,"node":`...), e.Config().Node)
	if a != nil && e.Config().Events {
		dst = appendEntryTags(dst, e)
	} else if a != nil {
		dst = e.AppendExternalID(append(dst, `,"scomAlertId":`...))
		if !a.LastModified.IsZero() { // null would be no text
			dst = normalise.AppendTime(append(dst, `,"lastModified":`...), a.LastModified)
		}
		dst = append(strconv.AppendInt(append(dst, `,"resolutionState":"`...), int64(a.ResolutionState), 10), '"')
		dst = normalise.AppendString(append(dst, `,"scomSeverity":`...), a.Severity.String())
		dst = normalise.AppendString(append(dst, `,"path":`...), e.Text[normalise.Path])
		dst = normalise.AppendString(append(dst, `,"owner":`...), e.Text[normalise.Owner])
		dst = normalise.AppendString(append(dst, `,"ticketId":`...), e.Text[normalise.TicketID])
		dst = e.AppendUnlessMapped(dst, "scomLink", e.Link())
	}
	dst = e.AppendUnlessMapped(dst, "scomObject", e.Text[normalise.Object])
	for _, c := range e.Custom {
		dst = append(normalise.AppendString(append(dst, ','), c.Name), ':')
		dst = normalise.AppendString(dst, c.Text())
	}
	return append(dst, "}}"...)
}

// appendEntryTags appends the tags of an event in APEX AIOps.
func appendEntryTags(dst []byte, e *normalise.Event) []byte {
	l := normalise.EntryOf(e.Alert)
	dst = e.AppendExternalID(append(dst, `,"scomEventId":`...))
	if !e.Alert.LastModified.IsZero() {
		dst = normalise.AppendTime(append(dst, `,"timeAdded":`...), e.Alert.LastModified)
	}
	dst = append(strconv.AppendInt(append(dst, `,"number":"`...), l.Number, 10), '"')
	dst = normalise.AppendString(append(dst, `,"level":`...), l.Level.String())
	dst = normalise.AppendString(append(dst, `,"user":`...), normalise.Clip(l.User, normalise.MaxLabel))
	return normalise.AppendString(append(dst, `,"path":`...), e.Text[normalise.Path])
}

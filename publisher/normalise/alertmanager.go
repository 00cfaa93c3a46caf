package normalise

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

const (
	// idLabel is in all label sets of one alert. The publisher finds the outdated ones by it.
	idLabel = "scom_alert_id"
	// Alertmanager has no limits, but it and the leader keep every open alert in memory.
	maxLabelValue = 1024 // characters
	maxAnnotation = 4000
)

// alertmanagerSeverities are the words that routes and dashboards commonly match. SCOM's console calls an Error critical, too.
var alertmanagerSeverities = [...]string{"info", "info", "warning", "critical", "critical", "critical"}

// labelField is an entry of Mapping that sets a label or an annotation. Alertmanager before 0.27 refuses other names.
var labelField = regexp.MustCompile(`^(labels|annotations)\.[A-Za-z_][A-Za-z0-9_]{0,63}$`)

// compileLabel also takes the fields of Moogsoft's event, since the shared Mapping has those.
func (l *language) compileLabel(field, text string) (mapped, error) {
	m := mapped{field: field, text: -1, name: field}
	switch {
	case !strings.HasPrefix(field, "labels.") && !strings.HasPrefix(field, "annotations."):
		return l.compileEntry(field, text)
	case !labelField.MatchString(field):
		return m, fmt.Errorf("%q is not a valid name for Alertmanager (accepted: up to 64 letters, digits and _, not beginning with a digit)", field)
	case field == "labels."+idLabel:
		return m, fmt.Errorf("%s is written by the connector itself and needed to resolve alerts: choose another name", idLabel)
	}
	var err error
	if m.expr, err = l.compileValue(text); err != nil {
		return m, err
	}
	return m, m.checkType(m.expr.program.Node())
}

// encodeAlertmanager appends an alert of API v2. Only one that has ended has endsAt: the publisher sets that time at each post.
func (n *Normaliser) encodeAlertmanager(dst []byte, e *event, a *alert.Alert) []byte {
	at := time.Unix(e.agentTime, 0)
	id, instance, began, severity := e.text[signature], cmp.Or(n.cfg.Cluster, n.cfg.ManagementGroup), at, 5 // any node may clear an own alarm
	ended := e.severity == 0 || n.ends(e, a)
	notes := []field{{"summary", e.name(a) + " on " + e.host()}, {"description", e.details(a)}}
	if a != nil {
		id, instance, began, severity = e.id.String(), e.host(), a.TimeAdded, e.severity
		notes = append(notes, annotationsOf(e, a)...)
		if open := *a; ended {
			open.ResolutionState = alert.StateNew
			severity = n.severity.of(&open)
		}
	}
	labels := []field{
		{"alertname", e.name(a)}, {"instance", instance}, {"severity", alertmanagerSeverities[severity]}, {"management_group", n.cfg.ManagementGroup}, {idLabel, id},
	}
	for _, f := range e.mappedFields(maxAnnotation) {
		if name, is := strings.CutPrefix(f.name, "labels."); is {
			labels = append(labels, field{name, f.text})
		} else {
			notes = append(notes, field{strings.ReplaceAll(strings.TrimPrefix(f.name, "annotations."), "-", "_"), f.text})
		}
	}
	dst = append(dst, '{')
	if ended {
		dst = append(appendTime(append(dst, `"endsAt":`...), at), ',')
	}
	dst = appendFields(append(dst, `"labels":`...), clipped(labels, maxLabelValue))
	dst = appendFields(append(dst, `,"annotations":`...), clipped(notes, maxAnnotation))
	if !began.IsZero() {
		dst = appendTime(append(dst, `,"startsAt":`...), began)
	}
	if link := n.link(a); link != "" {
		dst = appendString(append(dst, `,"generatorURL":`...), link)
	}
	return append(dst, '}')
}

// annotationsOf has what may change in an alert's life, since another label would make another alert.
func annotationsOf(e *event, a *alert.Alert) []field {
	return []field{
		{"category", e.text[class]}, {"path", e.text[path]}, {"owner", e.text[owner]}, {"ticket_id", e.text[ticketID]},
		{"resolution_state", strconv.Itoa(int(a.ResolutionState))}, {"repeat_count", strconv.FormatInt(a.RepeatCount, 10)},
		{"last_modified", unquoted(string(appendTime(nil, a.LastModified)))},
	}
}

func clipped(all []field, limit int) []field {
	for i := range all {
		all[i].text = clipChars(all[i].text, limit)
	}
	return all
}

// HasEnded reports whether an event of the shape Alertmanager is that of an alert that has ended.
func (*Normaliser) HasEnded(event []byte) bool { return bytes.HasPrefix(event, []byte(`{"endsAt":`)) }

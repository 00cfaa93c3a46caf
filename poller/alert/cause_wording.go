package alert

import (
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// nonLAMPrefix is the prefix of the causes that ForNonLAM creates.
const nonLAMPrefix = "no "

// ForNonLAM returns the form of the cause for a destination that is not a LAM, Moogsoft's event
// receiver. Such a destination may need another remedy, because its settings have other names.
func (c Cause) ForNonLAM() Cause {
	if wording.RowOf(c).NonLAMAction.Template != nil {
		return nonLAMPrefix + c
	}
	return c
}

// IsNoConnection reports whether an endpoint's host, or its proxy, could not be reached at all.
func (c Cause) IsNoConnection() bool {
	c = Cause(strings.TrimPrefix(string(c), nonLAMPrefix))
	return c == CauseEndpointUnknownName || c == CauseEndpointUnreachable || c == CauseEndpointPortClosed
}

// Wording returns the cause's texts from the table of package wording. They are empty for the empty
// cause.
func (c Cause) Wording() wording.Row {
	if row := wording.RowOf(c); row.Name != "" {
		return row
	}
	row := wording.RowOf(strings.TrimPrefix(string(c), nonLAMPrefix))
	row.Action = row.NonLAMAction
	return row
}

// Remedy returns the advice to an operator for this cause, or "" if there is none. The status page,
// the log, alarms and the doctor command all show this same text.
func (c Cause) Remedy() string { return c.RemedyAt("") }

// RemedyAt is like Remedy, but fills the name of the SCOM server or destination into the suggested
// commands.
func (c Cause) RemedyAt(server string) string {
	return c.Wording().Action.Fill(wording.Facts{Server: server})
}

// Headline returns the headline of the connector's alarm about a problem with this cause. The
// underlying reason and the subject may be empty.
func (c Cause) Headline(reason Cause, subject string) string {
	return human.Join(": ", c.Wording().Headline.Fill(wording.Facts{
		Reason: reason.Wording().Headline.Fill(wording.Facts{}),
	}), subject)
}

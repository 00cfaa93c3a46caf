package alert

import (
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// elsewhereMark begins the causes that Elsewhere makes.
const elsewhereMark = "no "

// Elsewhere is the same cause at a destination that is no LAM. Its settings have other names.
func (c Cause) Elsewhere() Cause {
	if wording.Of(c).Elsewhere.Template != nil {
		return elsewhereMark + c
	}
	return c
}

// Wording is the cause's row in the table; empty for the empty cause.
func (c Cause) Wording() wording.Row {
	if row := wording.Of(c); row.Name != "" {
		return row
	}
	row := wording.Of(strings.TrimPrefix(string(c), elsewhereMark))
	row.Action = row.Elsewhere
	return row
}

// Do is what a person can do about the cause: the same on the page, in the log, in Moogsoft and by doctor. It is empty where
// nothing is known.
func (c Cause) Do() string { return c.DoAt("") }

// DoAt is Do with the name of the SCOM server or the destination in its commands.
func (c Cause) DoAt(server string) string {
	return c.Wording().Action.Fill(wording.Facts{Server: server})
}

// Headline is that of a finding with this cause, for an alarm. The underlying reason and the subject may be empty.
func (c Cause) Headline(reason Cause, subject string) string {
	return human.Join(": ", c.Wording().Headline.Fill(wording.Facts{Reason: reason.Wording().Headline.Fill(wording.Facts{})}), subject)
}

package preview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/redact"
	"scomconnector/publisher/graze"
	"scomconnector/publisher/normalise"
)

// ComparisonResult describes how this connector's events differ from the alerts that another
// connector has open in Moogsoft.
type ComparisonResult struct {
	Destination string `json:"destination"`
	Read        int    `json:"read"` // open alerts of the old connector
	IsSample    bool   `json:"more"` // Moogsoft has more alerts than were read
	SentByUs    int    `json:"own"`  // further open alerts, which scomconnector itself has sent
	Sent        int    `json:"sent"` // how many of Read this connector would send too; only those are compared
	// New counts the open alerts that this connector would send and that are not open in Moogsoft.
	// It is 0 for a sample, where it is unknown.
	New     int               `json:"new"`
	Fields  []FieldDifference `json:"fields"` // the signature first
	NotSent []UnsentAlert     `json:"notSent"`
}

// FieldDifference is a field that differs in Count alerts, with its values in one of those alerts.
type FieldDifference struct {
	Field    string `json:"field"`
	Count    int    `json:"count"`
	Moogsoft string `json:"moogsoft"`
	Ours     string `json:"ours"`
}

// UnsentAlert is an open alert of the old connector that this connector would not send.
type UnsentAlert struct {
	AlertID     int64  `json:"alertId"` // the ID in Moogsoft
	ExternalID  string `json:"externalId"`
	Source      string `json:"source"`
	Description string `json:"description"`
	Reason      string `json:"reason"`
}

// Comparison joins Moogsoft's alerts with SCOM's by external_id. It is not safe for concurrent use.
type Comparison struct {
	encoder  *normalise.Normaliser // builds this connector's events
	sanitize func(string) string   // removes secrets from a text
	// unmatched holds Moogsoft's alerts that were not yet seen in SCOM. Moogsoft may have one alert
	// under several signatures.
	unmatched   map[alert.ID][]graze.Alert
	handled     map[alert.ID]bool // alerts for Add to ignore, since SCOM may return a row twice
	differences map[string]*FieldDifference
	result      ComparisonResult
}

// NewComparison starts a comparison with the alerts that were read from Moogsoft's Graze API.
// isSample means that Moogsoft has more. hide removes secrets from a text that goes into the
// result.
func NewComparison(
	stored []graze.Alert, isSample bool, hide func(string) string, encoder *normalise.Normaliser,
) *Comparison {
	hideAll := func(text string) string { return hide(redact.URLPasswords(text)) } // a Mapping may hold a password
	c := &Comparison{
		encoder:     encoder,
		sanitize:    hideAll,
		unmatched:   map[alert.ID][]graze.Alert{},
		handled:     map[alert.ID]bool{},
		differences: map[string]*FieldDifference{},
		result:      ComparisonResult{IsSample: isSample, Fields: []FieldDifference{}, NotSent: []UnsentAlert{}},
	}

	for _, moogsoftAlert := range stored {
		id, err := alert.ParseID(moogsoftAlert.Fields["external_id"])
		switch {
		case !moogsoftAlert.Active():
		case moogsoftAlert.Fields["custom_info.MoogConnector.Node"] != "" &&
			moogsoftAlert.Fields["custom_info.scom.hostRule"] != "":
			c.result.SentByUs++ // comparing it would prove nothing
			c.handled[id] = c.unmatched[id] == nil
		case err != nil:
			c.result.Read++
			c.addUnsent(moogsoftAlert, "external_id is not the id of a SCOM alert")
		default:
			c.result.Read++
			c.unmatched[id] = append(c.unmatched[id], moogsoftAlert)
			c.handled[id] = false
		}
	}
	return c
}

// Add compares an alert that is open in SCOM. skipReason, if not empty, is why this connector would
// not send the alert even if it passes the Filter.
func (c *Comparison) Add(a *alert.Alert, skipReason string) {
	if c.handled[a.ID] {
		return
	}
	c.handled[a.ID] = true

	if !c.encoder.Wants(a) {
		skipReason = "filtered out"
		if why := c.encoder.WhyFiltered(a); len(why) > 0 {
			skipReason += " by " + why[0].Label()
		}
	}

	switch {
	case skipReason != "":
		c.Skip(a.ID, skipReason)
	case c.unmatched[a.ID] != nil:
		c.compare(a)
	case !c.result.IsSample:
		c.result.New++
	}
}

// Skip records why this connector would not send an alert. It does nothing unless Moogsoft has the
// alert.
func (c *Comparison) Skip(id alert.ID, reason string) {
	for _, s := range c.unmatched[id] {
		c.addUnsent(s, reason)
	}
	delete(c.unmatched, id)
}

// PendingIDs returns the IDs of Moogsoft's alerts that were neither added nor skipped.
func (c *Comparison) PendingIDs() []alert.ID { return slices.Collect(maps.Keys(c.unmatched)) }

func (c *Comparison) addUnsent(s graze.Alert, reason string) {
	c.result.NotSent = append(c.result.NotSent, UnsentAlert{
		AlertID:     s.ID,
		ExternalID:  c.sanitize(s.Fields["external_id"]),
		Source:      c.sanitize(s.Fields["source"]),
		Description: c.sanitize(s.Fields["description"]),
		Reason:      reason,
	})
}

// compare counts the fields that differ. Within custom_info, it compares only the fields that
// Moogsoft already has, since nothing in Moogsoft can depend on the others.
func (c *Comparison) compare(a *alert.Alert) {
	event, err := c.encoder.Append(nil, a)
	if err != nil {
		c.Skip(a.ID, fmt.Sprint("it cannot be converted to an event: ", err))
		return
	}

	ours := graze.FieldsOf(event)
	for _, theirs := range c.unmatched[a.ID] {
		c.result.Sent++
		fields := graze.EventFields()
		for field := range theirs.Fields {
			if strings.HasPrefix(field, "custom_info.") {
				fields = append(fields, field)
			}
		}
		for _, field := range fields {
			if theirs.Fields[field] == ours[field] {
				continue
			}
			if c.differences[field] == nil {
				c.differences[field] = &FieldDifference{
					Field:    c.sanitize(field),
					Moogsoft: c.sanitize(theirs.Fields[field]),
					Ours:     c.sanitize(ours[field]),
				}
			}
			c.differences[field].Count++
		}
	}
	delete(c.unmatched, a.ID)
}

// Result ends the comparison. It reports the alerts that are still unmatched as missing from SCOM.
func (c *Comparison) Result() ComparisonResult {
	for id := range c.unmatched {
		c.Skip(id, "not in SCOM: deleted, outside the account's scope, or of another management group")
	}
	for _, field := range slices.Concat(graze.EventFields(), slices.Sorted(maps.Keys(c.differences))) {
		if d := c.differences[field]; d != nil {
			c.result.Fields = append(c.result.Fields, *d)
			delete(c.differences, field)
		}
	}
	slices.SortFunc(c.result.NotSent, func(a, b UnsentAlert) int {
		return cmp.Or(strings.Compare(a.Reason, b.Reason), cmp.Compare(a.AlertID, b.AlertID))
	})
	return c.result
}

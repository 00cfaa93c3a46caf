package alert

import (
	"bytes"
	"encoding/binary"
)

// SummaryNumber identifies a summary: an alert that the connector makes, and that stands for alerts
// that it holds back. Zero means none.
type SummaryNumber uint32

// summaryPrefix begins the ID of each summary. SCOM makes no such ID, because the GUID's version is 0.
var summaryPrefix = ID{0x5c, 0x03, 0x5a, 0x11}

const summaryPrefixBytes = 12

// ID returns the alert ID of the summary.
func (n SummaryNumber) ID() ID {
	id := summaryPrefix
	binary.BigEndian.PutUint32(id[summaryPrefixBytes:], uint32(n))
	return id
}

// IsSummary reports whether the ID belongs to a summary, which SCOM does not have.
func (id ID) IsSummary() bool {
	return bytes.Equal(id[:summaryPrefixBytes], summaryPrefix[:summaryPrefixBytes])
}

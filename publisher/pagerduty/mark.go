package pagerduty

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"scomconnector/publisher"
)

// markField is in the details of each alert of a destination with SyncBack. The REST API covers the whole account, where another
// destination or connector may use the same dedup_key, and it does not show an alert's routing key.
const markField = "scomconnectorSyncBack"

// Mark is the value of markField. It does not reveal the key.
func Mark(routingKey string) string {
	sum := sha256.Sum256([]byte(markField + routingKey))
	return hex.EncodeToString(sum[:8])
}

// marked returns the payload with the mark in its details.
func marked(payload json.RawMessage, mark string) json.RawMessage {
	var fields, details map[string]json.RawMessage
	if json.Unmarshal(payload, &fields) != nil || json.Unmarshal(fields["custom_details"], &details) != nil || details == nil {
		return payload
	}
	details[markField] = publisher.Compact(mark)
	fields["custom_details"] = publisher.Compact(details)
	return publisher.Compact(fields)
}

// mark is the markField of an alert's details, which other senders fill with anything.
type mark string

func (m *mark) UnmarshalJSON(text []byte) error {
	var details map[string]json.RawMessage
	if json.Unmarshal(text, &details) == nil && len(details[markField]) < 100 {
		_ = json.Unmarshal(details[markField], (*string)(m)) // without one it stays empty
	}
	return nil
}

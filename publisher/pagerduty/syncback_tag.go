package pagerduty

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"scomconnector/publisher"
)

// tagField is a key in the details of each alert of a destination with SyncBack, which identifies
// the alert as that destination's. The REST API does not show an alert's routing key, and covers
// the whole account, where another destination or connector may use the same dedup_key.
const tagField = "scomconnectorSyncBack"

// SyncBackTag returns the value of tagField for a routing key. It does not reveal the key.
func SyncBackTag(routingKey string) string {
	sum := sha256.Sum256([]byte(tagField + routingKey))
	return hex.EncodeToString(sum[:8])
}

// withTag returns the payload with the tag added to its details. A payload without details is
// returned unchanged.
func withTag(payload json.RawMessage, tag string) json.RawMessage {
	var fields, details map[string]json.RawMessage
	if json.Unmarshal(payload, &fields) != nil || json.Unmarshal(fields["custom_details"], &details) != nil ||
		details == nil {
		return payload
	}
	details[tagField] = publisher.CompactJSON(tag)
	fields["custom_details"] = publisher.CompactJSON(details)
	return publisher.CompactJSON(fields)
}

// syncBackTag decodes just tagField from an alert's details. It never fails, because other senders
// can put anything there.
type syncBackTag string

func (t *syncBackTag) UnmarshalJSON(text []byte) error {
	var details map[string]json.RawMessage
	if json.Unmarshal(text, &details) == nil && len(details[tagField]) < 100 {
		_ = json.Unmarshal(details[tagField], (*string)(t)) // stays empty if there is no tag
	}
	return nil
}

package health

import (
	"fmt"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller"
)

// backlogFindings are about changes that are late although nothing has failed.
func backlogFindings(p poller.Status) []finding {
	if p.RateLimitedBy == "" || time.Since(p.RateLimitedSince) < onTheWay {
		return nil
	}
	return []finding{{
		level: v1.Degraded, but: true, cause: "rate limit " + p.Name,
		text: fmt.Sprintf("%s is rate-limited (HTTP 429): %d changes wait.", p.RateLimitedBy, p.Undelivered),
		do:   "if this lasts, raise the receiver's limit, or send it less with a Filter",
	}}
}

package settings

import (
	"fmt"
	"regexp"

	"scomconnector/publisher"
	"scomconnector/publisher/pagerduty"
)

// TypePagerDuty is one integration of PagerDuty's Events API v2.
const TypePagerDuty = "pagerduty"

func pagerDutyType() destinationType {
	return destinationType{
		name: TypePagerDuty, product: "PagerDuty", shape: pagerduty.Shape, url: "https://events.pagerduty.com/v2/enqueue",
		sending:   Sending{Changes: "state", FirstStart: "now", MaxRequestsPerMinute: 120},
		lifeCycle: pagerduty.LifeCycle,
		keys: func(e *DestinationEntry) []key {
			return e.addressKeys(secret("RoutingKey", &e.RoutingKey).boundTo("Url"))
		},
		check: func(e *DestinationEntry, r *reader, path string) {
			e.required(r, path, "RoutingKey", AcceptedSecret, !e.RoutingKey.IsZero())
		},
		checkSecrets: (*DestinationEntry).checkRoutingKey,
		kind: func(e *DestinationEntry, _ string) (publisher.Kind, error) {
			key, err := e.RoutingKey.Resolve()
			if err != nil {
				return nil, fmt.Errorf("its RoutingKey: %w", err)
			}
			return pagerduty.Kind{RoutingKey: trimmed(key), Updates: e.Changes == "all"}, nil
		},
	}
}

var routingKey = regexp.MustCompile(`^[0-9A-Za-z]{32}$`)

func (e *DestinationEntry) checkRoutingKey(c *checker, path string) {
	if key, err := e.RoutingKey.Resolve(); err == nil && !routingKey.MatchString(trimmed(key)) {
		c.fault(path+".RoutingKey", "is not 32 letters and digits: it must be the Integration Key of an integration of the type Events API v2, not a REST API key")
	}
}

package settings

import (
	"fmt"
	"time"

	"scomconnector/publisher"
	"scomconnector/publisher/apex"
)

// TypeApex is the destination type for Moogsoft's cloud service, APEX AIOps Incident Management.
const TypeApex = "apex-aiops"

func apexType() destinationType {
	return destinationType{
		name: TypeApex, product: "APEX AIOps", paging: PagesByRules, shape: apex.Shape, isMoogsoft: true,
		sending: SendPolicy{Remind: 24 * time.Hour},
		labels:  map[string]string{"Url": "endpoint URL", "ApiKey": "API key"},
		keys:    func(e *DestinationEntry) []key { return e.addressKeys(e.apiKeyKey(), e.remindKey()) },
		check: func(e *DestinationEntry, r *reader, path string) {
			e.requireKey(r, path, "ApiKey", AcceptedSecretForms, !e.ApiKey.IsZero())
		},
		kind: func(e *DestinationEntry, _ string) (publisher.Kind, error) {
			key, err := e.ApiKey.Resolve()
			if err != nil {
				return nil, fmt.Errorf("its ApiKey: %w", err)
			}
			return apex.Kind{Key: key}, nil
		},
	}
}

package settings

import (
	"fmt"

	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// TypeApex is Moogsoft's cloud, APEX AIOps Incident Management.
const TypeApex = "apex-aiops"

func apexType() destinationType {
	return destinationType{
		name: TypeApex, product: "APEX AIOps", shape: normalise.Apex, moogsoft: true,
		keys: func(e *DestinationEntry) []key { return e.addressKeys(e.apiKeyKey()) },
		check: func(e *DestinationEntry, r *reader, path string) {
			e.required(r, path, "ApiKey", AcceptedSecret, !e.ApiKey.IsZero())
		},
		kind: func(e *DestinationEntry, _ string) (publisher.Kind, error) {
			key, err := e.ApiKey.Resolve()
			if err != nil {
				return nil, fmt.Errorf("its ApiKey: %w", err)
			}
			return publisher.NewApex(publisher.Apex{Key: key}), nil
		},
	}
}

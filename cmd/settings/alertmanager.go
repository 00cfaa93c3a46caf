package settings

import (
	"slices"

	"scomconnector/publisher"
	"scomconnector/publisher/alertmanager"
)

// TypeAlertmanager is one instance of Prometheus' Alertmanager.
const TypeAlertmanager = "alertmanager"

func alertmanagerType() destinationType {
	return destinationType{
		name: TypeAlertmanager, product: "Alertmanager", shape: alertmanager.Shape, lifeCycle: alertmanager.LifeCycle,
		keys: func(e *DestinationEntry) []key {
			return e.addressKeys(e.usernameKey(), e.passwordKey(), e.clientCertKey(), e.headersKey())
		},
		check: func(e *DestinationEntry, r *reader, path string) {
			e.checkBasic(r, path)
			e.checkHeaders(r, path)
			if slices.Contains(e.Streams, StreamEvents) && !r.faulted(path+".Streams") {
				r.fault(path+".Streams", `["alerts"]`, "includes events, which are never closed, so Alertmanager could not resolve them")
			}
		},
		kind: func(e *DestinationEntry, _ string) (publisher.Kind, error) {
			headers, err := resolved("header", e.Headers)
			return alertmanager.Kind{Headers: headers}, err
		},
	}
}

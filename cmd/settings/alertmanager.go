package settings

import (
	"reflect"
	"slices"

	"scomconnector/publisher"
	"scomconnector/publisher/alertmanager"
)

// TypeAlertmanager is the destination type for one instance of Prometheus' Alertmanager.
const TypeAlertmanager = "alertmanager"

func alertmanagerType() destinationType {
	return destinationType{
		name:      TypeAlertmanager,
		product:   "Alertmanager",
		paging:    PagesAsCluster,
		shape:     alertmanager.Shape,
		lifeCycle: alertmanager.LifeCycle,
		keys: func(e *DestinationEntry) []key {
			return e.addressKeys(e.usernameKey(), e.passwordKey(), e.clientCertKey(), e.headersKey())
		},
		check: func(e *DestinationEntry, r *reader, path string) {
			checkBasicAuth(r, path, e.Username, e.Password)
			e.checkHeaders(r, path)
			if slices.Contains(e.Streams, StreamEvents) && !r.hasFault(path+".Streams") {
				r.addFault(path+".Streams", `["alerts"]`,
					"includes events, which are never closed, so Alertmanager could not resolve them")
			}
		},
		kind: func(e *DestinationEntry, _ string) (publisher.Kind, error) {
			headers, err := resolveAll("header", e.Headers)
			return alertmanager.Kind{Headers: headers}, err
		},
	}
}

// checkSharedAlertmanager warns if an earlier entry uses the same Alertmanager and tenant. This is
// not a fault, because the entries' Filters may never overlap. Headers or a user may select
// separate tenants.
func (e *DestinationEntry) checkSharedAlertmanager(r *reader, path string, earlier []DestinationEntry) {
	for _, other := range earlier {
		sameTenant := e.Username == other.Username && reflect.DeepEqual(e.Headers, other.Headers)
		if e.Type == TypeAlertmanager && other.Type == e.Type && sameAddress(e.Url, other.Url) && sameTenant {
			r.warn(path+".Url",
				"is also that of destination %s: if both select an alert, each resolves the other's copy. Use one entry",
				other.Name)
		}
	}
}

package alertmanager

import "scomconnector/publisher"

// Type declares one instance of Prometheus' Alertmanager.
var Type = publisher.Type{
	Name:    "alertmanager",
	Product: "Alertmanager",
	Traits:  publisher.Traits{LifeCycle: LifeCycle, Paging: publisher.PagesAsCluster, Shape: Shape},
	Keys:    []publisher.Key{publisher.Username, publisher.Password, publisher.ClientCertFile, publisher.Headers},
	Open:    open,
	Check:   check,
}

func open(e publisher.Entry) publisher.Kind {
	return Kind{Headers: e.Members(publisher.Headers), Name: e.Name, Siblings: e.Siblings}
}

func check(c *publisher.Checker) {
	if c.GetsEvents && !c.HasFault("Streams") {
		c.Fault("Streams", `["alerts"]`, "includes events, which are never closed, so Alertmanager could not resolve them")
	}
}

package rig

import (
	"strings"

	"scomconnector/cluster"
	"scomconnector/poller/kit/wording"
)

// Impasses lists all kinds that the table of wording has a remedy for.
func Impasses() []cluster.Impasse {
	var all []cluster.Impasse
	for _, row := range wording.All() {
		if kind, is := strings.CutPrefix(row.Name, string(cluster.Impasse("").Cause())); is {
			all = append(all, cluster.Impasse(kind))
		}
	}
	return all
}

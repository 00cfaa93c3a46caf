package rig

import (
	"strings"

	"scomconnector/cluster"
	"scomconnector/poller/kit/wording"
)

// NoLeaderReasons lists the reasons for having no leader for which package wording has a remedy to
// show to the operator.
func NoLeaderReasons() []cluster.Impasse {
	var all []cluster.Impasse
	for _, row := range wording.Rows() {
		if kind, ok := strings.CutPrefix(row.Name, string(cluster.Impasse("").Cause())); ok {
			all = append(all, cluster.Impasse(kind))
		}
	}
	return all
}

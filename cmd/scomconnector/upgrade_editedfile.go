package main

import (
	"context"
	"fmt"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
)

// findEditedFiles blocks the upgrade while a node's settings file has an edit that is not in use,
// because the upgrade's restart would apply a forgotten edit.
func findEditedFiles(ctx context.Context, site *upgradeSite) (effects []upgradeEffect) {
	const edited, unknown = "edited", "unknown"
	states := queryMembers(ctx, site.status.Members, func(ctx context.Context, m v1.Member) string {
		// The upgrade waits for a member with a fault anyway.
		if m.Node == site.status.Node || m.Role == string(cluster.Witness) || m.Fault != "" {
			return ""
		}
		status, err := newUnverifiedClient(m.URL).Status(ctx)
		if err != nil {
			return unknown
		}
		if hasEditedFile(status) {
			return edited
		}
		return ""
	})

	for i, m := range site.status.Members {
		isEditedHere := m.Node == site.status.Node && hasEditedFile(site.status)
		switch {
		case runsVersion(m, version):
		case isEditedHere, states[i] == edited:
			effects = append(effects, upgradeEffect{Blocks: true, Text: fmt.Sprintf(
				"the settings file of %s was edited and is not in use, and %s applies an edit at its start: there, apply it with "+
					"scomconnector config reload, or discard it with scomconnector config show --out FILE", m.Node, version)})
		case states[i] == unknown:
			effects = append(effects, upgradeEffect{Text: fmt.Sprintf(
				"%s applies an edited settings file at its start: before you upgrade %s, run upgrade-check there", version, m.Node)})
		}
	}
	return effects
}

func hasEditedFile(s v1.Status) bool { return s.Config.FileEdited != nil && *s.Config.FileEdited }

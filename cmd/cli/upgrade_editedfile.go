package cli

import (
	"context"
	"fmt"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
)

// findEditedFiles blocks the upgrade while a node's settings file has an edit that is not in use,
// because the upgrade's restart would apply a forgotten edit. It also names the nodes that must be
// checked on their own machines.
func findEditedFiles(ctx context.Context, site *upgradeSite) (effects []upgradeEffect) {
	const edited, unknown = "edited", "unknown"
	states := queryMembers(ctx, site.status.Members, func(ctx context.Context, m v1.Member) string {
		// The upgrade waits for a member with a fault anyway.
		if m.Node == site.status.Node || m.Role == string(cluster.Witness) || m.Fault != "" {
			return ""
		}
		status, err := site.memberStatus(ctx, m)
		if err != nil {
			return unknown
		}
		if hasEditedFile(status) {
			return edited
		}
		return ""
	})

	needsTokens := site.local != nil && !site.local.ListensOnLoopback()
	for i, m := range site.status.Members {
		mayLackTokens := m.Node != site.status.Node && (needsTokens || isReachedOverNetwork(m))
		isEditedHere := m.Node == site.status.Node && hasEditedFile(site.status)
		switch {
		case runsVersion(m, version):
		case isEditedHere, states[i] == edited:
			effects = append(effects, upgradeEffect{Blocks: true, Text: fmt.Sprintf(
				"the settings file of %s was edited and is not in use, and %s applies an edit at its start: there, apply it with "+
					"scomconnector config reload, or discard it with scomconnector config show --out FILE", m.Node, version)})
		case states[i] == unknown, mayLackTokens:
			unchecked := "token files"
			if states[i] == unknown {
				unchecked = "token files and settings file"
			}
			effects = append(effects, upgradeEffect{Text: fmt.Sprintf(
				"the %s of %s cannot be checked from here: run upgrade-check on %[2]s before you stop it", unchecked, m.Node)})
		}
	}
	return effects
}

// memberStatus returns the status of another member. If that needs a token, it sends this node's
// read token, but only over verified TLS, or over plain HTTP if this node serves that too.
func (site *upgradeSite) memberStatus(ctx context.Context, m v1.Member) (v1.Status, error) {
	status, err := newUnverifiedClient(ctx, m.URL).Status(ctx)
	if err == nil || site.local == nil {
		return status, err
	}
	token, tokenErr := settings.ReadToken(site.local.Auth.ReadTokenFile)
	isDowngrade := site.local.Tls.CertFile != "" && settings.IsUnencrypted(m.URL)
	if tokenErr != nil || isDowngrade {
		return status, err
	}
	c := newClient(ctx, m.URL, token)
	c.Trust(site.local.MemberTLS())
	return c.Status(ctx)
}

func hasEditedFile(s v1.Status) bool { return s.Config.FileEdited != nil && *s.Config.FileEdited }

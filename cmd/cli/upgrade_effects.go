package cli

import (
	"context"
	"fmt"
	"slices"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// An upgradeEffect is something that this program will page or refuse at a site, and that the
// previous release did not.
type upgradeEffect struct {
	Text string `json:"text"` // what will happen, and what the operator can do beforehand
	// Blocks is set if no node should be upgraded until the operator has acted.
	Blocks bool `json:"blocks"`
}

// upgradeSite is a running cluster whose nodes are about to be upgraded.
type upgradeSite struct {
	client   *client.Client
	local    *settings.Node // this machine's node.json; nil with --url
	status   v1.Status
	settings *settings.Cluster // in use, as this program reads them; the secrets are dummies
	text     []byte            // of settings, with masked secrets
}

// upgradeChecks find the effects of an upgrade from previousRelease.
var upgradeChecks = []func(context.Context, *upgradeSite) []upgradeEffect{
	findNewPages, checkTokensAreSet, checkTokenFiles,
	findParkedMonitorCloses,
	findEditedFiles,
}

// findUpgradeEffects returns what this program would change at the cluster of the node n.
func findUpgradeEffects(ctx context.Context, n *nodeClient, status v1.Status) ([]upgradeEffect, error) {
	effects := []upgradeEffect{}
	inUse, err := n.Settings(ctx, 0)
	if isNotFound(err) { // a new cluster has no settings yet
		return effects, nil
	}
	if err != nil {
		return nil, err
	}

	// The nodes may run on another platform, and Windows accepts everything that the others do.
	anyPlatform := settings.Options{GOOS: "windows"}
	parsed, faults := settings.ParseCluster(settings.InUseName, settings.WithDummySecrets([]byte(inUse.Text)), anyPlatform)
	if len(faults) > 0 {
		text := fmt.Sprintf("%s rejects the settings, so correct them with config edit of the installed program: %v",
			version, faults)
		return []upgradeEffect{{Text: text, Blocks: true}}, nil
	}
	for _, invalid := range parsed.InvalidValues() {
		if !invalid.IsAboutMask() {
			effects = append(effects, upgradeEffect{Text: invalid.String()})
		}
	}

	if !slices.ContainsFunc(status.Members, func(m v1.Member) bool { return !runsVersion(m, version) }) {
		return effects, nil
	}
	site := &upgradeSite{client: n.Client, local: n.localNode, status: status, settings: parsed, text: []byte(inUse.Text)}
	for _, check := range upgradeChecks {
		effects = append(effects, check(ctx, site)...)
	}
	return effects, nil
}

func firstBlockingEffect(effects []upgradeEffect) string {
	for _, effect := range effects {
		if effect.Blocks {
			return effect.Text
		}
	}
	return ""
}

package cli

import (
	"context"
	"fmt"

	"scomconnector/cmd/settings"
)

// An upgradeEffect is something in the settings in use that this program rejects or warns of.
type upgradeEffect struct {
	Text string `json:"text"` // what will happen, and what the operator can do beforehand
	// Blocks is set if no node should be upgraded until the operator has acted.
	Blocks bool `json:"blocks"`
}

// findUpgradeEffects reads the settings in use at the node n as this program will.
func findUpgradeEffects(ctx context.Context, n *nodeClient) ([]upgradeEffect, error) {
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

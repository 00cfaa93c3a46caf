package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"regexp"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/resolve"
)

// unsetTokenWarning matches the status's warning that some members lack a token that others have.
var unsetTokenWarning = regexp.MustCompile(`^Auth\.(Read|Callback)TokenFile is set on .*, but not on `)

// checkTokensAreSet blocks the upgrade of a node that would refuse other machines for lack of a
// read or callback token. It reads node.json, because the previous release's API does not tell
// whether a callback token is set.
func checkTokensAreSet(_ context.Context, site *upgradeSite) []upgradeEffect {
	block := func(text string) []upgradeEffect { return []upgradeEffect{{Text: text, Blocks: true}} }
	local := site.local
	switch {
	case local == nil && slices.ContainsFunc(site.status.Members, isReachedOverNetwork):
		return block("only node.json shows whether a node has the read and callback tokens that " + version +
			" needs: run this command on a node, without --url")
	case local == nil, local.ListensOnLoopback():
		return nil
	case local.Auth.ReadTokenFile == "", local.Auth.CallbackTokenFile == "":
		return block(fmt.Sprintf("%s would refuse other machines' reading or close requests: set Auth.ReadTokenFile and "+
			"Auth.CallbackTokenFile in %s, and give the tokens to the clients (docs/https.md). List a client that sends no "+
			"token, such as Moogsoft's original moobot, in Auth.NoTokenFrom. %s does not start with that key, so then "+
			"upgrade the node instead of restarting it", local.NodeID, local.Path, previousRelease))
	case len(local.Auth.NoTokenFrom) > 0:
		return nil // such a site cannot put its tokens into use before the upgrade
	case slices.ContainsFunc(site.status.Members, func(m v1.Member) bool { return runsVersion(m, version) }):
		return nil // a restart could let an upgraded node lead, which the older nodes cannot follow
	}
	if i := slices.IndexFunc(site.status.Warnings, unsetTokenWarning.MatchString); i >= 0 {
		return block(site.status.Warnings[i])
	}
	return nil
}

// checkTokenFiles blocks the upgrade of a node that would not start, because of a token file.
func checkTokenFiles(_ context.Context, site *upgradeSite) (effects []upgradeEffect) {
	if site.local == nil {
		return nil
	}
	auth := site.local.Auth
	for _, file := range []string{auth.ReadTokenFile, auth.CallbackTokenFile, auth.OperatorTokenFile} {
		if _, err := settings.ReadTokens(file); file != "" && err != nil {
			effects = append(effects, upgradeEffect{
				Text:   fmt.Sprintf("%s starts only if it can read its token files: %v", site.local.NodeID, err),
				Blocks: !errors.Is(err, fs.ErrPermission), // the service's account may have the permission
			})
		}
	}
	return effects
}

func isReachedOverNetwork(m v1.Member) bool {
	u, err := url.Parse(m.URL)
	return err == nil && u.Host != "" && !resolve.IsLoopback(u.Hostname())
}

package sdk

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"scomconnector/poller/scom/rest"
)

// Check verifies that this machine's SDK has all .NET constructors, methods and properties that the
// helper program scomsdk.exe uses. It calls none of them, and needs neither a management server nor
// an account.
func Check(ctx context.Context, c Config) (rest.SDKCheck, error) {
	found, err := locateInstallation(c)
	if err != nil {
		return rest.SDKCheck{}, err
	}
	b, err := startProcess(found.BridgeCommand, found.Folder, defaultTimeouts)
	if err != nil {
		return rest.SDKCheck{}, err
	}
	result, err := checkMembers(ctx, b)
	b.stop()
	if err != nil {
		return result, b.addExitStatus(err)
	}
	return result, nil
}

// checkMembers makes the helper process list the .NET members that the installed SDK lacks.
func checkMembers(ctx context.Context, b *bridge) (rest.SDKCheck, error) {
	var result rest.SDKCheck
	properties := slices.DeleteFunc(slices.Clone(alertProperties), func(column string) bool {
		return slices.Contains(derivedColumns, column)
	})
	last, err := b.call(ctx, []string{"check", strings.Join(properties, ","), strings.Join(eventProperties, ",")},
		appendRowsTo(&result.Missing))
	if err == nil {
		err = json.Unmarshal(last, &result)
	}
	return result, err
}

// serveSDKCheck runs the same check as the function Check, for a client on another machine.
func (g *Gateway) serveSDKCheck(w http.ResponseWriter, r *request) {
	c, err := r.quickConnection().waitForLogOn(r.Context())
	var result rest.SDKCheck
	if err == nil {
		result, err = checkMembers(r.Context(), c.bridge)
	}
	g.writeReadResult(w, r, result, err)
}

package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/sdk"
)

// checkSDKConnection checks the prerequisites for querying a management server: SCOM's SDK on this
// machine, and a connection to SCOM's service on that server.
func (p *reportPart) checkSDKConnection(ctx context.Context, server string) bool {
	cfg := p.run.node.SDKConfig(server, hclog.NewNullLogger())
	found, err := sdk.Find(cfg)
	if err != nil {
		f := failed(err.Error(), alert.CauseNoSDK.Remedy())
		if missing, is := errors.AsType[sdk.MissingError](err); is {
			f.observed = missing.What
			f.remedy = missing.Remedy
		}
		p.add("sdk", f)
		p.skip("SCOM's SDK is not available", "members", "name", "tcp")
		return false
	}

	p.add("sdk", passed("%s of SCOM's SDK, in %s, called through %s",
		found.Version, found.Folder, strings.Join(found.BridgeCommand, " ")))
	p.add("members", evaluateSDKMembers(sdk.Check(ctx, cfg)))

	if !p.checkName(ctx, "name", server) {
		p.skip("the name does not resolve", "tcp")
		return false
	}
	conn := p.checkDial(ctx, "tcp", sdk.ServiceAddress(server),
		"; on a management server that is System Center Data Access Service")
	if conn == nil {
		return false
	}
	conn.Close()
	return true
}

// checkGatewaySDK checks the SDK of a console that is an SDK gateway, which offers the SDK of
// another machine over HTTP. The SDK on this machine is checked earlier, by checkSDKConnection.
func (p *reportPart) checkGatewaySDK(ctx context.Context, client *scom.Client, consoleIndex int) {
	status := client.Status()[consoleIndex]
	if status.Features.SDKVersion == "" || strings.HasPrefix(status.URL, "sdk://") {
		return
	}
	p.add("members", evaluateSDKMembers(client.CheckSDKAt(ctx, consoleIndex)))
}

// evaluateSDKMembers reports the .NET members that this version of the SDK lacks, and what they are
// needed for.
func evaluateSDKMembers(check rest.SDKCheck, err error) finding {
	if err != nil {
		return failed("they cannot be checked: "+errorText(err),
			"use the scomsdk.exe of this release, with .NET Framework 4.5 or later and all files of the SDK's folder")
	}
	if len(check.Missing) == 0 {
		return passed("the SDK has all %d that scomsdk.exe uses", check.Members)
	}

	const maxListed = 5
	var missing []string
	for _, m := range check.Missing[:min(len(check.Missing), maxListed)] {
		missing = append(missing, fmt.Sprintf("the %s, needed for %s", m.Member, m.NeededFor))
	}
	if more := len(check.Missing) - maxListed; more > 0 {
		missing = append(missing, fmt.Sprintf("and %d more", more))
	}

	f := warned("the SDK lacks "+strings.Join(missing, "; "),
		"use all files of the SDK of your SCOM's own console; if you already do, report this line with SCOM's version")
	if slices.ContainsFunc(check.Missing, rest.MissingMember.Essential) {
		f.result = ResultFail
	}
	return f
}

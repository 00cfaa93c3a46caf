package importer

import (
	"fmt"
	"strings"

	"scomconnector/cmd/settings"
)

// The values of the setting Api, which selects how a SCOM server is queried.
const (
	apiREST = "rest"
	apiSDK  = "sdk"
)

// sdkPorts are the ports that Moogsoft's connector had to reach: the SDK's and that of SCOM's
// agents.
var sdkPorts = []string{":5724", ":5723"}

// chooseAPI decides how the SCOM server at path is queried, and reports the choice. It skips a
// server that has a Url or no host. Moogsoft's connector always used SCOM's SDK, but a web console
// needs nothing installed on the nodes. So the SDK is chosen only if the operator requests it or
// the file points to it, for example with the SDK's port or with WinAuthOverride.
func (im *importer) chooseAPI(path, requested string) {
	host := im.textOf(path + ".ScomAddressHost")
	if host == "" || im.textOf(path+".Url") != "" {
		return
	}
	hostWithoutPort := host
	for _, port := range sdkPorts {
		hostWithoutPort = strings.TrimSuffix(hostWithoutPort, port)
	}

	sdkReason := ""
	switch configured := im.textOf(path + ".Api"); {
	case strings.EqualFold(configured, apiSDK):
		sdkReason = "as the file or an answer says"
	case configured != "" || requested == apiREST:
	case requested == apiSDK:
		sdkReason = "as --api asks for"
	case hostWithoutPort != host:
		sdkReason = "since the file has the port of SCOM's own programs"
	case strings.EqualFold(im.textOf("WinAuthOverride"), "true"):
		sdkReason = "since WinAuthOverride is true, which Moogsoft's connector has where it runs on the SCOM server"
	}

	if sdkReason == "" {
		im.addFinding(path+".ScomAddressHost",
			false, "is now the web console's host (SCOM 1801 or later), https://%s/OperationsManager; ports 5723 and 5724 are no longer used; "+
				"if the console has another address, set Url. For an older SCOM, or one without a web console: --api sdk",
			settings.ClipRedacted(host))
		return
	}

	if hostWithoutPort != host {
		im.setOrReport(path+".ScomAddressHost", hostWithoutPort)
	}
	im.setOrReport(path+".Api", apiSDK)
	im.addFinding(path+".ScomAddressHost",
		false, "is queried through SCOM's SDK on port 5724, as before: Api is sdk, %s. "+
			"Each node runs on Windows with SCOM's console, and "+
			"scomsdk.exe next to the program. With a web console (SCOM 1801 or later) neither is needed: --api rest", sdkReason)
}

// setOrReport sets a value that the import has chosen. If that fails, it adds an open finding.
func (im *importer) setOrReport(path, value string) {
	if err := im.set(path, value); err != nil {
		im.report = append(im.report, Finding{Key: path, Text: fmt.Sprintf("must be %q: %v", value, err), Open: true})
	}
}

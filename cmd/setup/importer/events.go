package importer

import (
	"strings"
	"time"

	"github.com/tailscale/hujson"

	"scomconnector/cmd/settings"
)

// convertEventPolling handles a file that has event polling on. It turns event polling off if no
// server can provide SCOM's events, and otherwise defaults EventStart to where Moogsoft's connector
// stopped. The old connector read events through the SDK, and a web console has none. An address
// with a port could be an SDK gateway, so event polling stays on for it.
func (im *importer) convertEventPolling(position time.Time) {
	const key = "IsActiveEventPolling"
	if !strings.EqualFold(im.textOf(key), "true") {
		return
	}
	if c, _ := settings.ParseCluster("imported", im.root.Pack(), settings.Options{}); !c.HasEvents() {
		im.locations[key].value.Value = hujson.Bool(false)
		im.addComment(key,
			"was true; a web console has alerts only, no events: they need a server with Api sdk, or an SDK gateway")
		im.addFinding(key,
			false, "was true and is now false: SCOM provides events only through its SDK, not through a web console. To read them, "+
				"import with --api sdk, or add an SDK gateway to "+
				"ScomServers (docs/scom.md) and set it to true")
		return
	}

	im.addFinding(key, false, "is true: SCOM's events are sent as before, in another form; EventFilter says which of them")
	if position.IsZero() || im.textOf("EventStart") != "" {
		return
	}
	if err := im.set("EventStart", position.UTC().Format(time.RFC3339)); err != nil {
		im.report = append(im.report, Finding{Key: "EventStart", Text: err.Error(), Open: true})
		return
	}
	im.addComment("EventStart", "Moogsoft's connector had read up to here; this is only for the first start")
}

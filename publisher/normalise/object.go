package normalise

import (
	"cmp"
	"strings"

	"scomconnector/poller/alert"
)

// ObjectOf is the object for an alert's title. It is empty where it would only repeat the host.
func ObjectOf(a *alert.Alert) string {
	object := OneLine(cmp.Or(a.ObjectDisplayName, a.ObjectName))
	host := HostOf(a)
	short, _, _ := strings.Cut(host, ".")
	if strings.EqualFold(object, host) || strings.EqualFold(object, short) {
		return ""
	}
	return object
}

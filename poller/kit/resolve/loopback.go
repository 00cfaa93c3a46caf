package resolve

import (
	"net/netip"
	"strings"
)

// IsLoopback reports whether host, which has no port, is localhost or a loopback address. It looks
// up no name.
func IsLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return strings.EqualFold(host, "localhost")
	}
	return ip.IsLoopback()
}

package settings

import (
	"fmt"
	"net/netip"
	"net/url"

	"scomconnector/poller/kit/lists"
)

// IsUnencrypted reports whether a request to the URL may cross a network unencrypted.
func IsUnencrypted(link string) bool {
	u, err := url.Parse(link)
	return err == nil && u.Scheme == "http" && !isLoopback(u.Hostname())
}

// networkListKey specifies a list of IP addresses and networks. It takes no host names, so that a
// name server can neither grant access nor delay a request.
func networkListKey(name string, target *[]string) key {
	return listKey(name, "a list of at most 100 IP addresses or networks", target, 100, func(element *string) key {
		return parsedKey(name, "such as 192.0.2.20 or 192.0.2.0/24", element, func(s string) (string, string) {
			if !parseNetwork(s).IsValid() {
				return "", fmt.Sprintf("%q is not an IP address or a network", ClipRedacted(s))
			}
			return s, ""
		}).matching(`[0-9A-Fa-f]*[.:][0-9A-Fa-f.:]+(/\d+)?`)
	})
}

// NoTokenNetworks returns NoTokenFrom, parsed.
func (a Auth) NoTokenNetworks() []netip.Prefix {
	return lists.Map(a.NoTokenFrom, parseNetwork)
}

// parseNetwork parses a network or a single address. The result is invalid for any other text.
func parseNetwork(text string) netip.Prefix {
	if ip, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
	}
	network, _ := netip.ParsePrefix(text) // invalid after an error
	return network
}

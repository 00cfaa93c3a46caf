package settings

import (
	"fmt"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/hostname"
)

// maxComputers limits a destination's Computers, with which each alert's host is compared one by one.
const maxComputers = 5000

// hostListKey specifies a list of hosts. It rejects an empty list, which would select every host.
func hostListKey(name string, target *hostname.List) key {
	var names []string
	k := textListKey(name, &names, hostname.MaxListed, hostname.MaxBytes)
	listSchema := k.schema
	k.schema = func() *jsonSchema {
		s := listSchema()
		s.MinItems = 1
		s.Default = nil
		return s
	}

	readNames := k.read
	k.read = func(r *reader, at string, v *hujson.Value) {
		readNames(r, at, v)
		*target = hostname.NewList(names...)
		if len(names) == 0 && !r.hasFault(at) {
			r.addFault(at, k.accepted, "is empty: name a host, or leave out the key to select every host")
		}
	}
	return k
}

func checkHosts(r *reader, path string, hosts []string) {
	for i, host := range hosts {
		checkHost(r, fmt.Sprintf("%s[%d]", path, i), host)
	}
}

// checkHost reports a host that matches no server. No release has accepted a separator or a slash,
// so these are faults. Settings in use may have the other mistakes, and must keep running.
func checkHost(r *reader, path, host string) {
	host = strings.TrimSpace(host)
	err := hostname.Check(host)
	switch {
	case err == nil, r.hasFault(path):
	case strings.ContainsAny(host, ` ,;\/`):
		r.addFault(path, "", "%q %v", ClipRedacted(host), err)
	default:
		r.warnInvalid(path, "", "%q %v", ClipRedacted(host), err)
	}
}

package api

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Limits of requests that cannot be understood.
const (
	// strangeBurst may come at once, for somebody who tries things out; strangeEvery allows one more.
	strangeBurst = 20
	strangeEvery = 3 * time.Second
	// maxStrangers are counted each; all others share one count.
	maxStrangers = 1000
)

// strangers limits, by address, the requests that cannot be understood, and so what a faulty or hostile sender writes into the log. It
// never affects a request that can be understood.
type strangers struct {
	begun time.Time // times count from here, on the monotonic clock

	mu sync.Mutex // guards all
	// all is, by address, when its count will be zero again. A time in the past equals no entry.
	all map[string]time.Duration
}

func newStrangers() *strangers {
	return &strangers{begun: time.Now(), all: map[string]time.Duration{}}
}

// allow counts one such request, and reports whether it is within the limit.
func (s *strangers) allow(remoteAddr string) bool {
	who := network(remoteAddr)
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Since(s.begun)
	if _, known := s.all[who]; !known && len(s.all) >= maxStrangers {
		maps.DeleteFunc(s.all, func(_ string, empty time.Duration) bool { return empty <= now })
		if len(s.all) >= maxStrangers {
			who = "all others"
		}
	}
	empty := max(s.all[who], now) + strangeEvery
	if empty > now+strangeBurst*strangeEvery {
		return false
	}
	s.all[who] = empty
	return true
}

// network is an address without its port; of IPv6 only the half that a sender cannot choose.
func network(remoteAddr string) string {
	peer, err := netip.ParseAddr(hostOf(remoteAddr))
	if err != nil {
		return "unknown"
	}
	if peer = peer.Unmap().WithZone(""); peer.Is4() {
		return peer.String()
	}
	prefix, err := peer.Prefix(64)
	if err != nil {
		return "unknown"
	}
	return prefix.String()
}

// hostOf is an address without its port.
func hostOf(remoteAddr string) string {
	host, _, err := net.SplitHostPort(remoteAddr)
	if err != nil {
		return remoteAddr
	}
	return host
}

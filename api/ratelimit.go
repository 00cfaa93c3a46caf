package api

import (
	"crypto/sha256"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Rate limits for malformed and unauthorised requests.
const (
	// invalidBurst is how many such requests may arrive at once, which leaves room for somebody who
	// experiments.
	invalidBurst = 20
	// invalidRefillInterval is the time after which one more is allowed.
	invalidRefillInterval = 3 * time.Second
	// maxLimitedAddresses is how many networks get a limit of their own. All others share one
	// limit.
	maxLimitedAddresses = 1000
)

// invalidLimiter limits the rate of malformed and unauthorised requests from each network, and thus
// how much a faulty or hostile client can write to the log. It never affects a valid request. It is
// safe for concurrent use.
type invalidLimiter struct {
	mu        sync.Mutex // guards byNetwork
	byNetwork map[string]*rate.Limiter
}

func newInvalidLimiter() *invalidLimiter {
	return &invalidLimiter{byNetwork: map[string]*rate.Limiter{}}
}

// allow counts an invalid request, and reports whether it is within the limit.
func (l *invalidLimiter) allow(remoteAddr string) bool {
	key := clientNetwork(remoteAddr)
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.byNetwork[key] == nil && len(l.byNetwork) >= maxLimitedAddresses {
		maps.DeleteFunc(l.byNetwork, func(_ string, limit *rate.Limiter) bool { return limit.Tokens() >= invalidBurst })
		if len(l.byNetwork) >= maxLimitedAddresses {
			key = "all others"
		}
	}
	if l.byNetwork[key] == nil {
		l.byNetwork[key] = rate.NewLimiter(rate.Every(invalidRefillInterval), invalidBurst)
	}
	return l.byNetwork[key].Allow()
}

// clientNetwork returns the key by which a client is limited: its IPv4 address, or the /64 prefix
// of its IPv6 address, since a client can choose the rest.
func clientNetwork(remoteAddr string) string {
	peer, err := netip.ParseAddr(hostOf(remoteAddr))
	if err != nil {
		return "unknown"
	}
	peer = peer.Unmap().WithZone("")
	if peer.Is4() {
		return peer.String()
	}
	return netip.PrefixFrom(peer, 64).Masked().String()
}

// hostOf returns an address without its port.
func hostOf(remoteAddr string) string {
	host, _, err := net.SplitHostPort(remoteAddr)
	if err != nil {
		return remoteAddr
	}
	return host
}

// maxRememberedGuesses limits the memory of a guessLimiter.
const maxRememberedGuesses = 10_000

// guessLimiter limits how fast a network can try different tokens, whether they are right or wrong. A
// token that the network has sent before is no guess. So a script with an outdated token locks nobody
// out, and working clients continue while somebody next to them guesses. It is safe for concurrent use.
type guessLimiter struct {
	limiter *invalidLimiter

	mu    sync.Mutex // guards tried
	tried map[[sha256.Size]byte]bool
}

func newGuessLimiter() *guessLimiter {
	return &guessLimiter{limiter: newInvalidLimiter(), tried: map[[sha256.Size]byte]bool{}}
}

// allow reports whether the token may be checked.
func (g *guessLimiter) allow(remoteAddr, token string) bool {
	key := sha256.Sum256([]byte(clientNetwork(remoteAddr) + " " + token))
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tried[key] {
		return true
	}
	if !g.limiter.allow(remoteAddr) {
		return false
	}
	if len(g.tried) >= maxRememberedGuesses {
		clear(g.tried)
	}
	g.tried[key] = true
	return true
}

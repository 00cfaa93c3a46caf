package api

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"maps"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

// Limits of the one-time codes in forms.
const (
	// codeLifetime is how long a form can be submitted. After that, the page's description of the
	// cluster is outdated.
	codeLifetime = 10 * time.Minute
	// maxUsedCodes limits the used codes that are remembered. Only authorised clients can use a
	// code, so others cannot exhaust the limit.
	maxUsedCodes = 1000
)

// Errors of forms.
var (
	errFormExpired = newStatusError(http.StatusForbidden, "this form has expired, or was not issued to you by this node",
		"nothing was changed; use the new form below")
	errFormReused = newStatusError(http.StatusConflict, "this form was sent before; nothing was done this time",
		"check the current state; to change it, use the new form below")
	errTooManyForms = newStatusError(http.StatusServiceUnavailable, "too many forms were sent within ten minutes",
		"use the command line, or wait ten minutes")
)

// formCodes issues and checks the one-time codes that protect forms from cross-site requests. A
// code is valid once, for codeLifetime, and only for this process, its form and the client that
// loaded the page. Somebody who loads a page elsewhere thus cannot make another person's browser
// submit it. It is safe for concurrent use.
//
// Codes are signed instead of stored, so loading many pages cannot evict an operator's code. Only
// used codes are stored, until they expire.
type formCodes struct {
	key       [sha256.Size]byte
	createdAt time.Time // expiry times count from here, on the monotonic clock

	mu   sync.Mutex                  // guards used
	used map[codeNonce]time.Duration // the expiry time of each used code
}

type codeNonce [16]byte

func newFormCodes() *formCodes {
	c := &formCodes{createdAt: time.Now(), used: map[codeNonce]time.Duration{}}
	rand.Read(c.key[:]) // documented never to fail
	return c
}

// issue returns a new code for a form that is shown to the client at remoteAddr.
func (c *formCodes) issue(form, remoteAddr string) string {
	var nonce codeNonce
	rand.Read(nonce[:])
	code := binary.BigEndian.AppendUint64(nil, uint64(time.Since(c.createdAt)+codeLifetime))
	code = append(code, nonce[:]...)
	return base64.RawURLEncoding.EncodeToString(append(code, c.sign(code, form, remoteAddr)...))
}

func (c *formCodes) sign(code []byte, form, remoteAddr string) []byte {
	mac := hmac.New(sha256.New, c.key[:])
	mac.Write(code)
	mac.Write([]byte(form + "\x00" + clientMachine(remoteAddr)))
	return mac.Sum(nil)
}

// redeem checks a code and marks it as used.
func (c *formCodes) redeem(code, form, remoteAddr string) error {
	raw, err := base64.RawURLEncoding.DecodeString(code)
	const signedBytes = 8 + len(codeNonce{})
	if err != nil || len(raw) != signedBytes+sha256.Size ||
		!hmac.Equal(raw[signedBytes:], c.sign(raw[:signedBytes], form, remoteAddr)) {
		return errFormExpired
	}

	now := time.Since(c.createdAt)
	expiry := time.Duration(binary.BigEndian.Uint64(raw))
	if now >= expiry {
		return errFormExpired
	}

	nonce := codeNonce(raw[8:signedBytes])
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.used, func(_ codeNonce, e time.Duration) bool { return now >= e })
	if _, used := c.used[nonce]; used {
		return errFormReused
	}
	if len(c.used) >= maxUsedCodes {
		return errTooManyForms
	}
	c.used[nonce] = expiry
	return nil
}

// clientMachine identifies the machine at remoteAddr. All loopback addresses count as one machine,
// because a browser may load a page over IPv6 and submit its form over IPv4.
func clientMachine(remoteAddr string) string {
	peer, err := netip.ParseAddrPort(remoteAddr)
	switch {
	case err != nil:
		return remoteAddr
	case peer.Addr().Unmap().IsLoopback():
		return "this machine"
	}
	return peer.Addr().Unmap().WithZone("").String()
}

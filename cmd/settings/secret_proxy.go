package settings

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"filippo.io/age"
)

// IsScomPassword reports whether the field is the password of a SCOM server.
func (p SecretField) IsScomPassword() bool {
	return p.list == "ScomServers" && p.path[0] == "Password"
}

// AccountProxy is a ProxyUrl that logs on with the account of a SCOM server.
type AccountProxy struct {
	SecretRef
	// ReadErr is set if this node cannot read the ProxyUrl. The proxy's account is then unknown.
	ReadErr error
}

// ProxiesOfAccount returns the secret ProxyUrls that use the account whose password is at the given
// key. It includes unreadable ProxyUrls, which may use that account.
func (c *Cluster) ProxiesOfAccount(key string) (all []AccountProxy) {
	account := c.ownerOf(key)
	for _, r := range c.secrets {
		if !strings.HasSuffix(r.Key, ".ProxyUrl") {
			continue
		}
		logon, err := c.resolveLogon(r)
		usesAccount := logon.ProxyUser != "" && logon.owner.sameAccount(account)
		if usesAccount || err != nil {
			all = append(all, AccountProxy{SecretRef: r, ReadErr: err})
		}
	}
	return all
}

// IsLocal reports whether each node reads its own value, from a file or a variable.
func (s Secret) IsLocal() bool {
	if s.ref == nil {
		return false
	}
	return s.ref.scheme == "file" || s.ref.scheme == "env"
}

// SealedCopy returns the proxy's address as a sealed secret, so that another node can compare it
// with its own value; see HasSecret.
func (p AccountProxy) SealedCopy(to ...age.Recipient) (string, error) {
	address, err := p.Secret.Resolve()
	if err != nil {
		return "", err
	}
	return Seal(address, to...)
}

// HasSecret reports whether the key has this value on this node.
func (c *Cluster) HasSecret(key string, value Secret) bool {
	return slices.ContainsFunc(c.secrets, func(r SecretRef) bool { return r.Key == key && r.Secret.sameAs(value) })
}

// WithPassword returns a sealed reference to the same proxy address and user, with another
// password. The reference is marked as made by "secret set", so that a rollback keeps it, as it
// keeps the SCOM server's new password.
func (p AccountProxy) WithPassword(password string, to ...age.Recipient) (string, error) {
	address, err := p.Secret.Resolve()
	if err != nil {
		return "", err
	}
	proxy := parseProxy(address)
	if proxy == nil || proxy.User == nil {
		return "", errors.New("it is no longer the address of a proxy with a user")
	}
	proxy.User = url.UserPassword(proxy.User.Username(), password)
	return SealForSecretSet(proxy.String(), to...)
}

// SameSource reports whether both proxies have the same reference, so that "secret set" changes
// them together. It is false for plain: secrets.
func (p AccountProxy) SameSource(other AccountProxy) bool {
	return !p.Secret.isPlain() && p.Secret.String() == other.Secret.String()
}

// ParseSealed is like ParseSecret, but accepts only a sealed secret. It is for a reference in a
// request, which must not make the node read one of its files or variables.
func ParseSealed(text, dir string) (Secret, error) {
	s, err := ParseSecret(text, dir)
	if _, sealed := s.sealed(); err != nil || !sealed {
		return Secret{}, errBrokenSeal
	}
	return s, nil
}

package settings

import (
	"slices"
	"strings"
)

// Logon is a secret that holds the password of an account.
type Logon struct {
	Key, ProxyUser string // ProxyUser is set for a ProxyUrl
	owner          secretOwner
	password       Secret
}

// resolveLogon returns the Logon for a secret. It resolves the secret, because a ProxyUrl contains
// its own account.
func (c *Cluster) resolveLogon(r SecretRef) (Logon, error) {
	text, err := r.Secret.Resolve()
	if err != nil {
		return Logon{}, err
	}
	logon := Logon{Key: r.Key, owner: c.ownerOf(r.Key), password: asSecret(text)}
	if proxy := parseProxy(text); proxy != nil && strings.HasSuffix(r.Key, ".ProxyUrl") {
		password, _ := proxy.User.Password()
		logon.ProxyUser = proxy.User.Username()
		logon.password = asSecret(password)
		logon.owner = logon.owner.withAccount(domainFirst(logon.ProxyUser), proxy.Host)
	}
	return logon, nil
}

// PasswordConflicts returns the pairs of secrets that give one account different passwords, where
// at least one of the two is a ProxyUrl. "secret set" changes such secrets together only for a SCOM
// server's account, and only if all nodes read the same ProxyUrl.
func (c *Cluster) PasswordConflicts() (all []PasswordConflict) {
	if !slices.ContainsFunc(c.secrets, func(r SecretRef) bool { return strings.HasSuffix(r.Key, ".ProxyUrl") }) {
		return nil // avoid decrypting every secret
	}

	var earlier []Logon
	for _, r := range c.secrets {
		logon, err := c.resolveLogon(r)
		if err != nil || c.isUnusedSecret(r.Secret) {
			continue
		}
		for _, other := range earlier {
			involvesProxy := logon.ProxyUser != "" || other.ProxyUser != ""
			if involvesProxy && logon.owner.sameAccount(other.owner) && !logon.password.sameAs(other.password) {
				all = append(all, PasswordConflict{A: other, B: logon})
			}
		}
		earlier = append(earlier, logon)
	}
	return all
}

// PasswordConflict is two logons with different passwords for one account, so that one of them must
// fail.
type PasswordConflict struct{ A, B Logon }

// String formats the warning.
func (p PasswordConflict) String() string {
	return p.A.Key + " and " + p.B.Key +
		" have different passwords for one account, which can lock it: run scomconnector secret set for the outdated key"
}

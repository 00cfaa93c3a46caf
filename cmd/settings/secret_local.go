package settings

import (
	"fmt"
	"slices"
	"strings"
)

// LocalSecret is a secret that each node reads from its own file or environment variable, so that
// the nodes' copies can differ. Sealed and plain secrets, in contrast, are replicated with the
// settings.
type LocalSecret struct {
	Key    string // such as ScomServers[0].Password
	Source string // where this node reads it, such as "the file /etc/scomconnector/scom-password"
	Value  Secret // the content that was read
	// Server and Account are set for the password of a SCOM account: the name of the server, and
	// DOMAIN\user.
	Server, Account string
}

// LocalSecrets reads the local secrets that are in use. It leaves out unreadable secrets, which
// CheckReadable reports.
func (c *Cluster) LocalSecrets() []LocalSecret {
	var all []LocalSecret
	for _, secret := range c.secrets {
		ref := secret.Secret.ref
		if !secret.Secret.IsLocal() || c.isUnusedSecret(secret.Secret) {
			continue
		}
		text, source, err := ref.read()
		if err != nil {
			continue
		}
		if ref.scheme == "file" {
			source = "the file " + source
		}

		local := LocalSecret{Key: secret.Key, Source: source, Value: asSecret(text)}
		if i := slices.IndexFunc(c.ScomServers, func(s ScomServer) bool { return s.Password == secret.Secret }); i >= 0 {
			local.Server = c.ScomServers[i].Name
			local.Account = c.ScomServers[i].Account()
		}
		all = append(all, local)
	}

	// A keytab is not treated as the account's password, because two keytabs made from the same
	// password differ in their time stamps.
	for _, s := range c.ScomServers {
		if keytab, _, err := s.ReadKerberosFiles(); err == nil && keytab != nil && !c.WinAuthOverride {
			key := fmt.Sprintf("ScomServers[%d].KeytabFile", s.index)
			all = append(all, LocalSecret{Key: key, Source: "the file " + s.KeytabFile, Value: asSecret(string(keytab))})
		}
	}
	return all
}

// asSecret wraps text that must never be printed.
func asSecret(text string) Secret {
	return Secret{&reference{scheme: "plain", value: text, allowsNonUTF8: true}}
}

// isUnusedSecret reports whether another key switches the secret off.
func (c *Cluster) isUnusedSecret(secret Secret) bool {
	isUnusedToken := secret == c.AuthTokenCode && !c.AuthTokenRequired
	isUnusedPassword := c.WinAuthOverride && slices.ContainsFunc(c.ScomServers, func(s ScomServer) bool {
		return s.Password == secret
	})
	isUnusedProxyPassword := slices.ContainsFunc(c.MoogServers, func(m MoogServer) bool {
		return m.ProxyPassword == secret && !m.IsProxyRequired
	})
	return isUnusedToken || isUnusedPassword || isUnusedProxyPassword
}

// Account returns the server's account in Windows notation, such as DOMAIN\user.
func (s *ScomServer) Account() string {
	if s.Domain == "" || strings.ContainsAny(s.UserId, `\@`) {
		return s.UserId
	}
	return s.Domain + `\` + s.UserId
}

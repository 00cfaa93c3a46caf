package settings

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// secretOwner says whose a secret is, and who receives it.
type secretOwner struct {
	addresses []string // it is sent to
	user      string   // empty: the secret is a key, which names no account
	// A Windows account is the same everywhere in its domain. Any other one is known only in its realms: a host, a Moogsoft instance, a tenant.
	domain string
	realms []string
	// names tell apart the keys of destinations with one address, such as two channels of Slack.
	names []string
}

// ownedBy is a secret that is sent to the address for the user, who may be DOMAIN\user.
func ownedBy(user, address string, realms ...string) secretOwner {
	o := secretOwner{addresses: []string{strings.TrimRight(address, "/")}, user: user, realms: realms}
	if domain, name, is := strings.Cut(user, `\`); is && domain != "." { // .\user is an account of that machine
		o.domain, o.user = domain, name
	}
	return o
}

func (s *ScomServer) ownerOf(key string) secretOwner {
	if key != "Password" {
		return ownedBy("", s.Url)
	}
	if name, domain, is := strings.Cut(s.UserId, "@"); is {
		return ownedBy(domain+`\`+name, s.Url)
	}
	if strings.HasPrefix(s.Account(), `.\`) {
		return ownedBy(s.Account(), s.Url, hostOf(s.Url))
	}
	return ownedBy(s.Account(), s.Url, "the management group")
}

func (m *MoogServer) ownerOf(key string) secretOwner {
	if key == "ProxyPassword" {
		proxy := hostPort(m.MoogProxyIP, m.MoogProxyPort)
		return ownedBy(m.ProxyUsername, proxy, proxy)
	}
	return ownedBy(m.Username, m.Address, hostOf(m.Address), "destination "+m.Destination)
}

// ownerOf AuthTokenCode are all LAMs.
func (c *Cluster) ownerOf(string) secretOwner {
	var o secretOwner
	for _, m := range c.MoogServers {
		o.addresses = append(o.addresses, m.Address)
	}
	return o
}

func (e *DestinationEntry) ownerOf(key string) secretOwner {
	o := ownedBy("", e.Url)
	switch key {
	case "Password":
		o = ownedBy(e.Username, e.Url, hostOf(e.Url))
	case "ClientSecret":
		logonServer := e.Authority + " " + cmp.Or(e.TenantId, e.TokenUrl, hostOf(e.Url))
		o = ownedBy(e.ClientId, logonServer+" "+e.Url, logonServer)
	}
	o.names = []string{e.Name, e.PreviousName}
	return o
}

func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	return u.Host
}

func (o secretOwner) account() string {
	if o.domain == "" {
		return o.user
	}
	return o.domain + `\` + o.user
}

func (o secretOwner) sameAccount(other secretOwner) bool {
	if o.domain != "" || other.domain != "" {
		return strings.EqualFold(o.user, other.user) && sameDomain(o.domain, other.domain)
	}
	return o.user != "" && strings.EqualFold(o.user, other.user) && overlap(o.realms, other.realms)
}

// overlap reports whether both lists have the same text, in any letter case. An empty one does not count.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool {
		return s != "" && slices.ContainsFunc(b, func(t string) bool { return strings.EqualFold(s, t) })
	})
}

// sharesSecret reports whether two places of one text must change together. Keys, which name no account, do if they have the same source.
func (p SecretPlace) sharesSecret(other SecretPlace) bool {
	if p.owner.user != "" || other.owner.user != "" {
		return p.owner.sameAccount(other.owner)
	}
	source, err := ParseSecret(p.Reference, "")
	return err == nil && !source.IsZero() && !source.plain() && p.Reference == other.Reference
}

// sameKey reports whether both are the same key of entries of the same list.
func (p SecretPlace) sameKey(other SecretPlace) bool {
	return p.list == other.list && slices.Equal(p.path, other.path)
}

// sameOwner reports whether a place of another version of the settings is the same key, for the same address and account.
func (p SecretPlace) sameOwner(other SecretPlace) bool {
	a, b := p.owner, other.owner
	switch {
	case !p.sameKey(other) || !overlap(a.addresses, b.addresses):
		return false
	case a.user != "" || b.user != "":
		return a.sameAccount(b)
	}
	return a.names == nil || overlap(a.names, b.names)
}

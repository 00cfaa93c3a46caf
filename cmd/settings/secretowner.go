package settings

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
)

// secretOwner describes the account that a secret belongs to, and the servers that receive it.
// Unmasking, rollbacks and the warning about a new receiver all rely on it.
type secretOwner struct {
	addresses []string // the full addresses that the secret was given for, since a path may select another account
	servers   []string // the servers that receive the secret; some may be empty
	proxies   []Secret // the proxies that it passes through; some may be zero
	unused    bool     // set only for an AuthTokenCode that is not sent
	user      string   // empty if the settings name no account for the secret, as for an API key
	// A Windows account is the same throughout its domain. Any other account is known only within
	// its realms, such as a host, a Moogsoft instance or a tenant.
	domain string
	realms []string
	// names holds the destination's current and previous names. They distinguish the keys of
	// destinations that share an address, such as two Slack channels.
	names []string
}

// ownerOf returns the owner of the secret at a full key path, such as ScomServers[0].Password.
func (c *Cluster) ownerOf(key string) secretOwner {
	for _, s := range c.ScomServers {
		if name, ok := strings.CutPrefix(key, fmt.Sprintf("ScomServers[%d].", s.index)); ok {
			return s.ownerOf(name)
		}
	}
	for i, e := range c.Destinations {
		if name, ok := strings.CutPrefix(key, fmt.Sprintf("Destinations[%d].", i)); ok {
			return e.ownerOf(name)
		}
	}

	allLAMs := secretOwner{unused: !c.AuthTokenRequired} // they share AuthTokenCode
	for i, m := range c.MoogServers {
		if name, ok := strings.CutPrefix(key, fmt.Sprintf("MoogServers[%d].", i)); ok {
			return m.ownerOf(name)
		}
		allLAMs.servers = append(allLAMs.servers, m.Address)
		allLAMs.proxies = append(allLAMs.proxies, proxySecretFor(m.Proxy))
	}
	return allLAMs
}

func (s *ScomServer) ownerOf(key string) secretOwner {
	if key == "ProxyUrl" {
		return proxySecretOwner(s.ProxyUrl, s.Url)
	}
	o := serverSecretOwner(s.ProxyUrl, s.Url)
	if strings.HasPrefix(s.Account(), `.\`) {
		return o.withAccount(s.Account(), hostOf(s.Url))
	}
	return o.withAccount(domainFirst(s.Account()), "the management group")
}

// domainFirst turns user@domain into domain\user.
func domainFirst(user string) string {
	if name, domain, ok := strings.Cut(user, "@"); ok {
		return domain + `\` + name
	}
	return user
}

func (m *MoogServer) ownerOf(key string) secretOwner {
	if key == "ProxyPassword" {
		proxy := hostPort(m.MoogProxyIP, m.MoogProxyPort)
		return proxySecretOwner(proxySecretFor(proxy), proxy).withAccount(m.ProxyUsername, proxy)
	}
	return serverSecretOwner(proxySecretFor(m.Proxy), m.Address).withAccount(m.Username, hostOf(m.Address),
		"destination "+m.Destination)
}

func (e *DestinationEntry) ownerOf(key string) secretOwner {
	owner := serverSecretOwner(e.ProxyUrl, e.Url)
	owner.servers = []string{e.Url, e.apiURL()}
	switch key {
	case "ProxyUrl":
		owner = proxySecretOwner(e.ProxyUrl, e.Url)
	case publisher.RoutingKey.Name:
		owner = serverSecretOwner(e.ProxyUrl, e.Url)
	case publisher.Password.Name:
		owner = owner.withAccount(e.value(publisher.Username).text, hostOf(e.Url))
	case publisher.ClientSecret.Name: // the logon server gets the secret, and the other servers get its token
		tokenURL := e.value(publisher.TokenURL).text
		authority := e.value(publisher.Authority).text
		tenant := e.value(publisher.TenantID).text
		owner.addresses = append(owner.addresses, tokenURL, authority, tenant)
		owner.servers = append(owner.servers, tokenURL, authority)
		owner = owner.withAccount(e.value(publisher.ClientID).text, authority+" "+cmp.Or(tenant, tokenURL, hostOf(e.Url)))
	}
	owner.names = []string{e.Name, e.PreviousName}
	return owner
}

func serverSecretOwner(proxy Secret, addresses ...string) secretOwner {
	return secretOwner{addresses: addresses, servers: addresses, proxies: []Secret{proxy}}
}

// proxySecretOwner returns the owner of a secret that only the proxy receives.
func proxySecretOwner(proxy Secret, address string) secretOwner {
	return secretOwner{addresses: []string{address}, proxies: []Secret{proxy}}
}

// withAccount returns o with the given account. user may be DOMAIN\user.
func (o secretOwner) withAccount(user string, realms ...string) secretOwner {
	o.user = user
	o.realms = realms
	if domain, name, ok := strings.Cut(user, `\`); ok && domain != "." { // .\user is a local account of the machine
		o.domain = domain
		o.user = name
	}
	return o
}

// receivers returns the sorted names of the servers and proxies, without duplicates.
func (o secretOwner) receivers(nameProxy func(Secret) string) (all []string) {
	all = lists.Map(o.servers, urlOrigin)
	for _, proxy := range o.proxies {
		all = append(all, nameProxy(proxy))
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(r string) bool { return r == "" })
}

// addsReceiver reports whether o sends the secret to a receiver that before did not have. If the
// texts do not show the hosts of both proxies, a change of proxy is left to NewReceivers.
func (o secretOwner) addsReceiver(before secretOwner) bool {
	known := before.receivers(proxyNameAsWritten)
	hadProxy := slices.ContainsFunc(before.proxies, func(proxy Secret) bool { return !proxy.IsZero() })
	if hadProxy && slices.Contains(append(o.receivers(proxyNameAsWritten), known...), unknownProxyName) {
		o.proxies = nil
	}
	return !o.unused && len(addedReceivers(o.receivers(proxyNameAsWritten), known)) > 0
}

// sameAddress reports whether two addresses are equal, ignoring letter case, a trailing slash, and
// a change from http to https.
func sameAddress(now, before string) bool {
	now = strings.TrimRight(now, "/")
	before = strings.TrimRight(before, "/")
	return strings.EqualFold(now, before) || strings.EqualFold(withoutTLS(now), before)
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

// overlap reports whether the lists share a non-empty text, ignoring letter case.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool {
		return s != "" && slices.ContainsFunc(b, func(t string) bool { return strings.EqualFold(s, t) })
	})
}

// sharesSecret reports whether two fields of one text must change together. That holds for
// passwords of the same account, and for secrets without an account that have the same reference,
// unless it is plain:.
func (p SecretField) sharesSecret(other SecretField) bool {
	if p.owner.user != "" || other.owner.user != "" {
		return p.owner.sameAccount(other.owner)
	}
	source, err := ParseSecret(p.Reference, "")
	return err == nil && !source.IsZero() && !source.isPlain() && p.Reference == other.Reference
}

// sameKey reports whether both fields are the same key in entries of the same list.
func (p SecretField) sameKey(other SecretField) bool {
	return p.list == other.list && slices.Equal(p.path, other.path)
}

// sameOwner reports whether p and a field of another version are the same key, for the same
// addresses and account.
func (p SecretField) sameOwner(from SecretField) bool {
	a := p.owner
	b := from.owner
	sameAccount := a.account() == b.account() || a.sameAccount(b)
	return p.sameKey(from) && slices.EqualFunc(a.addresses, b.addresses, sameAddress) && sameAccount
}

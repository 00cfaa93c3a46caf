package settings

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
)

// NewReceiver is an existing secret that a change would send to other hosts or proxies.
type NewReceiver struct {
	Key, Before string // its keys in the new settings and in the earlier ones
	Receivers   []string
}

// String is the warning.
func (n NewReceiver) String() string {
	as := ""
	if n.Key != n.Before {
		as = ", as " + n.Key
	}
	return fmt.Sprintf("this change sends the secret of %s to a new receiver%s: %s", n.Before, as, human.List(n.Receivers, "and"))
}

// NewReceivers compares each secret with the newest of the versions that has it, so that one which was removed in between counts too.
// The versions begin with the one in use.
func (c *Cluster) NewReceivers(versions ...*Cluster) (all []NewReceiver) {
	open := c.secretUses()
	for _, version := range versions {
		if len(open) == 0 {
			break
		}
		before := version.secretUses()
		open = slices.DeleteFunc(open, func(use secretUse) bool {
			n := use.against(before)
			if n.Before != "" && len(n.Receivers) > 0 {
				all = append(all, n)
			}
			return n.Before != ""
		})
	}
	return all
}

// secretUse is one key that holds a secret.
type secretUse struct {
	key       string
	identity  string // the secret itself, or its reference if this process cannot read it; never shown
	receivers []string
}

// against has no Before if none of the others is the same secret.
func (u secretUse) against(others []secretUse) NewReceiver {
	n := NewReceiver{Key: u.key, Receivers: slices.Clone(u.receivers)}
	for _, other := range others {
		if other.identity != u.identity {
			continue
		}
		if n.Before == "" || other.key == u.key {
			n.Before = other.key
		}
		n.Receivers = slices.DeleteFunc(n.Receivers, func(r string) bool {
			unencrypted := strings.Replace(r, "https://", "http://", 1) // turning TLS on adds no receiver, unlike turning it off
			return slices.Contains(other.receivers, r) || slices.Contains(other.receivers, unencrypted)
		})
	}
	return n
}

func (c *Cluster) secretUses() (all []secretUse) {
	for _, r := range c.secrets {
		use := secretUse{key: r.Key, identity: r.Secret.String()}
		if text, err := r.Secret.Resolve(); err == nil {
			use.identity = "plain:" + secretPart(trimmed(text))
		}
		for _, receiver := range c.receiversOf(r) {
			if receiver != "" && !slices.Contains(use.receivers, receiver) {
				use.receivers = append(use.receivers, receiver)
			}
		}
		all = append(all, use)
	}
	return all
}

// secretPart leaves out what may differ between two uses of one secret: the host of an address, and the scheme of a header.
func secretPart(text string) string {
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		if password, has := u.User.Password(); has {
			return password
		}
		if path := strings.TrimPrefix(u.RequestURI(), "/"); path != "" {
			return path
		}
	}
	return strings.TrimPrefix(strings.TrimPrefix(text, "Bearer "), "/")
}

// receiversOf may have empty and repeated entries.
func (c *Cluster) receiversOf(r Ref) (all []string) {
	if c.ignores(r.Secret) {
		return nil
	}
	if strings.HasSuffix(r.Key, "].ProxyUrl") {
		return []string{proxyIn(r.Secret)}
	}
	for _, s := range c.ScomServers {
		if r.Secret == s.Password {
			all = append(all, origin(s.Url), proxyIn(s.ProxyUrl))
		}
	}
	for _, m := range c.MoogServers {
		switch r.Secret {
		case m.ProxyPassword:
			all = append(all, proxyAt(m.Proxy))
		case m.Password, c.AuthTokenCode:
			all = append(all, origin(m.Address), proxyAt(m.Proxy))
		}
	}
	for i, e := range c.Destinations {
		if r.Secret == e.ClientSecret {
			all = append(all, origin(e.TokenUrl), origin(e.Authority))
		}
		if strings.HasPrefix(r.Key, fmt.Sprintf("Destinations[%d].", i)) { // Url also gets the token for a ClientSecret
			all = append(all, origin(e.Url), proxyIn(e.ProxyUrl))
			if !strings.HasSuffix(r.Key, "].RoutingKey") {
				all = append(all, origin(e.apiURL()))
			}
		}
	}
	return all
}

// origin is the scheme, host and port of an address; empty if it has no host.
func origin(address string) string {
	u, err := url.Parse(strings.TrimSpace(address))
	if err != nil || u.Host == "" {
		return ""
	}
	usualPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), usualPort)
}

func proxyAt(hostPort string) string {
	if hostPort == "" {
		return ""
	}
	return "the proxy " + origin("http://"+hostPort)
}

// proxyIn shows no more of a secret ProxyUrl than its host.
func proxyIn(s Secret) string {
	if s.IsZero() {
		return ""
	}
	address, _ := s.Resolve()
	if proxy := parseProxy(address); proxy != nil {
		return "the proxy " + origin(proxy.String())
	}
	return "the proxy in ProxyUrl"
}

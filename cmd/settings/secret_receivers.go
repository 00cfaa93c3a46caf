package settings

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// NewReceiver is an existing secret that a change would send to other hosts or proxies.
type NewReceiver struct {
	Key, PreviousKey string // the secret's key in the new settings, and in the earlier settings
	Receivers        []string
}

// String formats the warning.
func (n NewReceiver) String() string {
	as := ""
	if n.Key != n.PreviousKey {
		as = ", as " + n.Key
	}
	return fmt.Sprintf("this change sends the secret of %s to a new host%s: %s",
		n.PreviousKey, as, human.List(n.Receivers, "and"))
}

// NewReceivers lists the secrets that one change would send to other hosts or proxies.
type NewReceivers []NewReceiver

// String joins the warnings.
func (all NewReceivers) String() string {
	return strings.Join(lists.Map(all, NewReceiver.String), "; ")
}

// NewReceiversIn returns the stored secrets that a settings text, which may be masked, would send to
// new receivers. dir is the folder of node.json.
func (a *Active) NewReceiversIn(text []byte, dir string) NewReceivers {
	stored := a.SingleVersionHistory() // unlike those of History, its secrets are never masked
	if a.History != nil {
		stored = append(stored, a.History()...)
	}
	next, _ := ParseCluster("", Unmasked(text, a.Text), Options{Dir: dir})
	return next.NewReceivers(HistoryOf(stored, dir).Settings()...)
}

// NewReceivers returns the secrets that c would send to new receivers. versions are the earlier
// settings, beginning with the settings in use. Each secret is compared with the newest version
// that has it, so a secret that was removed in between counts too. It detects neither a secret
// inside a longer value, nor an edit of the file that a file: value names.
func (c *Cluster) NewReceivers(versions ...*Cluster) (all NewReceivers) {
	unmatched := c.secretUses()
	for _, version := range versions {
		if len(unmatched) == 0 {
			break
		}
		before := version.secretUses()
		unmatched = slices.DeleteFunc(unmatched, func(use secretUse) bool {
			n := use.compareWith(before)
			if n.PreviousKey != "" && len(n.Receivers) > 0 {
				all = append(all, n)
			}
			return n.PreviousKey != ""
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

// compareWith returns the receivers of u that no use of the same secret among others has.
// PreviousKey is empty if others does not have the secret.
func (u secretUse) compareWith(others []secretUse) NewReceiver {
	n := NewReceiver{Key: u.key, Receivers: u.receivers}
	for _, other := range others {
		if other.identity != u.identity {
			continue
		}
		if n.PreviousKey == "" || other.key == u.key {
			n.PreviousKey = other.key
		}
		n.Receivers = addedReceivers(n.Receivers, other.receivers)
	}
	return n
}

func addedReceivers(now, before []string) []string {
	return lists.Filter(now, func(r string) bool {
		return !slices.Contains(before, r) && !slices.Contains(before, withoutTLS(r))
	})
}

// withoutTLS changes https to http, for a comparison with an earlier address. Turning TLS on adds
// no receiver, but turning it off does.
func withoutTLS(address string) string { return strings.Replace(address, "https://", "http://", 1) }

func (c *Cluster) secretUses() (all []secretUse) {
	for _, r := range c.secrets {
		use := secretUse{key: r.Key, identity: r.Secret.String()}
		if text, err := r.Secret.Resolve(); err == nil {
			use.identity = "plain:" + secretPart(trimmed(text))
		}
		if !c.isUnusedSecret(r.Secret) {
			use.receivers = c.ownerOf(r.Key).receivers(proxyName)
		}
		all = append(all, use)
	}

	for i, e := range c.Destinations {
		for _, key := range addressKeys {
			if address := e.address(key); hasKeyInPath(e.Type, address) {
				all = append(all, secretUse{
					key:       fmt.Sprintf("Destinations[%d].%s", i, key),
					identity:  "plain:" + secretPart(address),
					receivers: e.ownerOf(key).receivers(proxyName),
				})
			}
		}
	}
	return all
}

// secretPart strips the parts that may differ between two uses of one secret: the host of an
// address, and the Bearer prefix of a header.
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

// urlOrigin returns the scheme, host and port of an address, or "" if it has no host.
func urlOrigin(address string) string {
	u, err := url.Parse(strings.TrimSpace(address))
	if err != nil || u.Host == "" {
		return ""
	}
	usualPort := map[string]string{"http": ":80", "https": ":443", "smtp": ":25", "smtps": ":465"}[u.Scheme]
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), usualPort)
}

func proxySecretFor(hostPort string) Secret {
	if hostPort == "" {
		return Secret{}
	}
	return Secret{&reference{scheme: schemeAddress, value: "http://" + hostPort}}
}

const unknownProxyName = "the proxy in ProxyUrl"

// proxyNameAsWritten is like proxyName, but reads no file, variable or key. It is for a text that
// may be masked, or come from another machine.
func proxyNameAsWritten(s Secret) string {
	if !s.IsZero() && s.ref.scheme != schemeAddress && !s.isPlain() {
		return unknownProxyName
	}
	return proxyName(s)
}

// proxyName resolves a ProxyUrl and names the proxy for a message. It reveals only the scheme, host
// and port.
func proxyName(s Secret) string {
	if s.IsZero() {
		return ""
	}
	address, _ := s.Resolve()
	if proxy := parseProxy(address); proxy != nil {
		return "the proxy " + urlOrigin(proxy.String())
	}
	return unknownProxyName
}

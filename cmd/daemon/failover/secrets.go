package failover

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

// Fingerprints go from a standby to the leader and no further: pages, logs and a witness get only the outcome.
const (
	fingerprintsCall rpc.Call[rpc.None, fingerprints]     = "fingerprints"
	mismatchCall     rpc.Call[mismatchQuestion, Mismatch] = "mismatch"
)

type mismatchQuestion struct {
	Standby string `json:"standby,omitempty"`
}

// compareEvery is how soon a corrected secret is noticed.
const compareEvery = 5 * time.Second

// comparison is the last outcome for one standby. It holds for that process of the standby, and for that term of the leader.
type comparison struct {
	Mismatch
	of compared
}

type compared struct {
	token state.Token
	start uint64
}

// fingerprints are those of one node's local secrets. Nodes send them to each other as JSON.
type fingerprints struct {
	Version uint64                 `json:"version"` // of the settings
	ByKey   map[string]fingerprint `json:"byKey"`
}

type fingerprint struct {
	Print  uint16 `json:"print"` // see Delivery.Fingerprint
	Source string `json:"source"`
}

// CompareSecrets finds the secrets that a standby keeps in another version than the leader, before a failover does, until ctx ends.
// Only the leader compares, since only it knows whether its own password works. Nothing logs on.
func (c *Controller) CompareSecrets(ctx context.Context) {
	for range retry.Every(ctx, compareEvery) {
		for _, id := range c.cfg.Node.Workers() {
			c.compare(ctx, id)
		}
	}
}

// mismatch has the leader compare now, from any node. A leader of an older version cannot: then nothing is known.
func (c *Controller) mismatch(ctx context.Context, standby string) Mismatch {
	m, err := mismatchCall.AskLeader(ctx, c.cfg.Peers, mismatchQuestion{standby})
	if err != nil {
		return Mismatch{}
	}
	return m
}

// compare asks the standby, if this node leads. Without an answer the last outcome holds; a standby of an older version has none.
func (c *Controller) compare(ctx context.Context, standby string) Mismatch {
	v := c.cfg.Cluster.View()
	m, ok := v.Member(standby)
	if !v.Leading || !ok || standby == v.NodeID || m.Role == cluster.Witness || !m.Present() {
		return Mismatch{}
	}
	version, own := c.read()
	var found Mismatch
	undecryptable, err := c.cfg.Undecryptable(ctx, standby)
	switch {
	case err != nil:
		return c.Mismatches(v)[standby]
	case len(undecryptable) > 0:
		found.Password = "it cannot decrypt " + human.List(undecryptable, "and")
	case len(own) > 0:
		theirs, err := fingerprintsCall.Ask(ctx, c.cfg.Peers, standby, rpc.None{})
		if err != nil || theirs.Version != version {
			return c.Mismatches(v)[standby]
		}
		found = c.differences(own, standby, theirs)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.compared[standby] = comparison{found, compared{v.Token, m.Start}}
	return found
}

// Mismatches are the last outcomes for the standbys in contact; none unless this node leads.
func (c *Controller) Mismatches(v cluster.View) map[string]Mismatch {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]Mismatch{}
	for id, last := range c.compared {
		if m, _ := v.Member(id); v.Leading && m.Fault == "" && last.of == (compared{v.Token, m.Start}) {
			all[id] = last.Mismatch
		}
	}
	return all
}

// differences puts into words which of the leader's secrets are different on the standby.
func (c *Controller) differences(own []settings.LocalSecret, standby string, theirs fingerprints) Mismatch {
	var m Mismatch
	leader := c.cfg.Node.NodeID
	var named []string // several servers mostly share one file
	for _, s := range own {
		their, readable := theirs.ByKey[s.Key]
		if !readable || their.Print == c.print(s) {
			continue
		}
		var warning string
		switch {
		case s.Account == "":
			warning = fmt.Sprintf("%s of %s, in %s, differs from that of %s: correct it, unless each node has its own", s.Key, standby, their.Source, leader)
		case !c.cfg.Delivery.PasswordWorks(s):
			warning = fmt.Sprintf("the password of %s on %s, in %s, differs from that on %s, which SCOM has not accepted: enter the current one with secret set",
				s.Account, standby, their.Source, leader)
		case m.Password == "":
			m.Password = fmt.Sprintf("its password of %s, in %s, differs from the one that %s logs on with", s.Account, their.Source, leader)
		}
		if !slices.Contains(named, their.Source) && warning != "" {
			m.Warnings = append(m.Warnings, warning)
		}
		named = append(named, their.Source)
	}
	return m
}

// serveFingerprints answers a member that may lead. A witness has no secrets, and must not get a means to guess one.
func (c *Controller) serveFingerprints(ctx context.Context, _ rpc.None) (fingerprints, error) {
	asker := rpc.Caller(ctx)
	if workers := c.cfg.Node.Workers(); !slices.Contains(workers, asker) || !slices.Contains(workers, c.cfg.Node.NodeID) {
		return fingerprints{}, fmt.Errorf("%s does not compare secrets with %s: only the Primary and the Secondary do", c.cfg.Node.NodeID, asker)
	}
	version, own := c.read()
	all := fingerprints{Version: version, ByKey: map[string]fingerprint{}}
	for _, s := range own {
		all.ByKey[s.Key] = fingerprint{c.print(s), s.Source}
	}
	return all, nil
}

// read reads this node's local secrets; none without settings, or if they ask for no polling.
func (c *Controller) read() (version uint64, own []settings.LocalSecret) {
	version = c.version()
	cfg, err := c.cfg.Settings.Of(version)
	if version == 0 || err != nil || !cfg.IsActiveAlertPolling && !cfg.IsActiveEventPolling {
		return version, nil
	}
	return version, cfg.LocalSecrets()
}

// print covers the secret alone. The fingerprint of a refused log-on also covers krb5.conf and the proxy, which may rightly differ between machines.
func (c *Controller) print(s settings.LocalSecret) uint16 {
	value, _ := s.Value.Resolve() // it was read already
	return c.Fingerprint(value)
}

// Fingerprint is the same for a secret on all nodes of this cluster. It must not be shown, or sent to a witness.
func (c *Controller) Fingerprint(value string) uint16 {
	return c.cfg.Delivery.Fingerprint(sha256.Sum256(fmt.Appendf(nil, "%q %q", c.cfg.Cluster.View().State.ClusterID(), value)))
}

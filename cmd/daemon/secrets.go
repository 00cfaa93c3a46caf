package daemon

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/failover"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom"
)

// secretCheck finds the secrets that a standby keeps in another version than the leader, before a failover does. Only the leader
// compares, since only it knows whether its own password works. Nothing logs on.
//
// Fingerprints go from a standby to the leader and no further: pages, logs and a witness get only the outcome.
type secretCheck struct {
	node     *settings.Node
	view     func() cluster.View
	settings *settings.Current
	logons   *logonBook
	feed     func() *feed
	// askPrints asks a standby for its fingerprints, askLeader the leader for the outcome of comparing those of a standby.
	askPrints func(ctx context.Context, standby string) (fingerprints, error)
	askLeader func(ctx context.Context, leader, standby string) (failover.Mismatch, error)

	mu    sync.Mutex // guards found
	found map[string]comparison
}

// comparison is the last outcome for one standby. It holds for that process of the standby, and for that term of the leader.
type comparison struct {
	failover.Mismatch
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
	Print  uint16 `json:"print"` // see logonBook.print
	Source string `json:"source"`
}

func newSecretCheck(n *node) *secretCheck {
	return &secretCheck{
		node: n.opts.Node, view: n.coord.View, settings: n.settings, logons: n.logons, feed: n.currentFeed, found: map[string]comparison{},
		askPrints: func(ctx context.Context, standby string) (fingerprints, error) {
			return ask[fingerprints](ctx, n, standby, question{Ask: askFingerprints})
		},
		askLeader: func(ctx context.Context, leader, standby string) (failover.Mismatch, error) {
			return ask[failover.Mismatch](ctx, n, leader, question{Ask: askMismatch, Standby: standby})
		},
	}
}

// run compares the secrets of each standby while this node leads.
func (c *secretCheck) run(ctx context.Context) {
	tick := time.NewTicker(rereadSecrets)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, id := range c.node.Workers() {
			c.compare(ctx, id)
		}
	}
}

// mismatch has the leader compare now, from any node. A leader of an older version cannot: then nothing is known.
func (c *secretCheck) mismatch(ctx context.Context, standby string) failover.Mismatch {
	leader := c.view().Leader
	if leader == c.node.NodeID {
		return c.compare(ctx, standby)
	}
	m, err := c.askLeader(ctx, leader, standby)
	if err != nil {
		return failover.Mismatch{}
	}
	return m
}

// compare asks the standby, if this node leads. Without an answer the last outcome holds; a standby of an older version has none.
func (c *secretCheck) compare(ctx context.Context, standby string) failover.Mismatch {
	v := c.view()
	m, ok := v.Member(standby)
	if !v.Leading || !ok || standby == v.NodeID || m.Role == cluster.Witness || !m.Present() {
		return failover.Mismatch{}
	}
	version, own := c.read()
	var found failover.Mismatch
	if len(own) > 0 {
		theirs, err := c.askPrints(ctx, standby)
		if err != nil || theirs.Version != version {
			return c.known(v)[standby]
		}
		found = c.differences(own, standby, theirs)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found[standby] = comparison{found, compared{v.Token, m.Start}}
	return found
}

// known are the last outcomes for the standbys in contact; none unless this node leads.
func (c *secretCheck) known(v cluster.View) map[string]failover.Mismatch {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]failover.Mismatch{}
	for id, last := range c.found {
		if m, _ := v.Member(id); v.Leading && m.Fault == "" && last.of == (compared{v.Token, m.Start}) {
			all[id] = last.Mismatch
		}
	}
	return all
}

// differences puts into words which of the leader's secrets are different on the standby.
func (c *secretCheck) differences(own []settings.LocalSecret, standby string, theirs fingerprints) failover.Mismatch {
	var m failover.Mismatch
	leader := c.node.NodeID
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
		case !c.works(s):
			warning = fmt.Sprintf("the password of %s on %s, in %s, differs from that on %s, which SCOM has not accepted: give both nodes the current one",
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

// works reports whether the leader's password counts as working: SCOM has accepted it and not refused it since. For the server in use
// it also counts until the first try has failed, so that no handover slips through in the seconds after a change.
func (c *secretCheck) works(s settings.LocalSecret) bool {
	f := c.feed()
	if f == nil {
		return false
	}
	password, _ := s.Value.Resolve() // it was read already
	tried := slices.ContainsFunc(f.asked.Consoles, func(con scom.Console) bool { return con.Name == s.Server && con.Password == password })
	return slices.ContainsFunc(f.scom.Status(), func(con scom.ConsoleStatus) bool {
		if con.Name != s.Server || !tried {
			return con.Name == s.Server && con.InUse
		}
		refused := con.LogOn > 1
		return !refused && (!con.LastOK.IsZero() || con.InUse && con.State != scom.StateFailing)
	})
}

// fingerprintsFor answers a member that may lead. A witness has no secrets, and must not get a means to guess one.
func (c *secretCheck) fingerprintsFor(asker string) (fingerprints, error) {
	if workers := c.node.Workers(); !slices.Contains(workers, asker) || !slices.Contains(workers, c.node.NodeID) {
		return fingerprints{}, fmt.Errorf("%s does not compare secrets with %s: only the Primary and the Secondary do", c.node.NodeID, asker)
	}
	version, own := c.read()
	all := fingerprints{Version: version, ByKey: map[string]fingerprint{}}
	for _, s := range own {
		all.ByKey[s.Key] = fingerprint{c.print(s), s.Source}
	}
	return all, nil
}

// read reads this node's local secrets; none without settings, or if they ask for no polling.
func (c *secretCheck) read() (version uint64, own []settings.LocalSecret) {
	version = c.view().State.ConfigNumber()
	cfg, err := c.settings.Of(version)
	if version == 0 || err != nil || !cfg.IsActiveAlertPolling && !cfg.IsActiveEventPolling {
		return version, nil
	}
	return version, cfg.LocalSecrets()
}

// print covers the secret alone. What the logonBook keeps also covers krb5.conf and the proxy, which may rightly differ between machines.
func (c *secretCheck) print(s settings.LocalSecret) uint16 {
	value, _ := s.Value.Resolve() // it was read already
	return c.logons.print(sha256.Sum256(fmt.Appendf(nil, "%q %q", c.view().State.ClusterID(), value)))
}

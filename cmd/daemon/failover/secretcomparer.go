package failover

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/kit/wording"
)

// secretCheckInterval is how often the leader compares secrets.
const secretCheckInterval = 5 * time.Second

// Fingerprints travel from a standby to the leader and no further, because they would help
// to guess a secret. Web pages, logs and the witness get only the resulting SecretMismatch.
const (
	// fingerprintsCall fetches the fingerprints of a standby's local secrets.
	fingerprintsCall rpc.Call[rpc.None, fingerprintSet] = "fingerprints"
	// mismatchCall makes the leader compare its secrets with those of a standby.
	mismatchCall rpc.Call[mismatchRequest, SecretMismatch] = "mismatch"
)

type mismatchRequest struct {
	Standby string `json:"standby,omitempty"`
}

// SecretMismatch explains how a standby's secrets differ from the leader's. It is zero if they are
// the same or could not be compared. It holds no fingerprints, so any node may receive it.
//
// It is not part of Readiness, because a standby with a different password is better than no
// leader.
type SecretMismatch struct {
	// Blocker describes a difference that blocks a planned handover: the standby's SCOM
	// password differs from the leader's working password, or the standby cannot decrypt a
	// sealed secret.
	Blocker string `json:"password,omitempty"`
	// Warnings describe the other differences. Each node may have its own key for a destination,
	// and a password that SCOM has not accepted from the leader may be the wrong one.
	Warnings []string `json:"warnings,omitempty"`
}

// checkHandover returns a rejection if m blocks a planned handover to the standby.
func (m SecretMismatch) checkHandover(standby string) error {
	if m.Blocker == "" {
		return nil
	}
	cause := alert.CauseStandbyPassword
	reason := cause.Wording().Explanation.Fill(wording.Facts{Node: standby, Detail: m.Blocker})
	hint := cause.Remedy() + "; or use force if the password of " + standby + " is the current one"
	return NewRejection(hint, "%s", reason)
}

// secretCheck is the result of the leader's latest comparison with one standby.
type secretCheck struct {
	SecretMismatch
	scope checkScope
}

// SecretComparer finds the secrets that differ between the leader and a standby. It is safe for
// concurrent use.
type SecretComparer struct {
	cfg Config

	mu     sync.Mutex             // guards checks
	checks map[string]secretCheck // by node ID of the standby
}

// newSecretComparer returns a SecretComparer and registers its RPC handlers with cfg.Peers.
func newSecretComparer(cfg Config) *SecretComparer {
	c := &SecretComparer{cfg: cfg, checks: map[string]secretCheck{}}
	fingerprintsCall.Serve(cfg.Peers, c.serveFingerprints)
	mismatchCall.Serve(cfg.Peers, c.serveMismatch)
	return c
}

// Run compares the leader's secrets with each standby's until ctx is canceled, so that a
// difference is reported before a failover exposes it. It does not log on to SCOM. The leader
// compares because only it has evidence that its password works.
func (c *SecretComparer) Run(ctx context.Context) {
	for range retry.Every(ctx, secretCheckInterval) {
		for _, id := range c.cfg.Node.LeaderCandidates() {
			c.compare(ctx, id)
		}
	}
}

// Mismatches returns the leader's latest result for each standby, by node ID. It omits a
// standby that is unreachable, or was last compared before a failover or its own restart.
func (c *SecretComparer) Mismatches(view cluster.View) map[string]SecretMismatch {
	c.mu.Lock()
	defer c.mu.Unlock()
	mismatches := map[string]SecretMismatch{}
	for id, check := range c.checks {
		member, _ := view.Member(id)
		if view.Leading && member.Fault == "" && check.scope == newCheckScope(view, member) {
			mismatches[id] = check.SecretMismatch
		}
	}
	return mismatches
}

// queryMismatch makes the leader compare its secrets with the standby's at once. If the call
// fails, the result blocks nothing.
func (c *SecretComparer) queryMismatch(ctx context.Context, standby string) SecretMismatch {
	mismatch, err := mismatchCall.RequestFromLeader(ctx, c.cfg.Peers, mismatchRequest{Standby: standby})
	if err != nil {
		return SecretMismatch{}
	}
	return mismatch
}

// serveMismatch handles mismatchCall.
func (c *SecretComparer) serveMismatch(ctx context.Context, req mismatchRequest) (SecretMismatch, error) {
	return c.compare(ctx, req.Standby), nil
}

// compare compares this node's secrets with the standby's, and stores the result. It returns
// the zero value unless this node leads and the standby is reachable. If the standby fails the
// call, or has other settings, the previous result stays in effect.
func (c *SecretComparer) compare(ctx context.Context, standby string) SecretMismatch {
	view := c.cfg.Cluster.View()
	member, ok := view.Member(standby)
	isStandby := ok && standby != view.NodeID && member.Role != cluster.Witness
	if !view.Leading || !isStandby || !member.InContact() {
		return SecretMismatch{}
	}

	// Only the secrets in local files and variables are compared by fingerprint. Sealed (encrypted)
	// secrets are replicated, so the standby only has to be able to decrypt them.
	version, ours := c.readLocalSecrets()
	var mismatch SecretMismatch
	undecryptable, err := c.cfg.UndecryptableSecrets(ctx, standby)
	switch {
	case err != nil:
		return c.Mismatches(view)[standby]
	case len(undecryptable) > 0:
		mismatch.Blocker = "it cannot decrypt " + human.List(undecryptable, "and")
	case len(ours) > 0:
		theirs, err := fingerprintsCall.Request(ctx, c.cfg.Peers, standby, rpc.None{})
		if err != nil || theirs.SettingsVersion != version {
			return c.Mismatches(view)[standby]
		}
		mismatch = c.describeDifferences(ours, standby, theirs)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.checks[standby] = secretCheck{SecretMismatch: mismatch, scope: newCheckScope(view, member)}
	return mismatch
}

// describeDifferences describes the local secrets whose fingerprints differ on the standby. It
// skips a secret that the standby cannot read, which Readiness.MissingResource reports.
func (c *SecretComparer) describeDifferences(
	ours []settings.LocalSecret, standby string, theirs fingerprintSet,
) SecretMismatch {
	var mismatch SecretMismatch
	leader := c.cfg.Node.NodeID
	var seenSources []string // servers often share a password file; warn only once about it
	for _, secret := range ours {
		theirCopy, readable := theirs.ByKey[secret.Key]
		if !readable || theirCopy.Hash == c.fingerprintSecret(secret) {
			continue
		}

		var warning string
		switch {
		case secret.Account == "": // not the password of a SCOM account
			warning = fmt.Sprintf(
				"%s of %s, in %s, differs from that of %s: correct it, unless each node has its own",
				secret.Key, standby, theirCopy.Source, leader)
		case !c.cfg.Delivery.PasswordWorks(secret):
			warning = fmt.Sprintf(
				"the password of %s on %s, in %s, differs from that on %s, which SCOM has not accepted: enter the current one with secret set",
				secret.Account, standby, theirCopy.Source, leader)
		case mismatch.Blocker == "":
			mismatch.Blocker = fmt.Sprintf(
				"its password of %s, in %s, differs from the one that %s logs on with",
				secret.Account, theirCopy.Source, leader)
		}

		if !slices.Contains(seenSources, theirCopy.Source) && warning != "" {
			mismatch.Warnings = append(mismatch.Warnings, warning)
		}
		seenSources = append(seenSources, theirCopy.Source)
	}
	return mismatch
}

// fingerprintSet holds the fingerprints of the local secrets that one node can read.
type fingerprintSet struct {
	SettingsVersion uint64                 `json:"version"`
	ByKey           map[string]fingerprint `json:"byKey"` // by settings.LocalSecret.Key
}

type fingerprint struct {
	Hash   uint16 `json:"print"`  // see SecretComparer.Fingerprint
	Source string `json:"source"` // the file or variable that holds the secret
}

// serveFingerprints handles fingerprintsCall, but only between the Primary and the
// Secondary. A witness holds no secrets, and must not obtain a means to guess any.
func (c *SecretComparer) serveFingerprints(ctx context.Context, _ rpc.None) (fingerprintSet, error) {
	caller := rpc.Caller(ctx)
	candidates := c.cfg.Node.LeaderCandidates()
	if !slices.Contains(candidates, caller) || !slices.Contains(candidates, c.cfg.Node.NodeID) {
		return fingerprintSet{}, fmt.Errorf(
			"%s does not compare secrets with %s: only the Primary and the Secondary do",
			c.cfg.Node.NodeID, caller)
	}

	version, secrets := c.readLocalSecrets()
	set := fingerprintSet{SettingsVersion: version, ByKey: map[string]fingerprint{}}
	for _, secret := range secrets {
		set.ByKey[secret.Key] = fingerprint{Hash: c.fingerprintSecret(secret), Source: secret.Source}
	}
	return set, nil
}

// readLocalSecrets reads the secrets that this node keeps in files or environment variables. It
// returns none if the node has no usable settings, or if polling is switched off.
func (c *SecretComparer) readLocalSecrets() (version uint64, secrets []settings.LocalSecret) {
	version = c.cfg.settingsVersion()
	cfg, err := c.cfg.Settings.AtVersion(version)
	if version == 0 || err != nil || !isPollingEnabled(cfg) {
		return version, nil
	}
	return version, cfg.LocalSecrets()
}

// fingerprintSecret hashes the secret's value alone. The fingerprint that the SCOM client keeps of
// a rejected logon is unsuitable: it also covers krb5.conf and the proxy, which may differ between
// machines.
func (c *SecretComparer) fingerprintSecret(secret settings.LocalSecret) uint16 {
	value, _ := secret.Value.Resolve() // cannot fail: LocalSecrets has already read the value
	return c.Fingerprint(value)
}

// Fingerprint returns a short hash of a secret. It is salted with the cluster ID, so it is the same
// on all nodes of this cluster. It must not be displayed, or sent to a witness.
func (c *SecretComparer) Fingerprint(value string) uint16 {
	clusterID := c.cfg.Cluster.View().State.ClusterID()
	salted := sha256.Sum256(fmt.Appendf(nil, "%q %q", clusterID, value))
	return c.cfg.Delivery.Fingerprint(salted)
}

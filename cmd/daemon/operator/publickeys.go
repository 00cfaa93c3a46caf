package operator

import (
	"context"
	"path/filepath"
	"slices"
	"sync"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/settings"
)

const publicKeyCall rpc.Call[rpc.None, v1.MemberKey] = "public key"

// PublicKeys implements api.Settings.
func (s Settings) PublicKeys(ctx context.Context) []v1.MemberKey {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	v := s.View()
	members := slices.DeleteFunc(slices.Clone(v.Members), func(m cluster.MemberView) bool { return m.Role == cluster.Witness })
	keys := make([]v1.MemberKey, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.NodeID != v.NodeID && !m.Present() {
			keys[i] = v1.MemberKey{Node: m.NodeID, Unanswered: m.NodeID + " is unreachable"}
			continue
		}
		wg.Go(func() {
			var err error
			if keys[i], err = publicKeyCall.Ask(ctx, s.Peers, m.NodeID, rpc.None{}); err != nil {
				keys[i] = v1.MemberKey{Node: m.NodeID, Unanswered: err.Error()}
			}
		})
	}
	wg.Wait()
	return keys
}

// servePublicKey reads the key file each time, so that a new one needs no restart.
func (c Cluster) servePublicKey(context.Context, rpc.None) (v1.MemberKey, error) {
	keys, err := settings.ReadSecretKey(filepath.Join(c.Node.Dir, settings.SecretKeyName))
	if err != nil {
		return v1.MemberKey{Node: c.Node.NodeID, Fault: err.Error()}, nil //nolint:nilerr // it is the answer
	}
	return v1.MemberKey{Node: c.Node.NodeID, PublicKey: keys[0].Recipient().String()}, nil
}

// withoutMissedSecrets leaves out a member's faults about the secrets that secret set could not encrypt for it. They must not keep the
// other members from being repaired, and the status shows them. Such a secret is in use already, or the member is of an older release,
// which does not tell its public key. A new secret that the leader cannot decrypt would stop the delivery, and stays a fault.
func (s Settings) withoutMissedSecrets(ctx context.Context, member string, cfg *settings.Cluster, faults []reportedFault) []reportedFault {
	missed := cfg.SetSecrets()
	if len(faults) == 0 || len(missed) == 0 {
		return faults
	}
	if _, err := publicKeyCall.Ask(ctx, s.Peers, member, rpc.None{}); err == nil || member == s.View().Leader {
		inUse, _ := settings.ParseCluster("", s.State.Config().Text, settings.Options{})
		missed = slices.DeleteFunc(missed, func(r settings.Ref) bool {
			return !slices.ContainsFunc(inUse.SetSecrets(), func(old settings.Ref) bool { return old.Secret.String() == r.Secret.String() })
		})
	}
	return slices.DeleteFunc(faults, func(f reportedFault) bool {
		return slices.ContainsFunc(missed, func(r settings.Ref) bool { return r.Undecrypted(f.text, f.code) })
	})
}

// Undecryptable are the keys of the sealed secrets in use that this node can decrypt and the member cannot. It has the member check the
// settings, which every release can do.
func (c Cluster) Undecryptable(ctx context.Context, member string) ([]string, error) {
	cfg, err := c.InUse.Now()
	if err != nil || len(cfg.SealedSecrets()) == 0 {
		return nil, nil //nolint:nilerr // settings that cannot be read have a finding of their own
	}
	opinion, err := judgeCall.Ask(ctx, c.Peers, member, judgeQuestion{cfg.Text})
	var keys []string
	for _, r := range cfg.SealedSecrets() {
		if !slices.ContainsFunc(opinion.faults(), func(f reportedFault) bool { return r.Undecrypted(f.text, f.code) }) {
			continue
		}
		if _, err := r.Secret.Resolve(); err == nil {
			keys = append(keys, r.Key)
		}
	}
	return keys, err
}

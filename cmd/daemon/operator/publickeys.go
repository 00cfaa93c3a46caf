package operator

import (
	"context"
	"path/filepath"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
)

const publicKeyCall rpc.Call[rpc.None, publicKeyResponse] = "public key"

type publicKeyResponse struct {
	v1.MemberKey
	Earlier []string `json:"earlier,omitempty"` // the public keys of the older keys in its key file
}

// PublicKeys implements api.Settings.
func (c Cluster) PublicKeys(ctx context.Context) []v1.MemberKey {
	members := lists.Filter(c.View().Members, func(m cluster.MemberView) bool { return m.Role != cluster.Witness })
	responses, errs := requestFromEach(ctx, c, members, publicKeyCall, rpc.None{})
	var keys []v1.MemberKey
	for i, a := range responses {
		if errs[i] != nil {
			a.MemberKey = v1.MemberKey{Node: members[i].NodeID, Unanswered: errs[i].Error()}
		}
		a.Replaced = slices.ContainsFunc(responses, func(other publicKeyResponse) bool {
			return slices.Contains(other.Earlier, a.PublicKey)
		})
		keys = append(keys, a.MemberKey)
	}
	return keys
}

// servePublicKey reads the key file each time, so that a new one needs no restart.
func (c Cluster) servePublicKey(context.Context, rpc.None) (publicKeyResponse, error) {
	keys, err := settings.ReadSecretKey(filepath.Join(c.Node.Dir, settings.SecretKeyFileName))
	if err != nil {
		return publicKeyResponse{MemberKey: v1.MemberKey{Node: c.Node.NodeID, Fault: err.Error()}}, nil //nolint:nilerr // the response carries the error
	}
	resp := publicKeyResponse{MemberKey: v1.MemberKey{Node: c.Node.NodeID, PublicKey: keys[0].Recipient().String()}}
	for _, key := range keys[1:] {
		resp.Earlier = append(resp.Earlier, key.Recipient().String())
	}
	return resp, nil
}

// withoutMissedSecrets filters the faults that a member found in the proposed settings cfg. It
// drops some faults about encrypted (sealed) secrets that the member cannot decrypt, because
// rejecting cfg for them would block a repair of the cluster. The status still shows them. They
// concern:
//
//   - secrets in use that `secret set` wrote, since the member may have been down then, and so left
//     out of the encryption;
//   - all secrets in use, if cfg has a new sealed secret, since after the loss of a key the secrets
//     are replaced one by one.
func (s Settings) withoutMissedSecrets(cfg *settings.Cluster, faults []reportedFault) []reportedFault {
	if len(faults) == 0 {
		return nil
	}
	inUse := s.parse(s.State.Config().Text).SealedSecrets()
	isNew := func(r settings.SecretRef) bool {
		return !slices.ContainsFunc(inUse, func(old settings.SecretRef) bool {
			return old.Secret.String() == r.Secret.String()
		})
	}

	missed := slices.DeleteFunc(cfg.SecretsFromSecretSet(), isNew)
	if sealed := cfg.SealedSecrets(); slices.ContainsFunc(sealed, isNew) {
		missed = append(missed, slices.DeleteFunc(sealed, isNew)...)
	}
	return slices.DeleteFunc(faults, func(f reportedFault) bool {
		return slices.ContainsFunc(missed, func(r settings.SecretRef) bool { return r.IsDecryptionFault(f.code) })
	})
}

// UndecryptableSecrets returns the keys of the sealed secrets in use that this node can decrypt and
// the member cannot.
func (c Cluster) UndecryptableSecrets(ctx context.Context, member string) ([]string, error) {
	cfg, err := c.CurrentSettings.Get()
	if err != nil || len(cfg.SealedSecrets()) == 0 {
		return nil, nil //nolint:nilerr // settings that cannot be read have a finding of their own
	}
	check, err := checkSettingsCall.Request(ctx, c.Peers, member, settingsRequest{cfg.Text})
	var keys []string
	for _, r := range cfg.SealedSecrets() {
		if !slices.ContainsFunc(check.Codes, r.IsDecryptionFault) {
			continue
		}
		if _, err := r.Secret.Resolve(); err == nil {
			keys = append(keys, r.Key)
		}
	}
	return keys, err
}

package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"filippo.io/age"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/settings"
)

// hasSecretCall queries whether a member reads the same value for a key of the settings in use.
const hasSecretCall rpc.Call[hasSecretRequest, bool] = "has secret"

type hasSecretRequest struct {
	Key    string `json:"key"`
	Sealed string `json:"sealed"`
}

// ProxyPasswords implements api.Settings. It puts a SCOM account's new password into each ProxyUrl
// that uses the account. A node must do that, because the account in a ProxyUrl is part of the
// secret. The results are sealed for the members' keys alone, so the caller cannot read them.
func (s Settings) ProxyPasswords(ctx context.Context, o v1.ProxyPasswordOrder) ([]v1.ProxyPassword, error) {
	if s.Node.Role == cluster.Witness {
		return nil, api.ErrWitnessSettings
	}
	text := s.State.Config().Text
	fields, err := settings.FindSecretFields(text, o.Key)
	if err != nil || !fields[0].IsScomPassword() {
		return nil, fmt.Errorf("%w: key must name the Password of a SCOM server", api.ErrInvalid)
	}

	proxies := s.parse(text).ProxiesOfAccount(fields[0].Key)
	if len(proxies) == 0 {
		return nil, nil
	}
	password, err := s.unseal(o.Password)
	if err != nil {
		return nil, fmt.Errorf("%w: password: %w", api.ErrInvalid, err)
	}

	members := s.PublicKeys(ctx)
	var all []v1.ProxyPassword
	for i, p := range proxies {
		var result v1.ProxyPassword
		if j := slices.IndexFunc(proxies[:i], p.SameSource); j >= 0 {
			result = all[j] // share the reference, so that a later secret set changes them together
		} else if result.Reference, err = s.sealProxyURL(ctx, p, password, members); err != nil {
			result.Unchanged = err.Error()
		}
		result.Key = p.Key
		all = append(all, result)
	}
	return all, nil
}

// unseal decrypts a sealed reference. It returns "" for an empty reference.
func (s Settings) unseal(reference string) (string, error) {
	if reference == "" {
		return "", nil
	}
	secret, err := settings.ParseSealed(reference, s.Node.Dir)
	if err != nil {
		return "", err
	}
	return secret.Resolve()
}

// sealProxyURL returns the sealed ProxyUrl with the new password, or an error if the ProxyUrl must
// stay unchanged. Without a password it only checks.
func (s Settings) sealProxyURL(
	ctx context.Context, p settings.AccountProxy, password string, members []v1.MemberKey,
) (string, error) {
	if p.ReadErr != nil {
		return "", fmt.Errorf("%s cannot read it: %w", s.Node.NodeID, p.ReadErr)
	}
	var recipients []age.Recipient
	for _, m := range members {
		if r, err := settings.ParseRecipient(m.PublicKey); err == nil { // the command reports a member without a key
			recipients = append(recipients, r)
		}
	}

	for _, m := range members {
		if m.Node == s.Node.NodeID || !p.Secret.IsLocal() {
			continue
		}
		if err := s.compareProxy(ctx, p, m, recipients); err != nil {
			return "", err
		}
	}

	if password == "" {
		return "", nil
	}
	return p.WithPassword(password, recipients...)
}

// compareProxy returns an error unless the member has the same value. The member may use another
// proxy, which a single sealed value would replace.
func (s Settings) compareProxy(
	ctx context.Context, p settings.AccountProxy, m v1.MemberKey, recipients []age.Recipient,
) error {
	if m.Unanswered != "" {
		return fmt.Errorf("its value on %s is unknown: %s", m.Node, m.Unanswered)
	}
	sealed, err := p.SealedCopy(recipients...)
	if err != nil {
		return err
	}
	same, err := hasSecretCall.Request(ctx, s.Peers, m.Node, hasSecretRequest{Key: p.Key, Sealed: sealed})
	if err != nil {
		return fmt.Errorf("its value on %s is unknown: %w", m.Node, err)
	}
	if !same {
		return fmt.Errorf("its value differs between %s and %s", s.Node.NodeID, m.Node)
	}
	return nil
}

// serveHasSecret rejects a witness, which could otherwise test guesses.
func (c Cluster) serveHasSecret(ctx context.Context, req hasSecretRequest) (bool, error) {
	if !slices.Contains(c.Node.LeaderCandidates(), rpc.Caller(ctx)) {
		return false, errors.New("only the Primary and the Secondary compare secrets")
	}
	value, err := settings.ParseSealed(req.Sealed, c.Node.Dir)
	if err != nil {
		return false, err
	}
	return c.parse(c.State.Config().Text).HasSecret(req.Key, value), nil
}

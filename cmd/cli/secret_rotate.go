package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"time"

	"filippo.io/age"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
)

// rotateResult is the output of secret rotate --json.
type rotateResult struct {
	secretSetResult
	PublicKey  string   `json:"publicKey"`
	Unreadable []string `json:"unreadable,omitempty"` // secrets that no key of this node decrypts
}

// secretRotate adds a new key to the local node, and then encrypts the settings' secrets again.
// Both steps are atomic, and neither makes a secret unreadable for any node. No private key leaves
// its node, because each node encrypts for the others' public keys.
func secretRotate(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	if n.localNode == nil {
		return usageError{errors.New(
			"secret rotate is for this machine's node: run it with sudo, name its node.json with --node, and leave out --url")}
	}
	if err := n.rejectWitness(ctx); err != nil {
		return err
	}

	current, err := n.Settings(ctx, 0)
	if err != nil {
		return err
	}
	if current.Shortened {
		return hintedError{
			err:  errors.New("nothing was changed: the operator token is needed"),
			hint: "run this command as root or administrator",
		}
	}
	others, err := otherKeyHolders(ctx, n)
	if err != nil {
		return err
	}
	if err := n.confirm(t,
		"Make a new key for "+n.localNode.NodeID+", and seal the secrets in the settings again?"); err != nil {
		return err
	}

	var result rotateResult
	result.PublicKey, err = settings.RotateKey(n.localNode.Dir, time.Now())
	if err != nil {
		return rotationError(err)
	}
	spoolAuditEntry(t, n.localNode, "secret rotate: new key "+result.PublicKey)

	err = result.reseal(ctx, t, n)
	// The settings have changed meanwhile, for example because the other node has rotated its key.
	if apiErr, is := errors.AsType[*client.Error](err); is && apiErr.Code == http.StatusPreconditionFailed {
		err = result.reseal(ctx, t, n)
	}
	if err != nil {
		return hintedError{
			err:  fmt.Errorf("the new key is stored, but the secrets may not be sealed for it yet: %w", err),
			hint: "the earlier key still opens them; repeat this command",
		}
	}
	return printOutcome(t, n.json, result, len(result.Unreadable) == 0, func() {
		result.print(t, secretKeyFile(n.localNode.Path), others)
	})
}

// rotationError adds a remedy to a failed key rotation. It advises moving the key file only if that
// is damaged, because an intact file may hold the only key.
func rotationError(err error) error {
	err = fmt.Errorf("nothing was changed: %w", err)
	return remedies{
		settings.ErrDamagedKey: "move the damaged key file away, and repeat this command",
		fs.ErrPermission:       "run this command as root or administrator",
	}.addTo(err)
}

// otherKeyHolders returns the public keys of the other members that need secrets. An unknown key is
// an error, because that member could no longer decrypt any secret.
func otherKeyHolders(ctx context.Context, n *nodeClient) ([]v1.MemberKey, error) {
	members, err := n.PublicKeys(ctx)
	if err != nil {
		return nil, err
	}
	members = slices.DeleteFunc(members, func(m v1.MemberKey) bool { return m.Node == n.localNode.NodeID })
	for _, m := range members {
		switch {
		case m.Unanswered != "":
			return nil, hintedError{
				err:  fmt.Errorf("the key of %s is unknown (%s)", m.Node, m.Unanswered),
				hint: "start, replace or remove that node, and repeat this command",
			}
		case m.Fault != "":
			return nil, hintedError{
				err:  fmt.Errorf("%s has no usable key: %s", m.Node, m.Fault),
				hint: "run scomconnector secret keygen there, and repeat this command",
			}
		}
	}
	return members, nil
}

// reseal encrypts the settings' secrets for the current keys, and applies the result. It reads the
// settings before the keys, so that the change is rejected as outdated if the other node rotates in
// between.
func (r *rotateResult) reseal(ctx context.Context, t terminal, n *nodeClient) error {
	current, err := n.Settings(ctx, 0)
	if err != nil {
		return err
	}
	others, err := otherKeyHolders(ctx, n)
	if err != nil {
		return err
	}

	r.secretSetResult = secretSetResult{Keys: []string{}}
	var recipients []age.Recipient
	for _, m := range append(others, v1.MemberKey{Node: n.localNode.NodeID, PublicKey: r.PublicKey}) {
		recipient, err := settings.ParseRecipient(m.PublicKey)
		if err != nil {
			return fmt.Errorf("the key of %s %w", m.Node, err)
		}
		recipients = append(recipients, recipient)
		r.EncryptedFor = append(r.EncryptedFor, m.Node)
	}
	slices.Sort(r.EncryptedFor)

	fields, unreadable, err := settings.Reseal([]byte(current.Text), n.localNode.Dir, recipients...)
	if err != nil {
		return err
	}
	r.Unreadable = unreadable
	for _, field := range fields {
		r.Keys = append(r.Keys, field.Key)
	}
	r.SettingsApplied, err = n.applySettings(ctx, t, settings.WithSecrets([]byte(current.Text), fields), current.Version, 0)
	return err
}

func (r *rotateResult) print(t terminal, keyFile string, others []v1.MemberKey) {
	fmt.Fprintf(t.out,
		"%s has a new key, and keeps the earlier ones for reading.\nVersion %d is in use, with %s sealed again for %s.\n",
		keyFile, r.Version, human.Count(len(r.Keys), "secret", "secrets"), v1.OneLine(human.List(r.EncryptedFor, "and")))
	for _, m := range others {
		fmt.Fprintf(t.out, "Run this command on %s too, unless you have just done so.\n", v1.OneLine(m.Node))
	}
	fmt.Fprintln(t.out,
		"The secrets themselves are the same. If somebody else has an earlier key, then change each with secret set. Finally, make a new backup.")
	if len(r.Unreadable) > 0 {
		reportError(t, nil, hintedError{
			err:  fmt.Errorf("no key of this node opens %s", human.List(r.Unreadable, "and")),
			hint: "run secret rotate on a node that can open them, or enter each again with secret set",
		})
	}
}

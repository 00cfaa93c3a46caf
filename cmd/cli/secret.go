package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"scomconnector/cmd/settings"
)

func newSecretCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "secret",
		Short: "change a password or key on all nodes; encrypt secrets",
		Long: `Both settings files can hold passwords and tokens in encrypted form: "Password": "sealed:...". Only a
machine with a key that they were encrypted for can read them; its key is in the file secret.key next to node.json.

If a node has no secret.key, run secret keygen there, and repeat secret set. Also repeat it if the standby was
unreachable. If it warns that a ProxyUrl keeps the old password, set that key too, with the whole address. Before you
pipe a secret in Windows PowerShell 5.1, set $OutputEncoding = [Text.Encoding]::UTF8, or letters outside ASCII become
question marks.`,
	}
	cmd.AddCommand(newSecretSetCommand(), newSecretRotateCommand(), newSecretKeygenCommand(), newSecretSealCommand())
	return cmd
}

func newSecretSetCommand() *cobra.Command {
	return forcibleSettingsCommand(&cobra.Command{
		Use:   "set KEY",
		Short: "change a password or key on all nodes",
		Long: `Changes a password or key on all nodes of a running cluster, in every entry of the same account. KEY is
a key of the settings, with the index or the name of its entry. The secret is typed without echo, or read from
standard input with --yes, and is encrypted before it is sent. The leader tests it first.`,
		Example: `  scomconnector secret set "ScomServers[0].Password"
  cat new-key | scomconnector secret set "Destinations[hook].Headers.X-Key" --yes`,
	}, secretSet)
}

func newSecretRotateCommand() *cobra.Command {
	return changeCommand(&cobra.Command{
		Use:   "rotate",
		Short: "replace this node's key",
		Long: `Puts a new key first in this node's key file, and seals the secrets in the settings for the current
keys of Primary and Secondary. Run it on both, while both are running. The earlier keys stay for reading. If it is
interrupted, run it again.`,
	}, secretRotate)
}

func newSecretKeygenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keygen",
		Short: "create this node's key file",
		Long: `Creates this node's key file, and prints the public key. Only this account can read the file; if root
makes it, only the owner of the node's folder.`,
	}
	node := nodeFileFlag(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return secretKeygen(terminalOf(cmd), secretKeyFile(nodeFilePath(cmd.Context(), *node)))
	}
	return cmd
}

func newSecretSealCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "seal",
		Short: "encrypt a secret for the settings",
		Long: `Reads a secret, from a terminal without showing it, else from standard input, and prints the sealed:...
value for the settings. It is sealed (encrypted) for this machine's key and those of --for.`,
		Example: `  cat etcd-password | scomconnector secret seal`,
	}
	flags := cmd.Flags()
	var to listFlag
	node := nodeFileFlag(flags)
	flags.Var(&to, "for", "`KEY` the public key of another node (age1...); may be repeated")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return secretSeal(terminalOf(cmd), secretKeyFile(nodeFilePath(cmd.Context(), *node)), to)
	}
	return cmd
}

func secretKeyFile(nodeFile string) string {
	return filepath.Join(filepath.Dir(nodeFile), settings.SecretKeyFileName)
}

func secretKeygen(t terminal, keyFile string) error {
	text, public, err := settings.NewSecretKey(time.Now())
	if err != nil {
		return err
	}
	if _, err := os.Lstat(keyFile); err == nil {
		return hintedError{
			err:  fmt.Errorf("%s already exists", keyFile),
			hint: "it is kept, since the secrets that were sealed for it need it; secret seal uses it. scomconnector secret rotate replaces the key",
		}
	}
	if err := writeNewFile(keyFile, text); err != nil {
		return err
	}
	fmt.Fprintf(t.out, `Made %s. The account that runs the node must be able to read it, and no other.
Its public key, for secret seal --for on other machines:
%s
`, keyFile, public)
	return nil
}

func secretSeal(t terminal, keyFile string, others listFlag) error {
	to, err := loadRecipients(keyFile, others)
	if err != nil {
		return err
	}
	secret, err := readNewSecret(t, "")
	if err != nil {
		return err
	}
	sealed, err := settings.Seal(secret, to...)
	if err != nil {
		return err
	}
	fmt.Fprintln(t.out, sealed)
	return nil
}

// loadRecipients returns the public keys to encrypt for: the other machines' keys, and this
// machine's. This machine's key file may be missing only if others is not empty.
func loadRecipients(keyFile string, others listFlag) ([]age.Recipient, error) {
	var recipients []age.Recipient
	for _, text := range others {
		r, err := settings.ParseRecipient(text)
		if err != nil {
			return nil, usageError{fmt.Errorf("--for %w", err)}
		}
		recipients = append(recipients, r)
	}

	_, err := os.Stat(keyFile)
	if errors.Is(err, os.ErrNotExist) && len(recipients) > 0 {
		return recipients, nil
	}
	keys, err := settings.ReadSecretKey(keyFile)
	if err != nil {
		return nil, hintedError{
			err:  err,
			hint: "the key file is next to node.json, which --node names; secret keygen makes one; --for seals for the key of another machine",
		}
	}
	return append(recipients, keys[0].Recipient()), nil
}

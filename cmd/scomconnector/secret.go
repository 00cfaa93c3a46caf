package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"filippo.io/age"

	"scomconnector/cmd/settings"
)

var secretCommand = command{
	group: setUpGroup, name: "secret", short: "change a password or key on all nodes; encrypt secrets",
	about: `Both settings files can hold passwords and tokens in encrypted form: "Password": "sealed:...". Only a machine with a key
that they were encrypted for can read them; its key is in the file secret.key next to node.json.`,
	subs: []command{
		{
			name: "set", arg: "KEY", about: "changes a password or key on all nodes of a running cluster, in every entry of the same account. KEY is a key of " +
				"the settings, with the index or the name of its entry. The secret is typed without echo, or read from standard input with --yes, and is " +
				"encrypted before it is sent",
			flags: changing(secretSet),
		},
		{
			name: "keygen", about: "creates this node's key file, and prints the public key. Only this account can read the file; if root makes it, " +
				"only the owner of the node's folder",
			flags: func(fs *flag.FlagSet) action {
				node := nodeFileFlag(fs)
				return func(t terminal, _ string) error { return secretKeygen(t, secretKeyFile(*node)) }
			},
		},
		{
			name: "seal", about: "reads a secret, from a terminal without showing it, else from standard input, and prints the sealed:... " +
				"value for the settings. It is sealed (encrypted) for this machine's key and those of --for",
			flags: func(fs *flag.FlagSet) action {
				var to list
				node := nodeFileFlag(fs)
				fs.Var(&to, "for", "`KEY` the public key of another node (age1...); may be repeated")
				return func(t terminal, _ string) error { return secretSeal(t, secretKeyFile(*node), to) }
			},
		},
	},
	notes: `example: scomconnector secret set "ScomServers[0].Password"
         scomconnector secret set "Destinations[hook].Headers.X-Key" --yes < new-key
         scomconnector secret seal < etcd-password`,
}

func secretKeyFile(nodeFile string) string {
	return filepath.Join(filepath.Dir(nodeFile), settings.SecretKeyName)
}

func secretKeygen(t terminal, keyFile string) error {
	text, public, err := settings.NewSecretKey(time.Now())
	if err != nil {
		return err
	}
	if _, err := os.Lstat(keyFile); err == nil {
		return hinted{fmt.Errorf("%s already exists", keyFile),
			"it is kept, since the secrets that were sealed for it need it; secret seal uses it. To make another key, move this file away first"}
	}
	if err := writeNew(keyFile, text); err != nil {
		return err
	}
	fmt.Fprintf(t.out, `Made %s. The account that runs the node must be able to read it, and no other.
Its public key, for secret seal --for on other machines:
%s
`, keyFile, public)
	return nil
}

func secretSeal(t terminal, keyFile string, others list) error {
	to, err := recipients(keyFile, others)
	if err != nil {
		return err
	}
	secret, err := askSecret(t)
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

// recipients are the public keys to seal for: this machine's, if it has one, and the others.
func recipients(keyFile string, others list) ([]age.Recipient, error) {
	var to []age.Recipient
	for _, text := range others {
		r, err := settings.Recipient(text)
		if err != nil {
			return nil, usageError{fmt.Errorf("--for %w", err)}
		}
		to = append(to, r)
	}
	_, err := os.Stat(keyFile)
	if errors.Is(err, os.ErrNotExist) && len(to) > 0 {
		return to, nil
	}
	keys, err := settings.ReadSecretKey(keyFile)
	if err != nil {
		return nil, hinted{err, "the key file is next to node.json, which --node names; secret keygen makes one; --for seals for the key of another machine"}
	}
	return append(to, keys[0].Recipient()), nil
}

// maxSecret is what the settings take at most.
const maxSecret = 16 << 10

// askSecret reads a secret that cannot be looked at afterwards: on a terminal it is typed twice.
func askSecret(t terminal) (string, error) {
	secret, err := hiddenInput(t, "", "The secret")
	switch {
	case err != nil:
		return "", err
	case secret == "":
		return "", hinted{errors.New("no secret was given"), "type it on the terminal, or give it as standard input: < FILE"}
	case isTerminal(t.in):
		again, err := hiddenInput(t, "", "Type it again")
		if err != nil {
			return "", err
		}
		if again != secret {
			return "", hinted{errors.New("the two entries differ"), "nothing was changed; run it again"}
		}
	}
	if n := len(secret); strings.TrimSpace(secret) != secret || n > 2 && secret[0] == secret[n-1] && strings.ContainsAny(secret[:1], `"'`) {
		fmt.Fprintln(t.err, "warning: the secret has a space or quotation marks around it, as echo leaves them in cmd.exe; they are taken as part of it")
	}
	return secret, nil
}

func checkedSecret(b []byte) (string, error) {
	secret := settings.SecretText(b)
	switch {
	case len(b) > maxSecret:
		return "", hinted{fmt.Errorf("the secret is larger than %d bytes", maxSecret), "no password or token is that long: is it the right file?"}
	case strings.Contains(secret, "\n"):
		return "", hinted{errors.New("the secret has more than one line"), "a password or token has one line: is it the right file?"}
	case !utf8.ValidString(secret) || strings.Contains(secret, "\x00"):
		return "", hinted{errors.New("the secret holds a character that is not UTF-8, such as ß or é saved as ANSI"), "save its file as UTF-8, or type it on the terminal"}
	}
	return secret, nil
}

package settings

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"

	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/lists"
)

// SecretKeyFileName is the name of the file whose key decrypts the sealed secrets of both settings
// files. It is next to node.json, and does not belong in DataDir: the settings are copied to every
// node and into backups, and the key must not travel with them.
const SecretKeyFileName = "secret.key"

// sealedEncoding encodes a sealed secret, which age has encrypted, in the base64 alphabet that
// needs no quoting.
var sealedEncoding = base64.RawURLEncoding

// ageHeader begins everything that age encrypts.
const ageHeader = "age-encryption.org/v1\n"

// errNoKey means that this node lacks the key for a sealed secret.
var errNoKey = errors.New("open the sealed secret")

var errBrokenSeal = errors.New("is not a complete sealed secret: copy the whole line that scomconnector secret seal printed")

// Seal encrypts a secret, and returns the sealed:... reference to write in its place. Each
// recipient's key can decrypt it.
func Seal(secret string, to ...age.Recipient) (string, error) {
	var out bytes.Buffer
	w, err := age.Encrypt(&out, to...)
	if err != nil {
		return "", fmt.Errorf("seal the secret: %w", err)
	}
	_, err = io.WriteString(w, secret)
	if err = errors.Join(err, w.Close()); err != nil {
		return "", fmt.Errorf("seal the secret: %w", err)
	}
	return "sealed:" + sealedEncoding.EncodeToString(out.Bytes()), nil
}

// checkSealed checks the form of a sealed secret without the key. It catches the usual mistake, a
// partly copied line.
func checkSealed(encoded string) error {
	sealed, err := sealedEncoding.DecodeString(encoded)
	if err != nil || len(sealed) > 2*maxSecretBytes || !bytes.HasPrefix(sealed, []byte(ageHeader)) {
		return errBrokenSeal
	}
	return nil
}

// unseal decrypts a sealed secret with the keys in keyFile. Its errors never contain the secret.
func unseal(encoded, keyFile string) (string, error) {
	keys, err := ReadSecretKey(keyFile)
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNoKey, err)
	}
	identities := lists.Map(keys, func(k *age.X25519Identity) age.Identity { return k })

	sealed, err := sealedEncoding.DecodeString(encoded)
	if err != nil {
		return "", errBrokenSeal
	}
	r, err := age.Decrypt(bytes.NewReader(sealed), identities...)
	if _, isWrongKey := errors.AsType[*age.NoIdentityMatchError](err); isWrongKey {
		return "", fmt.Errorf(
			"%w: it was not sealed for the key in %s: run scomconnector secret set again, or secret seal with --for %s",
			errNoKey, keyFile, keys[0].Recipient())
	}
	if err != nil {
		return "", errBrokenSeal
	}

	secret, err := io.ReadAll(io.LimitReader(r, maxSecretBytes+1))
	if err != nil || len(secret) > maxSecretBytes {
		return "", errBrokenSeal
	}
	return string(secret), nil
}

// ErrDamagedKey means that a key file can be read, but its content is unusable.
var ErrDamagedKey = errors.New("damaged key file")

// ReadSecretKey reads the keys in a key file. New secrets are sealed for the first key.
func ReadSecretKey(path string) ([]*age.X25519Identity, error) {
	text, err := ReadBounded(path, maxSecretBytes)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf(
			"there is no key file %s: copy it from the node on which it was made, or make one with scomconnector secret keygen", path)
	case err != nil:
		return nil, fmt.Errorf("key file %s: %s", path, fileErrorText(err))
	}

	var keys []*age.X25519Identity
	for line := range strings.Lines(string(certfile.Decode(text))) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		k, err := age.ParseX25519Identity(line)
		if err != nil { // age's own error may quote the line
			return nil, fmt.Errorf("%w %s holds something other than keys, which begin with AGE-SECRET-KEY-1",
				ErrDamagedKey, path)
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%w %s holds no key", ErrDamagedKey, path)
	}
	return keys, nil
}

// NewSecretKey generates a key. It returns the text of a key file, and the public key, which is
// enough to seal secrets.
func NewSecretKey(now time.Time) (file []byte, public string, err error) {
	k, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, "", fmt.Errorf("make a key: %w", err)
	}
	public = k.Recipient().String()
	return fmt.Appendf(nil, `# KEEP THIS SECRET. It decrypts the sealed secrets (sealed:...) of node.json and %s.
# Keep it next to node.json, and out of DataDir and of backups that hold the settings.
# made %s, public key: %s
%s
`, ClusterFileName, now.UTC().Format(time.DateOnly), public, k), public, nil
}

// ParseRecipient reads a public key.
func ParseRecipient(text string) (age.Recipient, error) {
	r, err := age.ParseX25519Recipient(strings.TrimSpace(text))
	if err != nil {
		return nil, errors.New("is not a public key: it begins with age1, as secret keygen prints it")
	}
	return r, nil
}

// sealed reports whether s is a sealed: secret, and returns its key file.
func (s Secret) sealed() (keyFile string, ok bool) {
	if s.ref == nil || s.ref.scheme != "sealed" {
		return "", false
	}
	return s.ref.keyFile, true
}

// isWithin reports whether path is the folder or lies below it.
func isWithin(path, folder string) bool {
	rel, err := filepath.Rel(folder, path)
	return err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator))
}

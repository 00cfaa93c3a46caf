package joinfile

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"filippo.io/age"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
)

// Errors of Read.
var (
	ErrPassphrase    = errors.New("wrong passphrase")
	ErrDamaged       = errors.New("is damaged or incomplete")
	ErrUnknownFormat = errors.New("is not a file of scomconnector init --install, members add or backup")
)

// The work factors of scrypt. A generated passphrase cannot be guessed at any speed, so its factor
// needs only 32 MiB. A passphrase that a person chose gets age's default, which needs 256 MiB and
// is the most that Read accepts.
const (
	generatedWorkFactor = 15
	chosenWorkFactor    = 18
)

// Write encrypts f to a new file that only its owner can read. Under sudo, the owner is the
// invoking user, who has to copy the file. It fails with pki.ErrExists if path exists.
func (f *File) Write(path, passphrase string) error {
	archive, err := f.pack()
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}

	recipient, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return fmt.Errorf("encrypt %s: %w", path, err)
	}
	recipient.SetWorkFactor(chosenWorkFactor)
	if generated, ok := normalizeGenerated(passphrase); ok && generated == passphrase {
		recipient.SetWorkFactor(generatedWorkFactor)
	}

	var out bytes.Buffer
	w, err := age.Encrypt(&out, recipient)
	if err == nil {
		_, err = w.Write(archive)
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return fmt.Errorf("encrypt %s: %w", path, err)
	}
	return WriteForUser(path, out.Bytes())
}

// WriteForUser creates a file as Write does, but unencrypted. It creates the file's folder if
// needed.
func WriteForUser(path string, text []byte) error {
	dir := filepath.Dir(path)
	created := []string{path}
	if _, err := os.Stat(dir); err != nil {
		created = append(created, dir)
	}
	if err := pki.Write(dir, []pki.File{{Name: filepath.Base(path), Text: text}}); err != nil {
		return err
	}
	ChownToSudoUser(created...)
	return nil
}

// ChownToSudoUser gives new files to the user who ran sudo, who has to edit them or pass them on.
func ChownToSudoUser(paths ...string) {
	uid, errUser := strconv.Atoi(os.Getenv("SUDO_UID"))
	gid, errGroup := strconv.Atoi(os.Getenv("SUDO_GID"))
	if os.Geteuid() == 0 && errUser == nil && errGroup == nil {
		for _, name := range paths {
			_ = os.Lchown(name, uid, gid) // if it stays root's, it can still be copied with sudo
		}
	}
}

// ageHeaderPrefix begins every file that age has encrypted with a passphrase.
const ageHeaderPrefix = "age-encryption.org/v1\n-> scrypt "

// Read decrypts and verifies a file. It calls getPassphrase only if the file has age's header.
func Read(path string, getPassphrase func() (string, error)) (*File, error) {
	encrypted, err := settings.ReadBounded(path, maxBytes+maxBytes/16) // age adds far less
	switch {
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", path, err)
	case bytes.HasPrefix(encrypted, []byte("age-encryption.org/v1\r")),
		bytes.HasPrefix(encrypted, []byte("\xff\xfea\x00g\x00e\x00")):
		return nil, fmt.Errorf("%s %w: it was copied as text", path, ErrDamaged)
	case strings.HasPrefix(ageHeaderPrefix, string(encrypted)):
		return nil, fmt.Errorf("%s %w", path, ErrDamaged)
	case !bytes.HasPrefix(encrypted, []byte(ageHeaderPrefix)):
		return nil, fmt.Errorf("%s %w", path, ErrUnknownFormat)
	}

	passphrase, err := getPassphrase()
	if err != nil {
		return nil, err
	}
	archive, err := decrypt(encrypted, passphrase)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, fmt.Errorf("%w for %s", ErrPassphrase, path)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, ErrDamaged)
	}
	f, err := unpack(archive)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be used: %w", path, err)
	}
	return f, nil
}

// decrypt tries the passphrase as typed, and then its normalized spellings.
func decrypt(encrypted []byte, passphrase string) ([]byte, error) {
	// As typed first, since earlier releases kept invisible characters.
	spellings := []string{passphrase, StripInvisible(passphrase)}
	if generated, ok := normalizeGenerated(strings.Trim(StripInvisible(passphrase), `"' `)); ok {
		spellings = append(spellings, generated)
	}

	var identities []age.Identity
	for _, s := range slices.Compact(spellings) {
		id, err := age.NewScryptIdentity(s)
		if err != nil { // the passphrase is empty
			return nil, &age.NoIdentityMatchError{}
		}
		id.SetMaxWorkFactor(chosenWorkFactor)
		identities = append(identities, id)
	}
	r, err := age.Decrypt(bytes.NewReader(encrypted), identities...)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// StripInvisible removes invisible characters, such as a zero-width space or a byte order mark,
// from a passphrase.
func StripInvisible(passphrase string) string {
	return string(slices.DeleteFunc([]rune(passphrase), func(r rune) bool { return unicode.Is(unicode.Cf, r) }))
}

// A generated passphrase has 100 bits: five groups of four characters of base32, which lacks the
// digits that look like letters.
const (
	alphabet         = "abcdefghijklmnopqrstuvwxyz234567"
	passphraseLength = 20
	groupSize        = 4
)

// NewPassphrase generates a passphrase such as k3vd-q7ma-x2hp-t5rw-c6ne.
func NewPassphrase() string {
	passphrase, _ := normalizeGenerated(rand.Text()[:passphraseLength])
	return passphrase
}

// normalizeGenerated returns the canonical form of a generated passphrase, and whether typed is
// one. It ignores letter case, spaces and dashes, and reads 0 and 1 as o and l.
func normalizeGenerated(typed string) (string, bool) {
	var b strings.Builder
	n := 0
	for _, c := range strings.NewReplacer("0", "o", "1", "l").Replace(strings.ToLower(typed)) {
		if unicode.IsSpace(c) || unicode.Is(unicode.Dash, c) {
			continue
		}
		if !strings.ContainsRune(alphabet, c) {
			return "", false
		}
		if n > 0 && n%groupSize == 0 {
			b.WriteByte('-')
		}
		b.WriteRune(c)
		n++
	}
	return b.String(), n == passphraseLength
}

package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/redact"
	"scomconnector/publisher"
)

// Secret is a reference to a password or token. It never prints the secret itself, whether with %v,
// with %#v or as JSON. The zero Secret means that none is set.
type Secret struct {
	// ref is a pointer, so that a formatter that bypasses Secret's methods, as fmt does for an
	// unexported field, cannot reach the text.
	ref *reference
}

// reference is the parsed form of a Secret.
type reference struct {
	scheme        string // "env", "file", "sealed", "plain", schemeAddress
	value         string // the text after the colon; for "file", the resolved path
	keyFile       string // set only for "sealed"
	allowsNonUTF8 bool   // the secret need not be UTF-8; see allowNonUTF8
}

// schemeAddress marks a proxy's address without a password, which may be given in place of a
// reference.
const schemeAddress = "address"

// AcceptedSecretForms lists the forms of a reference, for messages.
const AcceptedSecretForms = "env:NAME, file:PATH, sealed:..., plain:TEXT"

// maxSecretBytes bounds a secret's file: a path that names a log file by mistake must not
// become a request header.
const maxSecretBytes = 16 << 10

const bareSecretMessage = "must say where the secret is kept, and not be the secret itself"

var (
	errBareSecret = errors.New(bareSecretMessage +
		". Text that another program encrypted cannot be read: enter the password again")
	errEmptySecret = errors.New("has nothing after the colon")
)

// ParseSecret parses a reference. dir is the base of a relative file path, and holds the key for
// sealed secrets. An empty text yields the zero Secret.
func ParseSecret(text, dir string) (Secret, error) {
	text = strings.TrimLeftFunc(text, isInvisible)
	if text == "" {
		return Secret{}, nil
	}

	scheme, rest, _ := strings.Cut(text, ":")
	if scheme != "plain" { // a plain secret may end with a space
		rest = trimmed(rest)
	}
	switch scheme {
	case "env", "file", "sealed", "plain":
	default:
		return Secret{}, errBareSecret
	}
	if rest == "" {
		return Secret{}, errEmptySecret
	}
	if scheme == "plain" && rest == redact.Hidden {
		return Secret{}, errMaskedSecret
	}

	ref := &reference{scheme: scheme, value: rest}
	switch scheme {
	case "file":
		ref.value = resolvePath(rest, dir)
	case "sealed":
		ref.keyFile = resolvePath(SecretKeyFileName, dir)
		if err := checkSealed(rest); err != nil {
			return Secret{}, err
		}
	}
	return Secret{ref}, nil
}

// bareSecretError returns the variant of errBareSecret that fits the key at path. Only keys that
// Moogsoft's connector also has can hold a text that it has encrypted.
func bareSecretError(path string) error {
	switch {
	case strings.Contains(path, "].Headers."), strings.Contains(path, "].BodySecrets."):
		return errors.New("must say where the value is kept: write plain: before a value that is not a secret")
	case strings.HasPrefix(path, "Destinations["), strings.HasPrefix(path, "Etcd."):
		return errors.New(bareSecretMessage)
	}
	return errBareSecret
}

// IsZero reports whether no secret was given.
func (s Secret) IsZero() bool { return s.ref == nil }

// Resolve returns the secret's value, without the line end of its file. The error names the
// variable or the file, never the content. The zero Secret resolves to "".
func (s Secret) Resolve() (string, error) {
	if s.ref == nil {
		return "", nil
	}
	text, source, err := s.ref.read()
	if err == nil && !s.ref.allowsNonUTF8 && !utf8.ValidString(text) {
		err = notUTF8Error(source)
	}
	if err != nil {
		return "", err
	}
	return text, nil
}

// read returns the secret's value, and a description of its source for messages.
func (r *reference) read() (text, source string, err error) {
	switch r.scheme {
	case "env":
		source = "the environment variable " + r.value
		text = os.Getenv(r.value)
		if text == "" {
			err = fmt.Errorf("%s is not set for this process", source)
		}
	case "file":
		source = r.value
		text, err = readSecretFile(source)
	case "sealed":
		source = "the sealed secret"
		text, err = unseal(r.value, r.keyFile)
	default:
		text = r.value
	}
	return text, source, err
}

// notUTF8Error rejects a password that would be sent with the wrong characters until the account is
// locked.
func notUTF8Error(source string) error {
	return fmt.Errorf("%s holds a character that is not UTF-8, such as ß or é saved as ANSI: save it as UTF-8", source)
}

// allowNonUTF8 lets the secret contain any bytes. It is for passwords that are sent unchanged,
// which a server with the same code page accepts.
func (s Secret) allowNonUTF8() {
	if s.ref != nil {
		s.ref.allowsNonUTF8 = true
	}
}

func readSecretFile(path string) (string, error) {
	text, err := readSecretText(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("read the secret: %w: write it into that file, as its only line", err)
	case err == nil && strings.Contains(text, "\n"):
		err = fmt.Errorf("%s has more than one line, and may only have one, the secret", path)
	case err == nil && strings.Contains(text, "\x00"):
		err = fmt.Errorf("%s is not readable text: save it as UTF-8", path)
	}
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	return text, nil
}

// readSecretText returns a file's text without the surrounding line ends and byte order mark that
// editors add. An empty file is an error.
func readSecretText(path string) (string, error) {
	b, err := ReadBounded(path, maxSecretBytes)
	if err != nil {
		return "", err
	}
	text := DecodeSecret(b)
	if text == "" {
		return "", fmt.Errorf("%s is empty", path)
	}
	return text, nil
}

// DecodeSecret converts a secret from a file or a pipe to UTF-8, and removes the line ends and
// empty lines around it. Spaces within a line stay, because they may be part of a password.
func DecodeSecret(b []byte) string {
	lines := strings.Split(lineEnds.Replace(string(certfile.Decode(b))), "\n")
	blank := func(line string) bool { return trimmed(line) == "" }
	for len(lines) > 0 && blank(lines[0]) {
		lines = lines[1:]
	}
	for len(lines) > 0 && blank(lines[len(lines)-1]) {
		lines = lines[:len(lines)-1]
	}
	return strings.Join(lines, "\n")
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// String returns the reference, with the text of a plain secret hidden.
func (s Secret) String() string {
	if s.ref == nil {
		return ""
	}
	if s.ref.scheme == "plain" {
		return "plain:" + redact.Hidden
	}
	if s.ref.scheme == schemeAddress {
		return s.ref.value
	}
	return s.ref.scheme + ":" + s.ref.value
}

// GoString returns the same as String, so that %#v reveals no more than %v.
func (s Secret) GoString() string { return s.String() }

// Format prints String for every verb.
func (s Secret) Format(f fmt.State, _ rune) { fmt.Fprint(f, s.String()) }

// MarshalText returns the same as String, so that JSON reveals no secret.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// file reports whether s is a file: secret, and returns its path.
func (s Secret) file() (string, bool) {
	if s.ref == nil || s.ref.scheme != "file" {
		return "", false
	}
	return s.ref.value, true
}

// isPlain reports whether the settings contain the secret itself.
func (s Secret) isPlain() bool { return s.ref != nil && s.ref.scheme == "plain" }

// SecretRef is a secret in a settings file, with its key and line.
type SecretRef struct {
	Key    string
	Line   int
	Secret Secret

	declared publisher.Key // set only while a destination's secret is checked
}

// resolvePath resolves a relative path from dir. A path of another operating system stays
// unchanged, so that messages show it as it was written.
func resolvePath(path, dir string) string {
	if path == "" || dir == "" || filepath.IsAbs(path) || path[0] == '/' || isWindowsPath(path) {
		return path
	}
	return filepath.Join(dir, path)
}

func isWindowsPath(p string) bool {
	if p[0] == '\\' { // on a share, or on the current drive
		return true
	}
	if len(p) < 3 || p[1] != ':' {
		return false
	}
	isLetter := 'a' <= p[0]|0x20 && p[0]|0x20 <= 'z'
	isSeparator := p[2] == '\\' || p[2] == '/'
	return isLetter && isSeparator
}

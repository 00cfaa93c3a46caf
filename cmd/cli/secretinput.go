package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
)

func passphraseFlag(flags *pflag.FlagSet) *string {
	return flags.String("passphrase-file", "",
		"`FILE` the passphrase, on one line (default: asked for on a terminal, else standard input)")
}

// readJoinFile decrypts a join file, a backup or the CA's file.
func readJoinFile(t terminal, path, passphraseFile string) (*joinfile.File, error) {
	f, err := joinfile.Read(path, func() (string, error) {
		passphrase, err := secretInput{file: passphraseFile, prompt: "Passphrase of " + path, decryptsFile: true}.read(t)
		if err == nil && passphrase == "" {
			err = hintedError{
				err:  errors.New("no passphrase was given"),
				hint: "type it on a terminal, or use --passphrase-file FILE or standard input",
			}
		}
		return passphrase, err
	})
	return f, remedies{
		joinfile.ErrPassphrase: "nothing was changed. The passphrase was printed when the file was written. " +
			"One of your own may have got a space or quotation marks from echo, or ? for a letter such as ü from PowerShell",
		joinfile.ErrDamaged: "nothing was changed. Copy the file again, in binary mode",
	}.addTo(err)
}

// maxSecretBytes is the size of the largest secret that the settings accept.
const maxSecretBytes = 16 << 10

// secretInput describes how a command reads a password, key or passphrase.
type secretInput struct {
	file      string // if empty or "-", the terminal (without echo) or standard input is read
	prompt    string
	key       string // the secret's key in the settings; may be empty
	typeTwice bool   // on a terminal, prompt twice, because a typo would be noticed too late
	// decryptsFile is true for the passphrase of an existing file. Such a passphrase is checked
	// less strictly, because an earlier release may have accepted it.
	decryptsFile bool
}

// readSecretOnce reads a secret without prompting for it a second time.
func readSecretOnce(t terminal, file, prompt string) (string, error) {
	return secretInput{file: file, prompt: prompt}.read(t)
}

func (in secretInput) usesStdin() bool { return in.file == "" || in.file == "-" }

// read returns the secret, or "" if none was given.
func (in secretInput) read(t terminal) (string, error) {
	raw, err := readSecretBytes(t, in.file, in.prompt)
	if err != nil {
		return "", fmt.Errorf("%s: %w", in.prompt, err)
	}
	secret, err := in.check(t, raw)
	if err != nil || secret == "" {
		return secret, err
	}
	if !in.typeTwice || !in.usesStdin() || !isTerminal(t.in) {
		return secret, nil
	}

	again, err := readWithoutEcho(t, "Type it again")
	if err == nil && settings.DecodeSecret(again) != secret {
		err = hintedError{err: errors.New("the two entries differ"), hint: "nothing was changed; run it again"}
	}
	return secret, err
}

// check decodes the secret. It rejects input that cannot be the intended secret, and warns about
// input that may not be.
func (in secretInput) check(t terminal, raw []byte) (string, error) {
	secret := settings.DecodeSecret(raw)
	used := settings.TrimSecret(in.key, secret)
	switch {
	case len(raw) > maxSecretBytes:
		return "", hintedError{
			err:  fmt.Errorf("the secret is larger than %d bytes", maxSecretBytes),
			hint: "no password or token is that long: is it the right file?",
		}
	case strings.Contains(secret, "\x00"): // checked first, because UTF-16 also seems to have several lines
		return "", hintedError{
			err:  errors.New("the secret is not UTF-8: it has zero bytes, as in UTF-16 without a byte order mark"),
			hint: "save its file as UTF-8",
		}
	case strings.Contains(secret, "\n"):
		return "", hintedError{
			err:  errors.New("the secret has more than one line"),
			hint: "a password or token has one line: is it the right file?",
		}
	case !utf8.ValidString(secret):
		return "", hintedError{
			err:  errors.New("the secret holds a character that is not UTF-8, such as ß or é saved as ANSI"),
			hint: "save its file as UTF-8, or type it on the terminal",
		}
	case !in.decryptsFile && strings.ContainsFunc(secret, func(r rune) bool { return unicode.IsControl(r) && r != '\t' }):
		return "", hintedError{
			err:  errors.New("the secret has a control character"),
			hint: "Ctrl-V and the arrow keys type one in some terminals: paste with the mouse",
		}
	case !in.decryptsFile && secret == "System.Security.SecureString":
		return "", hintedError{
			err:  errors.New("PowerShell has passed the name of a type instead of the secret"),
			hint: "type it on the terminal, or pipe [Net.NetworkCredential]::new('', $secret).Password",
		}
	}

	if settings.HasSeveralWords(in.key, secret) {
		fmt.Fprintln(t.err, "warning:", settings.SeveralWordsWarning)
	}
	if strings.TrimSpace(used) != used || settings.InQuotes(used) {
		fmt.Fprintln(t.err,
			"warning: the secret has a space or quotation marks around it, as echo leaves them in cmd.exe; they are taken as part of it")
	}
	if joinfile.StripInvisible(secret) != secret {
		fmt.Fprintln(t.err,
			"warning: the secret has an invisible character, as text from a web page may; it is ignored only in a passphrase")
	}
	piped := in.usesStdin() && !isTerminal(t.in)
	mayBeURL := strings.Contains(secret, "/")
	if piped && strings.Contains(secret, "?") && !mayBeURL {
		fmt.Fprintln(t.err,
			"warning: the secret has a question mark, which PowerShell 5.1 pipes in place of a letter such as ü; if so, type it on the terminal")
	}
	return secret, nil
}

func readSecretBytes(t terminal, file, prompt string) ([]byte, error) {
	switch {
	case file != "" && file != "-":
		return settings.ReadBounded(file, maxSecretBytes)
	case isTerminal(t.in):
		return readWithoutEcho(t, prompt)
	}
	return io.ReadAll(io.LimitReader(t.in, maxSecretBytes+1))
}

// readWithoutEcho prompts on the terminal. It catches Ctrl-C, which would otherwise leave the
// terminal's echo turned off.
func readWithoutEcho(t terminal, prompt string) ([]byte, error) {
	fd := int(t.in.(*os.File).Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}

	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer close(interrupts)
	defer signal.Stop(interrupts)
	go func() {
		if _, interrupted := <-interrupts; interrupted {
			_ = term.Restore(fd, before) // the process ends either way
			fmt.Fprintln(t.err)
			os.Exit(exitFail)
		}
	}()

	fmt.Fprint(t.err, prompt+" (not shown): ")
	defer fmt.Fprintln(t.err)
	return term.ReadPassword(fd)
}

// readNewSecret reads a secret for the settings. On a terminal it prompts twice, because the secret
// cannot be viewed once it is encrypted.
func readNewSecret(t terminal, key string) (string, error) {
	return secretInput{key: key, prompt: "The secret", typeTwice: true}.readRequired(t)
}

// readRequired is like read, but fails if the secret is empty.
func (in secretInput) readRequired(t terminal) (string, error) {
	secret, err := in.read(t)
	if err == nil && secret == "" {
		err = hintedError{
			err:  errors.New("no secret was given"),
			hint: "type it on the terminal, or pipe it into this command",
		}
	}
	return secret, err
}

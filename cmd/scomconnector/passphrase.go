package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"

	"golang.org/x/term"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
)

func passphraseFlag(fs *flag.FlagSet) *string {
	return fs.String("passphrase-file", "", "`FILE` the passphrase, on one line (default: asked for on a terminal, else standard input)")
}

// readJoinFile decrypts a join file, a backup or the CA's file.
func readJoinFile(t terminal, path, passphraseFile string) (*joinfile.File, error) {
	f, err := joinfile.Read(path, func() (string, error) {
		passphrase, err := hiddenInput(t, passphraseFile, "Passphrase of "+path)
		if err == nil && passphrase == "" {
			err = hinted{errors.New("no passphrase was given"), "type it on a terminal, or use --passphrase-file FILE or standard input"}
		}
		return passphrase, err
	})
	switch {
	case errors.Is(err, joinfile.ErrPassphrase):
		return nil, hinted{err, "nothing was changed. Each file has its own passphrase, which was printed when the file was written"}
	case errors.Is(err, joinfile.ErrDamaged):
		return nil, hinted{err, "nothing was changed. Copy the file again, in binary mode"}
	}
	return f, err
}

// hiddenInput reads a secret from the file if one is named, else from the terminal without showing it, else from standard input.
// It is empty if none was given.
func hiddenInput(t terminal, file, prompt string) (string, error) {
	b, err := readHidden(t, file, prompt)
	if err != nil {
		return "", fmt.Errorf("%s: %w", prompt, err)
	}
	if settings.SecretText(b) == "" {
		return "", nil
	}
	return checkedSecret(b)
}

func readHidden(t terminal, file, prompt string) ([]byte, error) {
	switch {
	case file != "" && file != "-":
		return settings.ReadBounded(file, maxSecret)
	case isTerminal(t.in):
		return readUnseen(t, prompt)
	}
	return io.ReadAll(io.LimitReader(t.in, maxSecret+1))
}

// readUnseen asks on the terminal. Ctrl-C would leave the terminal without its echo, so it is caught.
func readUnseen(t terminal, prompt string) ([]byte, error) {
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

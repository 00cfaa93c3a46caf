package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/kit/typedtime"
	"scomconnector/publisher/graze"
)

// moogsoftOptions holds the flags for reading alerts from Moogsoft through its Graze API.
type moogsoftOptions struct {
	flags                                    *pflag.FlagSet
	url, user, passwordFile, ca, destination string
}

func moogsoftFlags(flags *pflag.FlagSet, purpose string) *moogsoftOptions {
	m := &moogsoftOptions{flags: flags}
	flags.StringVar(&m.url, "moogsoft", "", "`URL` Moogsoft's web interface: "+purpose)
	flags.StringVar(&m.user, "moogsoft-user", "graze", "`USER` a user of Moogsoft with the role Grazer (default graze)")
	flags.StringVar(&m.passwordFile, "moogsoft-password-file",
		"", "`FILE` the password of --moogsoft-user (default: asked for on a terminal, "+
			"else standard input)")
	flags.StringVar(&m.ca, "moogsoft-ca", "",
		"`FILE` Moogsoft's certificate or its CA certificate (default: MoogPublicKey of a LAM at the same address)")
	flags.StringVar(&m.destination, "moogsoft-destination", "",
		"`DESTINATION` the destination that feeds this Moogsoft, if there are several")
	return m
}

// config checks the flags and reads the password. The result's URL is nil if --moogsoft is not
// given.
func (m *moogsoftOptions) config(t terminal) (cfg graze.Config, err error) {
	if m.url == "" {
		m.flags.Visit(func(f *pflag.Flag) {
			if strings.HasPrefix(f.Name, "moogsoft") {
				err = usageError{fmt.Errorf("--%s needs Moogsoft's address: --moogsoft URL", f.Name)}
			}
		})
		return cfg, err
	}

	cfg.User = m.user
	cfg.CAFile = m.ca
	cfg.URL, err = graze.ParseURL(m.url)
	if err != nil {
		return cfg, usageError{fmt.Errorf("--moogsoft: %w", err)}
	}
	if cfg.URL.Scheme == "http" {
		fmt.Fprintln(t.err, "warning: with http:// the password for Moogsoft is sent unencrypted")
	}

	cfg.Password, err = readSecretOnce(t, m.passwordFile, "Password of "+m.user+" in Moogsoft")
	if err == nil && cfg.Password == "" {
		err = hintedError{
			err:  errors.New("no password for Moogsoft was given"),
			hint: "type it on a terminal, or use --moogsoft-password-file FILE or standard input",
		}
	}
	return cfg, err
}

// readBackFlags defines the doctor's flags for reading a test event back from Moogsoft. The
// returned function turns them into options, which are nil if --moogsoft is not given.
func readBackFlags(flags *pflag.FlagSet) func(t terminal, probeLAM bool) (*doctor.ReadBackOptions, error) {
	m := moogsoftFlags(flags,
		"--probe-lam then posts one event of severity 1 to each LAM, reads it back through the Graze API, compares and clears it")
	wait := new(30 * time.Second)
	flags.Func("moogsoft-wait", "`DURATION` how long the event may take to show, up to 90s (default 30s)",
		func(text string) (err error) {
			*wait, err = typedtime.Length(text)
			return err
		})
	return func(t terminal, probeLAM bool) (*doctor.ReadBackOptions, error) {
		switch {
		case m.url != "" && !probeLAM:
			return nil, usageError{errors.New("--moogsoft needs --probe-lam, since it posts a test event")}
		case *wait < time.Second || *wait > doctor.MaxReadBackTimeout:
			return nil, usageError{errors.New("--moogsoft-wait must be 1s to 90s")}
		}
		cfg, err := m.config(t)
		if err != nil || cfg.URL == nil {
			return nil, err
		}
		return &doctor.ReadBackOptions{Graze: cfg, Destination: m.destination, Timeout: *wait}, nil
	}
}

package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/user"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/certfile"
)

// nodeClient is a command's connection to a running node, with the flags that configure it.
type nodeClient struct {
	*client.Client                // set after the flags are parsed
	localNode      *settings.Node // the local node.json, if the client was made from it; otherwise nil

	url, tokenFile string
	nodeFile       string // path of the local node.json, which is used if url is empty
	ca, cert, key  string // TLS files for an https url
	json, yes      bool   // --json and --yes
}

// defineAddressFlags defines the flags that select the node to connect to.
func (n *nodeClient) defineAddressFlags(flags *pflag.FlagSet) {
	flags.StringVar(&n.nodeFile, "node", "",
		"`FILE` node.json of the local node, which is used unless --url is given "+nodeFileDefaultNote)
	flags.StringVar(&n.url, "url", "", "`URL` connect to this node instead of the local one")
	flags.StringVar(&n.tokenFile, "token-file", "",
		"`FILE` the operator token for --url, or the read token for read-only commands. The local node's token is found through its node.json")
	flags.StringVar(&n.ca, "ca", "", "`FILE` the CA certificate with which to verify that node's HTTPS certificate")
	flags.StringVar(&n.cert, "cert", "", "`FILE` your client certificate, if that node requires one")
	flags.StringVar(&n.key, "key", "", "`FILE` the private key of your client certificate")
}

func jsonFlag(flags *pflag.FlagSet) *bool {
	return flags.Bool("json", false, "print the result as JSON")
}
func yesFlag(flags *pflag.FlagSet) *bool {
	return flags.Bool("yes", false, "do not ask for confirmation; needed with --json or without a terminal")
}

// nodeAction does the work of a command that is connected to a node. arg is the command's argument,
// or empty if there is none.
type nodeAction func(ctx context.Context, t terminal, n *nodeClient, arg string) error

// readCommand makes cmd connect to a running node and call do, and adds the flags for that. The
// command asks for no confirmation. Most such commands only read.
func readCommand(cmd *cobra.Command, do nodeAction) *cobra.Command {
	var n nodeClient
	asJSON := jsonFlag(cmd.Flags())
	n.defineAddressFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		ctx := cmd.Context()
		t := terminalOf(cmd)
		n.json = *asJSON
		n.Client, err = n.connect(ctx, t)
		if err != nil {
			return err
		}
		if n.tokenFile != "" && settings.IsUnencrypted(n.url) {
			fmt.Fprintln(t.err,
				"warning: with http:// the token is sent unencrypted: run this on the node without --url, or turn on HTTPS (docs/https.md)")
		}
		return withHint(do(ctx, t, &n, argText(args)))
	}
	return cmd
}

// changeCommand is like readCommand, for a command that may ask for confirmation. It adds the flag
// --yes.
func changeCommand(cmd *cobra.Command, do nodeAction) *cobra.Command {
	yes := yesFlag(cmd.Flags())
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, arg string) error {
		n.yes = *yes
		return do(ctx, t, n, arg)
	})
}

// connect returns a client for the node at --url, or else for the local node.
func (n *nodeClient) connect(ctx context.Context, t terminal) (*client.Client, error) {
	token := ""
	if n.tokenFile != "" {
		var err error
		token, err = readTokenFile(t, n.tokenFile)
		if err != nil {
			return nil, hintedError{
				err:  fmt.Errorf("read the token: %w", err),
				hint: "--token-file names the file that the node's OperatorTokenFile names",
			}
		}
	}

	if n.url == "" {
		if n.ca+n.cert+n.key != "" {
			return nil, usageError{errors.New(
				"--ca, --cert and --key need --url; the local node's certificates are in its node.json")}
		}
		return n.connectLocal(ctx, token)
	}

	c := newClient(ctx, n.url, token)
	c.Name = operatorName()
	if n.ca+n.cert+n.key == "" {
		return c, nil
	}
	config, err := n.tlsConfig()
	if err != nil {
		return nil, err
	}
	c.Trust(config)
	return c, nil
}

// readTokenFile reads the file of --token-file.
func readTokenFile(t terminal, path string) (string, error) {
	token, err := settings.ReadToken(path)
	if why := settings.StrayTextWarning(token); why != "" {
		fmt.Fprintf(t.err, "warning: the whole first line of %s is sent as the token, although %s\n", v1.OneLine(path), why)
	}
	return token, err
}

// tlsConfig returns a configuration that presents the client certificate of --cert. If --ca is
// given, it trusts only that CA.
func (n *nodeClient) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if n.ca != "" {
		var err error
		config.RootCAs, err = certfile.Pool(n.ca)
		if err != nil {
			return nil, fmt.Errorf("--ca: %w", err)
		}
	}
	switch {
	case n.cert == "" && n.key == "":
		return config, nil
	case n.cert == "" || n.key == "":
		return nil, usageError{errors.New("--cert and --key must be used together")}
	}
	pair, err := certfile.LoadKeyPair(n.cert, n.key)
	if err != nil {
		return nil, fmt.Errorf("--cert and --key: %w", err)
	}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return config, nil
}

// operatorName returns the name of the user who runs the command. The node's audit log needs it,
// because several people share a token.
func operatorName() string {
	name := cmp.Or(os.Getenv("SUDO_USER"), os.Getenv("USER"), os.Getenv("USERNAME"))
	if name == "" {
		if account, err := user.Current(); err == nil {
			name = account.Username
		}
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return -1
		}
		return r
	}, name)
}

// withHint adds a remedy for the command line to an error of the API client. It returns other
// errors, and errors that already have a hint, unchanged.
func withHint(err error) error {
	apiErr, ok := errors.AsType[*client.Error](err)
	if _, has := errors.AsType[hintedError](err); !ok || has {
		return err
	}
	if apiErr.Cause == v1.CauseNoTarget {
		return usageError{err}
	}
	switch apiErr.Code {
	case http.StatusUnauthorized:
		return hintedError{
			err: err,
			hint: "on the node's machine, use an account that can read OperatorTokenFile (sudo), " +
				"and add --node FILE if node.json is not in the default folder. Elsewhere, pass the token with --token-file; for reading, the read token is enough",
		}
	case http.StatusPreconditionFailed:
		return hintedError{err: err, hint: "run the command again: it starts from the settings that are in use now"}
	case 0: // no response
		if f, is := errors.AsType[*defaultURLError](err); is {
			return f.withHint(err)
		}
		if hint := tlsHint(err); hint != "" {
			return hintedError{err: err, hint: hint}
		}
		return hintedError{err: err, hint: apiErr.Hint + " (--url names the node to ask)"}
	}
	return hintedError{err: err, hint: apiErr.Hint}
}

// tlsHint returns the remedy if the node's certificate is from an unknown CA, or if the node has
// rejected the client certificate or requires one. It returns "" for any other error.
func tlsHint(err error) string {
	if _, is := errors.AsType[x509.UnknownAuthorityError](err); is {
		return "--ca FILE names the CA certificate"
	}
	// A node rejects a client certificate with one of these TLS alerts. crypto/tls does not export
	// their types, so the text is compared.
	if opErr, is := errors.AsType[*net.OpError](err); is && opErr.Op == "remote error" &&
		slices.Contains([]string{"tls: bad certificate", "tls: certificate required"}, opErr.Err.Error()) {
		return "the node requires a client certificate from a CA in its Tls.CaFile (Tls.RequireClientCert): name yours with --cert FILE and --key FILE"
	}
	return ""
}

func isNotFound(err error) bool {
	apiErr, is := errors.AsType[*client.Error](err)
	return is && apiErr.Code == http.StatusNotFound
}

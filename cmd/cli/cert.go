package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/poller/kit/lists"
)

func newCertCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cert",
		Short: "create, renew or show the cluster's certificates",
		Long: `Manages the certificates with which the nodes authenticate each other (ClusterTls in node.json). init
creates the first ones. These commands renew them, and create them for a new node or for a node.json that you wrote by
hand.

To replace the CA without a restart, create a new one and append its cluster-ca.crt to that of every node. Renew every
node's certificate with it (if a key may have leaked, issue a new one instead, and copy cluster.crt and cluster.key).
Then remove the old CA certificate from every cluster-ca.crt.

If HTTPS uses these certificates, Moogsoft and Prometheus must trust the new CA before the first node gets a certificate
from it, and cert issue needs --host (docs/https.md).`,
	}
	cmd.AddCommand(newCertCACommand(), newCertIssueCommand(), newCertRenewCommand(), newCertShowCommand())
	return withDefaultSubcommand(cmd, "show")
}

func newCertCACommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "create a new CA",
		Long: `Creates a new CA in --out: ` + pki.AuthorityCertFile + ` for every node, and
` + pki.AuthorityKeyFile + `, the CA's private key. Keep the folder safe, and not on a node.`,
	}
	out := outFlag(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return certHint(certCA(terminalOf(cmd), *out)) }
	return cmd
}

func newCertIssueCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "issue",
		Short: "create the key and certificate of one node",
		Long: `Creates the key and certificate of one node, valid for two years, and a copy of
` + pki.AuthorityCertFile + `; needs --ca, --node and --out.`,
	}
	flags := cmd.Flags()
	ca := caFlag(flags)
	out := outFlag(flags)
	node := flags.String("node", "", "`ID` the node's NodeID")
	host := flags.String("host", "", "`HOST` the host of its ClusterAddress")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return certHint(certIssue(terminalOf(cmd), ca, *node, *host, *out))
	}
	return cmd
}

func newCertRenewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "renew",
		Short: "renew a node's certificate",
		Long: `Replaces the node's certificate by a new one for the same key; needs --ca. Run it on each node, which
uses the certificate without a restart. The key need not be there: you can also renew in a folder that init has
written, and copy cluster.crt to the node.`,
		Example: `  scomconnector cert renew --ca cluster-ca.age
  scomconnector cert renew --ca nodes/ca --node nodes/primary/node.json`,
	}
	flags := cmd.Flags()
	ca := caFlag(flags)
	file := certNodeFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return certHint(certRenew(terminalOf(cmd), ca, nodeFilePath(cmd.Context(), *file)))
	}
	return cmd
}

func newCertShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show [FILE]",
		Aliases: []string{"list"},
		Short:   "list certificates with their expiry dates",
		Long:    `Lists the certificates in FILE with their expiry dates; without FILE, those that node.json names.`,
	}
	flags := cmd.Flags()
	nodeFile := certNodeFlag(flags)
	asJSON := jsonFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return certHint(certShow(terminalOf(cmd), argText(args), nodeFilePath(cmd.Context(), *nodeFile), *asJSON))
	}
	return cmd
}

func certNodeFlag(flags *pflag.FlagSet) *string {
	file := nodeFileFlag(flags)
	flags.StringVar(file, "node-file", "", "`FILE` the same as --node")
	return file
}

// caSource holds the flags that locate the cluster's CA and its passphrase.
type caSource struct{ path, passphraseFile *string }

func caFlag(flags *pflag.FlagSet) caSource {
	return caSource{
		path: flags.String("ca",
			"", "`FILE` the cluster's CA: the encrypted "+joinfile.CAFileName+", or a folder such as nodes/ca"),
		passphraseFile: passphraseFlag(flags),
	}
}

// open loads the CA from a folder or from an encrypted file.
func (ca caSource) open(t terminal) (*pki.Authority, error) {
	const hint = "--ca names the " + joinfile.CAFileName +
		" of init --install or members add, or the folder that init made as ca, or that cert ca made"
	if info, err := os.Stat(*ca.path); err != nil || info.IsDir() {
		a, err := pki.ReadAuthority(*ca.path)
		if err != nil {
			return nil, hintedError{err: err, hint: hint}
		}
		return a, nil
	}

	f, err := readJoinFile(t, *ca.path, *ca.passphraseFile)
	switch {
	case errors.Is(err, joinfile.ErrUnknownFormat):
		return nil, hintedError{err: err, hint: hint}
	case err != nil:
		return nil, err
	case f.Kind != joinfile.KindCA:
		return nil, hintedError{
			err:  fmt.Errorf("%s is a node's file, which never contains the CA's key", *ca.path),
			hint: hint,
		}
	}
	return pki.ParseAuthority(f.Files, *ca.path)
}

func outFlag(flags *pflag.FlagSet) *string {
	return flags.String("out", "", "`DIR` the folder for the new files; existing files are not overwritten")
}

func certHint(err error) error {
	accessHint := "run it as an account that may read and write there"
	if runtime.GOOS == "windows" { // Windows also reports an open file as fs.ErrPermission
		accessHint += ", and close other programs that have the file open"
	}
	return remedies{
		pki.ErrExists:     "existing files are not overwritten: name another folder, or move the file away",
		pki.ErrNotTrusted: "is this the cluster's CA? To change to a new one, first append its cluster-ca.crt to that of every node",
		fs.ErrPermission:  accessHint,
	}.addTo(err)
}

// requireFlags returns a usage error that names the flags without a value. flags alternates between
// names and values.
func requireFlags(commandName string, flags ...string) error {
	var missing []string
	for i := 0; i < len(flags); i += 2 {
		if flags[i+1] == "" {
			missing = append(missing, flags[i])
		}
	}
	if len(missing) > 0 {
		return usageError{fmt.Errorf("%s needs %s", commandName, strings.Join(missing, ", "))}
	}
	return nil
}

func certCA(t terminal, out string) error {
	if err := requireFlags("cert ca", "--out DIR", out); err != nil {
		return err
	}
	authority, err := pki.NewAuthority(time.Now())
	if err != nil {
		return err
	}
	files, err := authority.Files()
	if err != nil {
		return err
	}
	if err := pki.Write(out, files); err != nil {
		return err
	}
	fmt.Fprintf(t.out,
		"Created a CA in %s, valid until %s. Keep the folder safe, and not on a node: anyone with %s can\njoin the cluster. Next, "+
			"for each node: scomconnector cert issue --ca %s --node ID --host HOST --out DIR\n"+
			"If HTTPS uses the cluster's certificates, first make all its clients trust this CA too (docs/https.md).\n",
		out, formatDate(authority.NotAfter()), pki.AuthorityKeyFile, out)
	return nil
}

func certIssue(t terminal, ca caSource, node, host, out string) error {
	if err := requireFlags("cert issue", "--ca FILE", *ca.path, "--node ID", node, "--out DIR", out); err != nil {
		return err
	}
	authority, err := ca.open(t)
	if err != nil {
		return err
	}
	issued, err := authority.Issue(node, host, time.Now())
	if err != nil {
		return err
	}
	if err := pki.Write(out, issued.Files); err != nil {
		return err
	}
	fmt.Fprintf(t.out,
		"Made %s, %s and %s of node %s in %s, valid until %s.\nCopy them to the folder of its node.json, which names them:\n  %s\n",
		pki.NodeCertFile, pki.NodeKeyFile, pki.AuthorityCertFile, node, out, formatDate(issued.NotAfter),
		fmt.Sprintf(`"ClusterTls": {"CertFile": %q, "KeyFile": %q, "CaFile": %q},`,
			pki.NodeCertFile, pki.NodeKeyFile, pki.AuthorityCertFile))
	return nil
}

func certRenew(t terminal, ca caSource, file string) error {
	if err := requireFlags("cert renew", "--ca FILE", *ca.path); err != nil {
		return err
	}
	node, faults := settings.LoadNode(file)
	if len(faults) > 0 {
		return invalidSettingsError(faults, "scomconnector check --node "+file)
	}
	if node.ClusterTls.CertFile == "" {
		return hintedError{
			err:  fmt.Errorf("%s names no ClusterTls.CertFile: there is nothing to renew", file),
			hint: "scomconnector cert issue makes the first one",
		}
	}

	authority, err := ca.open(t)
	if err != nil {
		return err
	}
	renewal, err := authority.Renew(node.ClusterTls.CertFile, node.ClusterTls.CaFile, node.NodeID, certHost(node),
		time.Now())
	if err != nil {
		return err
	}
	fmt.Fprintf(t.out,
		"Renewed %s of node %s: it was valid until %s, the new one is until %s. The key is the same.\n"+
			"A running node uses it for its next connection, without a restart. If the node is on another machine,\n"+
			"copy this file there.\n",
		node.ClusterTls.CertFile, node.NodeID, formatDate(renewal.OldNotAfter), formatDate(renewal.NotAfter))
	if renewal.NotAfter.Equal(authority.NotAfter()) {
		fmt.Fprintf(t.out,
			"warning: the CA certificate itself expires on that day, and with it all node certificates: scomconnector cert --help says how to replace it\n")
	}
	return nil
}

// certHost returns the host name for the node's certificate, based on its ClusterAddress.
func certHost(node *settings.Node) string {
	host, _, err := net.SplitHostPort(node.ClusterAddress)
	if err != nil {
		return ""
	}
	ids := lists.Map(node.Members, func(m cluster.Member) string { return m.NodeID })
	return pki.CertificateHost(node.NodeID, host, ids)
}

func certShow(t terminal, file, nodeFile string, asJSON bool) error {
	files := []settings.CertificateFile{{Path: file}}
	if file == "" {
		node, faults := settings.LoadNode(nodeFile)
		if err := faults.Err(); err != nil {
			return hintedError{
				err:  fmt.Errorf("node.json does not say which certificates this node has:\n%w", err),
				hint: "cert show FILE shows those in a file",
			}
		}
		files = node.CertificateFiles()
		if len(files) == 0 && !asJSON {
			fmt.Fprintf(t.out, "%s names no certificates: the nodes of one machine need none.\n", nodeFile)
			return nil
		}
	}

	all := []pki.CertificateInfo{}
	for i, certFile := range files {
		certs, err := pki.Describe(certFile.Path)
		if err != nil {
			return err
		}
		all = append(all, certs...)
		if asJSON {
			continue
		}
		if certFile.Key != "" {
			if i > 0 {
				fmt.Fprintln(t.out)
			}
			fmt.Fprintf(t.out, "%s %s\n", certFile.Key, certFile.Path)
		}
		if err := pki.Print(t.out, certFile.Path, time.Now()); err != nil {
			return err
		}
	}
	if asJSON {
		return printJSON(t, all)
	}
	return nil
}

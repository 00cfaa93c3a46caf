package cli

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/cmd/tools/agentcert"
	"scomconnector/poller/kit/certfile"
)

func newAgentCertCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agentcert",
		Short: "issue certificates for SCOM agents in untrusted domains",
		Long: `An agent in a domain that SCOM does not trust needs a certificate. You make the request on the agent's
machine, where the private key stays. sign then writes an installer: a script that installs the certificate and the CA
certificate, and restarts the agent. No network connection is needed.

To renew, make a new request on the machine and sign it. The agent uses its old certificate until its next restart:
run the installer with /later to leave the restart to a quiet hour.

Exit code: 0 success, 1 failure; sign: 1 also if a request is unusable, or needs confirmation and there is no
terminal; list: 1 also if a certificate expires soon.`,
	}
	cmd.AddCommand(
		newAgentCertCACommand(),
		newAgentCertRequestCommand(),
		newAgentCertSignCommand(),
		newAgentCertListCommand(),
	)
	return withDefaultSubcommand(cmd, "list")
}

func newAgentCertCACommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "create a CA for agents",
		Long:  `Creates a CA for agents in --out, once. Keep the folder safe, and away from the share with the requests.`,
	}
	flags := cmd.Flags()
	out := outFlag(flags)
	roots := flags.String("server-root", "",
		"`FILE` the root CA certificate of SCOM's management servers, if another CA issued theirs; agents must trust it too")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return certHint(createAgentCA(terminalOf(cmd), *out, *roots))
	}
	return cmd
}

func newAgentCertRequestCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "request NAME",
		Short: "write the file from which certreq makes a machine's request",
		Long: `Writes NAME.inf, from which certreq creates the key and the request on that machine, and prints the
steps. NAME is the machine's full name; in a workgroup, its computer name.`,
	}
	out := cmd.Flags().String("out", ".", "`DIR` the folder for the file")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return certHint(writeAgentRequestINF(terminalOf(cmd), args[0], *out))
	}
	return cmd
}

func newAgentCertSignCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "sign",
		Short:   "sign requests, and write their installers",
		Long:    `Lists the requests in --in, asks which to sign, and writes an installer for each signed one to --out.`,
		Example: `  scomconnector agentcert sign --ca agent-ca --in //files/scom-requests`,
	}
	flags := cmd.Flags()
	s := agentSigner{}
	ca := agentCAFlag(flags)
	flags.StringVar(&s.in, "in", "", "`PATH` a request, or a folder with requests (.req, .csr, .p10)")
	flags.StringVar(&s.out, "out", "", "`DIR` the folder for the installers; without it, that of the requests")
	names := flags.String("names", "", "`FILE` expected names, one per line; these are signed without confirmation")
	watch := flags.String("watch", "",
		"`DIR` keep signing requests for --names that appear in this folder, such as a share, until Ctrl-C")
	s.json = jsonFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return certHint(signAgentRequests(cmd.Context(), terminalOf(cmd), &s, *ca, *names, *watch))
	}
	return cmd
}

func newAgentCertListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "list the certificates and their expiry dates",
	}
	flags := cmd.Flags()
	ca := agentCAFlag(flags)
	days := flags.Int("within", int(agentcert.RenewBefore/(24*time.Hour)),
		"`DAYS` exit code 1 if a certificate expires within this many days")
	file := flags.String("metrics", "",
		"`FILE` also write the expiry dates for Prometheus' textfile collector, such as agentcert.prom in its folder")
	asJSON := jsonFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return certHint(listAgentCerts(terminalOf(cmd), *ca, *days, *file, *asJSON))
	}
	return cmd
}

func agentCAFlag(flags *pflag.FlagSet) *string {
	return flags.String("ca", "", "`DIR` the folder of the agents' CA, created by agentcert ca")
}

func openAgentCA(dir string) (*agentcert.Authority, error) {
	a, err := agentcert.Open(dir)
	if err != nil {
		return nil, hintedError{
			err:  err,
			hint: "--ca names the folder that `scomconnector agentcert ca` made; the cluster's own CA cannot be used for agents",
		}
	}
	return a, nil
}

func createAgentCA(t terminal, out, serverRootFile string) error {
	if err := requireFlags("agentcert ca", "--out DIR", out); err != nil {
		return err
	}
	var serverRoots []byte
	if serverRootFile != "" {
		var err error
		if serverRoots, err = certfile.Read(serverRootFile); err != nil {
			return fmt.Errorf("--server-root: %w", err)
		}
	}
	authority, err := agentcert.Create(out, serverRoots, time.Now())
	if err != nil {
		return err
	}
	root := filepath.Join(out, agentcert.RootFile)
	fmt.Fprintf(t.out, `Created a CA for agents in %s, valid until %s. Keep the folder safe: anyone with its key can make
certificates that SCOM trusts.

Next:
1. Copy %s to each management server and SCOM gateway server, and run there: certutil -addstore -f Root %s
2. Write the names of these servers into %s: requests for them are never signed automatically.
3. For each agent: scomconnector agentcert request NAME
`, out, formatDate(authority.ExpiresAt()), root, agentcert.RootFile, filepath.Join(out, agentcert.ServersFile))
	return nil
}

func writeAgentRequestINF(t terminal, name, out string) error {
	name, err := agentcert.CheckName(name)
	if err != nil {
		return usageError{err}
	}
	file := filepath.Join(out, name+".inf")
	if err := writeNewFile(file, agentcert.RequestINF(name)); err != nil {
		return err
	}
	fmt.Fprintf(t.out, `Wrote %s. Copy it to %s, and run there as an administrator:
  certreq -new -f -q %[2]s.inf %[2]s.req
Then bring %[2]s.req to the folder of the requests: scomconnector agentcert sign --ca DIR --in FOLDER
`, file, name)
	return nil
}

func listAgentCerts(t terminal, ca string, days int, metrics string, asJSON bool) error {
	if err := requireFlags("agentcert list", "--ca DIR", ca); err != nil {
		return err
	}
	authority, err := openAgentCA(ca)
	if err != nil {
		return err
	}
	all, err := authority.ListIssued()
	if err != nil {
		return err
	}
	all = agentcert.NewestPerMachine(all)
	if metrics != "" {
		if err := writeAgentMetrics(metrics, authority.ExpiresAt(), all); err != nil {
			return err
		}
	}

	soon := time.Now().AddDate(0, 0, days)
	anyExpiresSoon := authority.ExpiresAt().Before(soon)
	w := newTable(t.out, "NAME\tVALID UNTIL\t")
	printRow(w, "(the CA)", formatDate(authority.ExpiresAt()), expiryState(authority.ExpiresAt(), soon))
	for _, cert := range all {
		anyExpiresSoon = anyExpiresSoon || cert.ExpiresAt.Before(soon)
		printRow(w, cert.Name, formatDate(cert.ExpiresAt), expiryState(cert.ExpiresAt, soon))
	}
	if asJSON {
		err = printJSON(t, all)
	} else {
		err = w.Flush()
	}
	if err == nil && anyExpiresSoon {
		return errReported
	}
	return err
}

func expiryState(expiresAt, soon time.Time) string {
	switch {
	case expiresAt.Before(time.Now()):
		return "EXPIRED"
	case expiresAt.Before(soon):
		return "expires soon: renew"
	}
	return ""
}

func writeAgentMetrics(file string, caExpiresAt time.Time, all []agentcert.IssuedCert) error {
	certExpiry := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "scomconnector_agentcert_expiry_timestamp_seconds",
		Help: "When the certificate of a SCOM agent expires.",
	}, []string{"name"})
	caExpiry := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "scomconnector_agentcert_authority_expiry_timestamp_seconds",
		Help: "When the CA certificate " +
			"for SCOM's agents expires.",
	})
	reg := prometheus.NewRegistry()
	reg.MustRegister(certExpiry, caExpiry)
	caExpiry.Set(float64(caExpiresAt.Unix()))
	for _, cert := range all {
		certExpiry.WithLabelValues(cert.Name).Set(float64(cert.ExpiresAt.Unix()))
	}
	return prometheus.WriteToTextfile(file, reg)
}

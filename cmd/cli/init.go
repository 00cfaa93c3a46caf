package cli

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/setup/scaffold"
)

func newInitCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init",
		Short: "install the first node, or write ready-to-copy files for each node",
		Long: `With --install it installs the Primary on this machine: it asks for what is missing, writes the node's
folder, runs doctor, starts the service, and prints the address of the status page. It also writes a join file for
each other node, the CA's encrypted key, and for a LAM a moobot with the callback token. After a failure, run it
again. With --import the service stays stopped until the cut-over. A script gives --scom and --scom-user, and the
password on standard input.

Without --install it writes a folder for each node, ready to copy to its machine: both settings files, the
three tokens, and the certificates.
An existing folder is not overwritten. On a terminal it asks for what is missing; else it needs --primary, --scom and
--out.

Without --lam, the node starts without a destination. On a terminal, --install asks where alerts should go, and
continues with destination add. With --dir or from a script, it prints that command.

--scom takes a host, with an optional port, or the console's URL. If its path is not /OperationsManager, set Url in the
settings. To replace a server of an imported file, edit ScomAddressHost in your copy of that file first.

The JSON of --install is {"node","folder","page","started","files":[{"kind","node","host","path","passphrase"}]}; kind
is "node", "ca", "ca-certificate" or "moobot".`,
		Example: `  scomconnector init --install
  scomconnector init --primary scomc1 --scom scom1.contoso.com --lam https://moog/events/scom_lam --out ./nodes
  scomconnector init --azure --workspace /subscriptions/... --location westeurope --out .`,
	}
	flags := cmd.Flags()
	var opts scaffold.Options
	var scom, lam, etcd, noTokenFrom listFlag
	flags.StringVar(&opts.Primary, "primary", "", "`HOST` the Primary's machine (default with --install: this one)")
	flags.StringVar(&opts.Secondary, "secondary", "", "`HOST` the Secondary's machine")
	flags.StringVar(&opts.Witness, "witness", "", "`HOST` the witness's machine; never patch it together with another node")
	flags.Var(&etcd, "etcd",
		"`URL` an etcd endpoint, to use etcd instead of a witness; for several, repeat it or use commas")
	flags.Var(&scom, "scom", "`HOST` the SCOM web console; for several, repeat it or use commas, the preferred one first")
	flags.StringVar(&opts.ScomUser, "scom-user", "", "`USER` the account that reads SCOM, as DOMAIN\\user")
	flags.StringVar(&opts.Auth, "auth", "",
		"`METHOD` how to log on to the web consoles: network, windows or kerberos (default network; with --install, windows for Mixed mode)")
	flags.Var(&lam, "lam",
		"`URL` Moogsoft's SCOM LAM, https://HOST/events/NAME; for several, repeat it, the preferred one first")
	flags.StringVar(&opts.Import, "import", "",
		"`FILE` the SCOMConnectorConfig.json of Moogsoft's connector, to import its settings, last poll time and log levels. "+
			"--scom and --lam then add servers to those in the file")
	flags.StringVar(&opts.Out, "out", "",
		"`DIR` where to create the nodes' folders; with --install, the files for other machines (default ./scomconnector-setup)")
	flags.StringVar(&opts.Name, "name", "",
		"`NAME` for a second connector on a machine: its folder and service are called scomconnector-NAME")
	flags.IntVar(&opts.Port, "port", 0,
		"`N` the port of the status page; the nodes use N+1 among themselves (default: the imported file's, or 8085)")
	flags.BoolVar(&opts.NoHTTPS, "no-https", false,
		"serve the pages and the API over plain HTTP, so that tokens cross the network unencrypted")
	flags.Var(&noTokenFrom, "no-token-from",
		"`ADDRESS` an IP address or network that may read and close without a token (default with --import: the LAMs')")
	var azure scaffold.Azure
	toAzure := flags.Bool("azure", false,
		"instead write the scripts that set up Azure Monitor Logs; needs --workspace, --location and --out")
	flags.StringVar(&azure.Workspace, "workspace", "", "`ID` with --azure: the resource id of the Log Analytics workspace")
	flags.StringVar(&azure.Location, "location", "", "`REGION` with --azure: the workspace's region, such as westeurope")
	importOpts := importOptionFlags(flags)
	installHere := flags.Bool("install", false, "install the Primary on this machine and start it")
	passwordFile := flags.String("password-file", "",
		"`FILE` with --install: SCOM's password; with --import, a line for each password that it asks for")
	installer := installerFlags(flags, "with --install: ")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		t := terminalOf(cmd)
		if *installHere && *toAzure {
			return usageError{errors.New("use only one of --install and --azure")}
		}
		hasInstallFlags := installer.customDir != "" || installer.force || *installer.asJSON || *passwordFile != ""
		if !*installHere && hasInstallFlags {
			return usageError{errors.New("--dir, --force, --json and --password-file need --install")}
		}

		if *toAzure {
			azure.Out = opts.Out
			return withScaffoldHint(azure.WriteFiles(t.out))
		}

		opts.Scom = scom
		opts.Lam = lam
		opts.Etcd = etcd
		opts.NoTokenFrom = noTokenFrom
		opts.LookUp = func(host string) []string { return lookUpHost(cmd.Context(), host) }
		opts.Packaged = isPackaged()
		opts.Api = importOpts.api
		opts.Auth = strings.ToLower(opts.Auth)
		opts.PollTime = importOpts.pollTime
		opts.LogConfig = importOpts.logConfig
		opts.Answers = importOpts.answers
		if *installHere {
			return installFirstNode(cmd.Context(), t, installer, opts, *passwordFile)
		}
		in := t.in
		if !t.canPrompt() {
			in = nil // no prompts
		}
		return withScaffoldHint(scaffold.Init(opts, in, t.out))
	}
	return cmd
}

// lookUpHost returns the IP addresses of a host, or none if no name server knows them in time.
func lookUpHost(ctx context.Context, host string) []string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupHost(ctx, host) // the import reports an empty list
	return addresses
}

// withScaffoldHint turns an error of package scaffold into a usage error, or adds a remedy.
func withScaffoldHint(err error) error {
	switch {
	case errors.Is(err, scaffold.ErrUsage):
		return usageError{err}
	case errors.Is(err, scaffold.ErrExists):
		return hintedError{err: err, hint: "name another folder with --out, or move that one away"}
	}
	return err
}

// writeNewFile creates a file that only its owner can read, and the file's folder. It fails if the
// file exists.
func writeNewFile(path string, text []byte) error {
	err := pki.Write(filepath.Dir(path), []pki.File{{Name: filepath.Base(path), Text: text}})
	return remedies{pki.ErrExists: "existing files are not overwritten: name another file"}.addTo(err)
}

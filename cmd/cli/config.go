package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
)

func newConfigCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "show, edit or roll back the cluster's settings",
		Long: `Shows and changes the settings that a running cluster shares. A witness can only show them. Passwords
are never shown. They appear encrypted (sealed:...) or as plain:(hidden), and applying that text keeps the current
password. Without the operator token, the text has neither comments nor sealed values.

A change also updates this node's file, unless you give --url or the file has edits. An outdated file is harmless;
config show --out FILE refreshes it. Only the destinations that use a changed setting restart, and their counts start
again.`,
	}
	cmd.AddCommand(
		newConfigEditCommand(),
		newConfigReloadCommand(),
		newConfigShowCommand(),
		newConfigDiffCommand(),
		newConfigApplyCommand(),
		newConfigRollbackCommand(),
		newConfigImportCommand(),
		newConfigSchemaCommand(),
	)
	return cmd
}

func newConfigEditCommand() *cobra.Command {
	return forcibleSettingsCommand(&cobra.Command{
		Use:   "edit [FILE]",
		Short: "edit the settings in use, and apply them",
		Long: `Opens the settings in use in $VISUAL or $EDITOR, then does the same as apply. After an error the edit
is kept, and FILE resumes it.`,
		Example: `  scomconnector config edit`,
	}, editConfig)
}

func newConfigReloadCommand() *cobra.Command {
	return readCommand(&cobra.Command{
		Use:   "reload",
		Short: "apply the edited file of this machine's node",
		Long: `Applies the edited ` + settings.ClusterFileName + ` of this machine's node, as systemctl reload and SIGHUP do.
It refuses if the settings in use have changed since the node last loaded that file, or if the change needs --force,
as when a stored secret would go to a new host. Then run config apply --yes --force with that file. A reload does apply
an older copy that was put in the file's place.

A restart applies the file too, unless it removes a destination or is closer to an earlier version than to the one in
use. If the edit affects what is sent, the restarted node first waits until SCOM responds.`,
	}, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		return reloadConfig(ctx, t, n, false)
	})
}

func newConfigShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "show",
		SuggestFor: []string{"export"},
		Short:      "print the settings in use, or write them to a file",
		Example:    `  scomconnector config show --out new.json     then edit new.json`,
	}
	flags := cmd.Flags()
	version := flags.String("version", "", "`N` another version than the one in use")
	versions := flags.Bool("versions", false, "list the versions that are kept, with author and time")
	out := flags.String("out", "",
		"`FILE` where to write the settings, instead of standard output; no existing file is overwritten, except the node's own")
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		if *out != "" && (*versions || n.json) {
			return usageError{errors.New("--out writes the settings themselves: leave out --json and --versions")}
		}
		if *versions {
			return showVersions(ctx, t, n)
		}
		return showConfig(ctx, t, n, *version, *out)
	})
}

func newConfigDiffCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "diff FILE",
		Short: "show what FILE would change, key by key, and the effects",
	}
	exitCode := cmd.Flags().Bool("exit-code", false,
		"exit with 3 if a key differs; comments, layout and secrets in plain text do not count")
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, file string) error {
		return diffConfig(ctx, t, n, file, *exitCode)
	})
}

func newConfigApplyCommand() *cobra.Command {
	return forcibleSettingsCommand(&cobra.Command{
		Use:   "apply FILE",
		Short: "apply FILE on all nodes",
		Long: `Shows the diff, asks for confirmation, has the leader test new addresses and secrets, and applies FILE
on all nodes. Every reachable node checks the text, and the secrets and certificates that it names; if anything is
wrong, it is listed and nothing is changed. Where FILE has a secret that secret set has replaced, the newer one stays.

The test takes up to 30 seconds and pages nobody; reload and rollback make none. A rejected secret needs --force,
unless the one in use is rejected too. An unreachable server, and a stored secret at a new host, need a person's
confirmation or --force; --yes is not enough. "not tested" is normal where only an alert could prove delivery, as with
pagers, webhooks and several chats. To avoid a lockout, an account is not tested after several failed logons: wait
until the time that is printed, or add --force. A mistake that an earlier release accepted in the settings, such as
severity == 'Fatal', causes only a warning.`,
		Example: `  scomconnector config apply new.json --url https://scomc1:8085 --ca cluster-ca.crt --token-file operator-token`,
	}, applyConfig)
}

func newConfigRollbackCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rollback [N]",
		Short: "apply an earlier version again",
		Long: `Applies version N again; without N, the previous version. Secrets from secret set are kept if their
address and account are the same.`,
		Example: `  scomconnector config rollback --yes`,
	}
	oldSecrets := cmd.Flags().Bool("old-secrets", false, "also undo secret set")
	return forcibleSettingsCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, version string, force bool) error {
		return rollbackConfig(ctx, t, n, version, *oldSecrets, force)
	})
}

func newConfigImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "convert the settings of Moogsoft's connector",
		Long: `Converts the SCOMConnectorConfig.json of Moogsoft's connector: it keeps the keys, replaces what cannot
be used, with a comment at each place, and reports what is left to do. That connector's last poll time, in
SCOMLastPollTime.json next to FILE, becomes InitialLookback; its log levels, in SCOMConnector.exe.config, are shown in
the form of node.json. No running node is needed.`,
		Example: `  scomconnector config import SCOMConnectorConfig.json --out new/SCOMConnectorConfig.json`,
	}
	flags := cmd.Flags()
	opts := importOptionFlags(flags)
	out := flags.String("out", "",
		"`FILE` where to write the settings, instead of standard output; an existing file is not overwritten")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return importConfig(terminalOf(cmd), args[0], *out, opts)
	}
	return cmd
}

// forcibleSettingsCommand is changeCommand for a command that changes the settings. It adds the
// flag --force, and rejects a witness.
func forcibleSettingsCommand(
	cmd *cobra.Command, do func(ctx context.Context, t terminal, n *nodeClient, file string, force bool) error,
) *cobra.Command {
	force := cmd.Flags().Bool("force", false,
		"apply even if a test fails, a stored secret would go to a new host, a destination would get nothing, "+
			"or a Critical alert no pager")
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, file string) error {
		if err := n.rejectWitness(ctx); err != nil {
			return err
		}
		return do(ctx, t, n, file, *force)
	})
}

func showConfig(ctx context.Context, t terminal, n *nodeClient, typed, out string) error {
	version, err := parseSettingsVersion(typed)
	if err != nil {
		return err
	}
	stored, err := n.Settings(ctx, version)
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, stored)
	}
	text := strings.TrimRight(stored.Text, "\n") + "\n"

	if out != "" {
		isNodeFile := false
		if version == 0 {
			isNodeFile, err = n.refreshLocalFile(t, out)
		}
		if !isNodeFile {
			err = writeNewFile(out, settings.WithLineEndsOf(runtime.GOOS, []byte(text)))
		}
		if err != nil {
			return err
		}
		// Do not hand a file with the settings file's name to the sudo user, because a service may
		// have to read it.
		if !isNodeFile && filepath.Base(out) != settings.ClusterFileName {
			joinfile.ChownToSudoUser(out)
		}
		fmt.Fprintf(t.out, "Wrote version %d, by %s, %s, to %s.\n",
			stored.Version, v1.OneLine(stored.Author), formatTime(stored.At), out)
		return nil
	}

	// Standard output gets only the settings, so that it can be redirected to a file. A comment in
	// them may hold control characters, which matter only on a terminal.
	if isTerminal(t.out) {
		text = v1.Harmless(text)
	}
	fmt.Fprintf(t.err, "version %d, by %s, %s\n", stored.Version, v1.OneLine(stored.Author), formatTime(stored.At))
	_, err = io.WriteString(t.out, text)
	return err
}

// parseSettingsVersion parses a version number of the settings. It returns 0 for an empty string.
func parseSettingsVersion(typed string) (uint64, error) {
	if typed == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(typed, 10, 64)
	if err != nil || n == 0 {
		return 0, usageError{fmt.Errorf("%q is not a version: config show --versions lists them", typed)}
	}
	return n, nil
}

func showVersions(ctx context.Context, t terminal, n *nodeClient) error {
	all, err := n.SettingsVersions(ctx)
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, v1.SettingsVersions{Versions: all})
	}
	w := newTable(t.out, "VERSION\tIN USE SINCE\tBY")
	for _, v := range all {
		fmt.Fprintf(w, "%d\t%s\t%s\n", v.Version, formatTime(v.At), v1.OneLine(v.Author))
	}
	return w.Flush()
}

func diffConfig(ctx context.Context, t terminal, n *nodeClient, file string, exitCode bool) error {
	p, err := newChangeFromFile(ctx, n, file)
	if err != nil {
		return err
	}
	if err := p.keepReplacedSecrets(ctx); err != nil {
		return err
	}
	if err := p.validate(ctx, t, "config apply would refuse it"); err != nil {
		return err
	}
	// With only the read token, the preview is empty.
	preview, _ := n.PreviewSettings(ctx, p.text, 0)
	if len(preview.Faults) > 0 {
		return fmt.Errorf("config apply would refuse it:\n%s", strings.Join(preview.Faults, "\n"))
	}

	defer p.printWarnings(ctx, t)
	if n.json {
		err = printJSON(t, struct {
			Version uint64 `json:"version"`
			settings.Difference
		}{p.current.Version, p.diff})
	} else {
		p.printDiff(t)
		_, _ = p.previewDelivery(ctx, t) // only the start of a node gets an error
	}

	// No node reveals a secret in plain text, so only the node can compare it with the file's.
	differs := slices.ContainsFunc(p.diff.Changes, func(c settings.Change) bool {
		return !c.Hidden || slices.Contains(preview.ChangedKeys, c.Key)
	})
	if err == nil && exitCode && differs {
		return errSettingsDiffer
	}
	return err
}

// errSettingsDiffer makes the process exit with exitDiffers, after the difference was printed.
var errSettingsDiffer = errors.New("the settings differ")

func applyConfig(ctx context.Context, t terminal, n *nodeClient, file string, force bool) error {
	p, err := newChangeFromFile(ctx, n, file)
	if err != nil {
		return err
	}
	if err := p.keepReplacedSecrets(ctx); err != nil {
		return err
	}
	p.force = force
	p.testsServers = true
	return p.apply(ctx, t)
}

package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"unicode/utf8"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/deploy/service"
)

func newBackupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "back up this node's settings and secrets to an encrypted file",
		Long: `Writes node.json, the settings in use, secret.key, and every file that the settings name into one
encrypted file, from which scomconnector join rebuilds this node. DataDir is not included, and neither are mutes. The
node may be running or stopped. It prints a new passphrase, unless you give one. An existing file is not overwritten.

The JSON is {"node","path","passphrase","lacks"}; lacks says what the file cannot hold, such as env: secrets.`,
		Example: `  scomconnector backup primary.backup`,
	}
	flags := cmd.Flags()
	nodeFile := nodeFileFlag(flags)
	asJSON := jsonFlag(flags)
	passphraseFile := flags.String("passphrase-file", "",
		"`FILE` a passphrase of your own, on one line; - is the terminal or standard input")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return backUp(terminalOf(cmd), nodeFilePath(cmd.Context(), *nodeFile), args[0], *passphraseFile, *asJSON)
	}
	return cmd
}

// backupResult is the output of backup --json.
type backupResult struct {
	Node       string   `json:"node"`
	Path       string   `json:"path"`
	Passphrase string   `json:"passphrase,omitempty"` // set only if it was generated
	Missing    []string `json:"lacks,omitempty"`      // things that the file cannot hold, such as env: secrets
}

func backUp(t terminal, nodeFile, path, passphraseFile string, asJSON bool) error {
	const hint = "run it with sudo, on Windows in an administrator's terminal; --node names another node.json"
	node, faults := settings.LoadNode(nodeFile)
	if err := faults.Err(); err != nil {
		return hintedError{err: err, hint: hint}
	}
	file, missing, err := collectBackup(node)
	if err != nil {
		return hintedError{err: err, hint: hint}
	}

	result := backupResult{Node: file.NodeID, Path: path, Missing: missing}
	passphrase := joinfile.NewPassphrase()
	if passphraseFile == "" {
		result.Passphrase = passphrase
	} else if passphrase, err = readChosenPassphrase(t, passphraseFile); err != nil {
		return err
	}
	if err := file.Write(path, passphrase); err != nil {
		return remedies{pki.ErrExists: "a backup is not overwritten: name another file"}.addTo(err)
	}

	spoolAuditEntry(t, node, "backup: keys, tokens and settings written to "+path)
	return printOutcome(t, asJSON, result, true, func() {
		fmt.Fprintf(t.out, "Wrote %s. Keep it off this machine. To rebuild %s: %s\n", path, file.NodeID,
			commandStyleFor(node.Path, hasService(node, file.Name)).JoinCommand(path, node.Dir))
		if result.Passphrase != "" {
			fmt.Fprintf(t.out, "    passphrase: %s\nIt is not stored anywhere: save it now.\n", result.Passphrase)
		}
		for _, item := range missing {
			fmt.Fprintf(t.out, "Not included: %s.\n", v1.OneLine(item))
		}
	})
}

func collectBackup(node *settings.Node) (file *joinfile.File, missing []string, err error) {
	source := joinfile.Source{Dir: node.Dir, CheckAccess: service.AccessCheckerOf(node.Path)}
	source.Node, err = settings.ReadBounded(node.Path, settings.MaxFileBytes)
	if err != nil {
		return nil, nil, err
	}
	source.Settings, err = install.ReadSettings(node)
	if err != nil {
		return nil, nil, err
	}
	if file, missing, err = joinfile.Collect(source); err != nil {
		return nil, nil, err
	}
	file.People, err = os.ReadFile(filepath.Join(node.DataDir, settings.PeopleCopyName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	file.Kind = joinfile.KindBackup
	file.Name = service.ConnectorIn(node.Dir)
	// A node that has never run may be waiting for the cut-over from Moogsoft's connector.
	file.LeaveStopped = !install.HasRun(node.DataDir)
	return file, missing, nil
}

// minPassphraseLength is the minimum for a passphrase that the user chooses. A backup holds a
// node's keys and passwords, and can be attacked offline.
const minPassphraseLength = 12

func readChosenPassphrase(t terminal, file string) (string, error) {
	passphrase, err := secretInput{file: file, prompt: "Passphrase", typeTwice: true}.read(t)
	if err != nil {
		return "", err
	}
	passphrase = joinfile.StripInvisible(passphrase)
	if utf8.RuneCountInString(passphrase) < minPassphraseLength {
		return "", hintedError{
			err:  fmt.Errorf("the passphrase has fewer than %d characters", minPassphraseLength),
			hint: "without --passphrase-file, one is generated",
		}
	}
	return passphrase, nil
}

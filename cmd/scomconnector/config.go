package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/poller/kit/human"
)

var configCommand = command{
	group: operateGroup, name: "config", short: "show, edit or roll back the cluster's settings",
	about: `Shows and changes the settings that a running cluster shares. A witness can only show them. Passwords are never shown. They
appear encrypted (sealed:...) or as plain:(hidden), and applying that text keeps the current password. Without the operator
token, the text has neither comments nor sealed values.`,
	subcommands: []command{
		{
			name: "edit", arg: "[FILE]", about: "opens the settings in use in $VISUAL or $EDITOR, then does the same as apply. After an error the edit is kept, " +
				"and FILE resumes it",
			flags: forcibleSettingsCommand(editConfig),
		},
		{
			name: "reload", about: "applies the edited " + settings.ClusterFileName + " of this machine's node, as systemctl reload and SIGHUP do. It refuses " +
				"if the settings in use have changed since the node last loaded that file, or if a destination would no longer receive anything",
			flags: plainReadCommand(reloadConfig),
		},
		{name: "show", about: "prints the settings in use, or writes them to a file", flags: func(fs *flag.FlagSet) action {
			version := fs.String("version", "", "`N` another version than the one in use")
			versions := fs.Bool("versions", false, "list the versions that are kept, with author and time")
			out := fs.String("out", "", "`FILE` where to write the settings, instead of standard output; no existing file is overwritten, except the node's own")
			return readCommand(fs, func(t terminal, n *nodeClient, _ string) error {
				if *out != "" && (*versions || n.json) {
					return usageError{errors.New("--out writes the settings themselves: leave out --json and --versions")}
				}
				if *versions {
					return showVersions(t, n)
				}
				return showConfig(t, n, *version, *out)
			})
		}},
		{name: "diff", arg: "FILE", about: "shows what FILE would change, key by key, and the effects", flags: plainReadCommand(diffConfig)},
		{
			name: "apply", arg: "FILE", about: "shows the diff, asks for confirmation, has the leader test new addresses and secrets, and applies FILE on all nodes. " +
				"Every reachable node checks the text, and the " +
				"secrets and certificates that it names; if anything is wrong, it is listed and nothing is changed",
			flags: forcibleSettingsCommand(applyConfig),
		},
		{
			name: "rollback", arg: "[N]",
			about: "applies version N again; without N, the previous version. Secrets from secret set are kept if their address and account are the same",
			flags: func(fs *flag.FlagSet) action {
				oldSecrets := fs.Bool("old-secrets", false, "also undo secret set")
				return changeCommand(fs, func(t terminal, n *nodeClient, version string) error {
					return rollbackConfig(t, n, version, *oldSecrets)
				})
			},
		},
		{
			name: "import", arg: "FILE", about: "converts the SCOMConnectorConfig.json of Moogsoft's connector: it keeps the keys, replaces what cannot be used, with a " +
				"comment at each place, and reports what is left to do. That connector's last poll time, in SCOMLastPollTime.json next to FILE, becomes " +
				"InitialLookback; its log levels, in SCOMConnector.exe.config, are shown in the form of node.json. No running node is needed",
			flags: importFlags,
		},
		configSchemaCommand,
	},
	notes: `The test takes up to 30 seconds and pages nobody; reload and rollback make none. A rejected secret needs --force, unless the
one in use is rejected too. An unreachable server needs another confirmation. "not tested" is normal where only an alert
could prove delivery, as with PagerDuty, Teams, APEX AIOps and webhooks. To avoid a lockout, an account is not tested after
several failed logons: wait until the time that is printed, or add --force. A mistake that an earlier release accepted
in the settings, such as severity == 'Fatal', causes only a warning.

A change also updates this node's file, unless you give --url or the file has edits. An outdated file is harmless;
config show --out FILE refreshes it. Only the pipelines that use a changed setting restart, and their counts start again.

example: scomconnector config edit
         scomconnector config show --out new.json     then edit new.json
         scomconnector config apply new.json --url http://scomc1:8085 --token-file operator-token
         scomconnector config rollback --yes
         scomconnector config import SCOMConnectorConfig.json --out new/SCOMConnectorConfig.json`,
}

// forcibleSettingsCommand is changeCommand for a command that changes the settings. It adds the
// flag --force, and rejects a witness.
func forcibleSettingsCommand(do func(t terminal, n *nodeClient, file string, force bool) error) func(*flag.FlagSet) action {
	return func(fs *flag.FlagSet) action {
		force := fs.Bool("force", false, "apply even if a new secret or group is rejected, or a destination would no longer receive anything")
		return changeCommand(fs, func(t terminal, n *nodeClient, file string) error {
			if err := n.rejectWitness(); err != nil {
				return err
			}
			return do(t, n, file, *force)
		})
	}
}

func showConfig(t terminal, n *nodeClient, typed, out string) error {
	version, err := parseSettingsVersion(typed)
	if err != nil {
		return err
	}
	stored, err := n.Settings(context.Background(), version)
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
		if !isNodeFile && filepath.Base(out) != settings.ClusterFileName { // a service must be able to read its settings file
			joinfile.ChownToSudoUser(out)
		}
		fmt.Fprintf(t.out, "Wrote version %d, by %s, %s, to %s.\n", stored.Version, v1.OneLine(stored.Author), formatTime(stored.At), out)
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

func showVersions(t terminal, n *nodeClient) error {
	all, err := n.SettingsVersions(context.Background())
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

func diffConfig(t terminal, n *nodeClient, file string) error {
	p, err := newChangeFromFile(n, file)
	if err != nil {
		return err
	}
	if err := p.validate(t, "config apply would refuse it"); err != nil {
		return err
	}
	// With only the read token, the preview is empty.
	if preview, _ := n.PreviewSettings(context.Background(), p.text, 0); len(preview.Faults) > 0 {
		return fmt.Errorf("config apply would refuse it:\n%s", strings.Join(preview.Faults, "\n"))
	}

	defer p.printWarnings(t)
	if n.json {
		return printJSON(t, struct {
			Version uint64 `json:"version"`
			settings.Difference
		}{p.current.Version, p.diff})
	}
	p.printDiff(t)
	p.previewDelivery(t)
	return nil
}

// validate returns the errors for which the nodes would reject the text, as far as they can be
// found locally. An invalid value that a stored version has too causes only a warning.
func (p *settingsChange) validate(t terminal, errorPrefix string) error {
	parsed, faults := settings.ParseCluster(settings.ClusterFileName, settings.WithDummySecrets(p.text), settings.Options{})
	if len(faults) == 0 {
		faults = parsed.CheckKeepsDestination(settings.ClusterFileName, []byte(p.current.Text))
	}

	unchanged := parsed.UnchangedInvalidValues(func() []state.ConfigVersion { return settings.FetchHistory(context.Background(), p.node.Client) })
	for _, f := range parsed.InvalidValues() {
		switch excused := slices.Contains(unchanged, f); {
		case f.IsAboutMask() && (excused || p.rollbackVersion > 0): // only the node knows whether the mask hides a password
		case excused:
			fmt.Fprintf(t.err, "warning: %s\n", v1.OneLine(f.WithoutLocation()))
		default:
			faults = append(faults, f)
		}
	}
	if len(faults) == 0 {
		return nil
	}

	hint := "nothing was changed; correct these lines and try again"
	switch plaintextKeys := settings.PlaintextSecretKeys(p.text); {
	case p.rollbackVersion > 0:
		hint = fmt.Sprintf("nothing was changed; scomconnector config show --version %d --out FILE writes that version to a file, which you can correct and apply", p.rollbackVersion)
	case p.onlyRemoves:
		hint = "nothing was changed; with scomconnector config edit, you can remove the destination and correct these values in one change"
	case p.generated:
		hint = "nothing was changed; correct these values and try again. A secret is given with --secret, and not with --set"
	case slices.ContainsFunc(faults, func(f settings.Fault) bool { return slices.Contains(plaintextKeys, f.Key) }):
		hint = "nothing was changed; scomconnector destination add asks for a new destination's secret and encrypts it, and secret set changes any other"
	}
	return hintedError{err: p.relabelError(fmt.Errorf("%s:\n%w", errorPrefix, faults)), hint: hint}
}

// settingsChange is a proposed text of the cluster's settings, which a command previews and then
// applies.
type settingsChange struct {
	node            *nodeClient
	current         v1.Settings // the settings in use
	name            string      // names the text in messages
	text            []byte
	rollbackVersion uint64 // the version that a rollback restores; 0 for any other change
	force           bool   // apply even if a secret is rejected, or a destination would no longer receive anything
	diff            settings.Difference
	replacedAt      time.Time // for a rollback: when rollbackVersion was replaced
	earlierTexts    [][]byte  // for a rollback: the versions before the current one, back to rollbackVersion
	printedWarnings []string
	finalTest       func() error // runs after the leader's tests; may be nil

	testsServers   bool // the leader tests new addresses and secrets first
	generated      bool // destination add or remove wrote the text, so line numbers would not help the user
	onlyRemoves    bool // destination remove wrote the text, so there is nothing to simulate
	keptSecrets    bool // a rollback has kept current secrets that differ from the old version's
	shortened      bool // the text was obtained without the operator token
	outputIsLogged bool // the output goes to a log, so it must not include alerts' descriptions
	movesPrinted   bool // the preview has already printed the destinations that get a new receiver
}

// newChangeFromFile reads new settings from file, and compares them with the settings in use.
func newChangeFromFile(n *nodeClient, file string) (*settingsChange, error) {
	text, err := settings.ReadBounded(file, settings.MaxFileBytes)
	if err != nil {
		return nil, hintedError{
			err:  fmt.Errorf("read the new settings: %w", err),
			hint: "scomconnector config show --out FILE writes the settings in use to a file, which you can edit and apply",
		}
	}
	return newChangeFromText(n, file, text)
}

func newChangeFromText(n *nodeClient, file string, text []byte) (p *settingsChange, err error) {
	p = &settingsChange{node: n, name: file, text: settings.AsUTF8(text)}
	p.current, err = n.Settings(context.Background(), 0)
	if isNotFound(err) {
		err = nil // the cluster has no settings yet
	}
	if err != nil {
		return nil, err
	}

	// The CRLF line ends that WithLineEndsOf adds on Windows are not an edit.
	if runtime.GOOS == "windows" && !strings.Contains(p.current.Text, "\r\n") {
		p.text = bytes.ReplaceAll(p.text, []byte("\r\n"), []byte("\n"))
	}
	p.shortened = settings.IsShortened(p.text)
	p.text = settings.Unmasked(p.text, []byte(p.current.Text)) // a masked secret is not a change
	return p, p.computeDiff()
}

// computeDiff sets p.diff to the difference between the settings in use and the new text.
func (p *settingsChange) computeDiff() error {
	d, err := settings.Diff([]byte(p.current.Text), p.comparableText())
	if err != nil {
		return hintedError{err: p.relabelError(err), hint: "nothing was changed; correct this line and try again"}
	}
	if p.current.Shortened {
		d.Notes = append(d.Notes, "without the operator token, comments and secrets are not compared")
	}
	p.diff = d
	if p.current.Version > 0 && p.changesKey([]string{"Destinations", "MoogServers"}) {
		preview, _ := p.node.PreviewSettings(context.Background(), p.text, p.rollbackVersion) // empty with only the read token
		p.diff.Notes = slices.Insert(d.Notes, 0, preview.Notes...)
	}
	return nil
}

var (
	errorLocation = regexp.MustCompile(regexp.QuoteMeta(settings.ClusterFileName) + `:\d+: `)
	// sealedText matches an encrypted secret, which has about 300 characters. Its last six are
	// enough to show that it has changed.
	sealedText = regexp.MustCompile(`sealed:[\w-]{100,}([\w-]{6})`)
)

// relabelError replaces the default file name in err with the name of the user's file. For a
// generated text, it removes the file name and line number.
func (p *settingsChange) relabelError(err error) error {
	if p.rollbackVersion > 0 {
		return err
	}
	if p.generated {
		return errors.New(errorLocation.ReplaceAllString(err.Error(), ""))
	}
	return errors.New(strings.ReplaceAll(err.Error(), settings.ClusterFileName+":", p.name+":"))
}

func (p *settingsChange) printDiff(t terminal) {
	same := strings.TrimSpace(string(settings.Masked(p.comparableText()))) == strings.TrimSpace(p.current.Text)
	switch {
	case len(p.diff.Changes) > 0:
		fmt.Fprintf(t.out, "%s, against version %d:\n", p.name, p.current.Version)
	case same:
		fmt.Fprintf(t.out, "%s is the same as version %d, which is in use\n", p.name, p.current.Version)
	default:
		fmt.Fprintf(t.out, "%s differs from version %d in comments and layout only\n", p.name, p.current.Version)
	}
	for _, c := range p.diff.Changes {
		fmt.Fprintln(t.out, sealedText.ReplaceAllString(formatChange(c), "sealed:...$1"))
	}
	printNotes(t, p.diff)
}

func printNotes(t terminal, d settings.Difference) {
	for _, note := range d.Notes {
		fmt.Fprintf(t.out, "note: %s\n", v1.Harmless(note))
	}
}

func formatChange(c settings.Change) string {
	switch {
	case c.Hidden:
		return fmt.Sprintf("  ~ %s: a secret in plain text, which is not shown; it may have changed", c.Key)
	case c.Old == "":
		return fmt.Sprintf("  + %s: %s", c.Key, c.New)
	case c.New == "":
		return fmt.Sprintf("  - %s: %s", c.Key, c.Old)
	}
	return fmt.Sprintf("  ~ %s: %s -> %s", c.Key, c.Old, c.New)
}

func applyConfig(t terminal, n *nodeClient, file string, force bool) error {
	p, err := newChangeFromFile(n, file)
	if err != nil {
		return err
	}
	p.force = force
	p.testsServers = true
	return p.apply(t)
}

func rollbackConfig(t terminal, n *nodeClient, typed string, oldSecrets bool) error {
	from, err := parseSettingsVersion(typed)
	if err != nil {
		return err
	}
	if err := n.rejectWitness(); err != nil {
		return err
	}

	p := &settingsChange{node: n, rollbackVersion: from, force: true}
	if err := p.loadRollback(context.Background()); err != nil {
		return err
	}
	if !oldSecrets {
		if err := p.keepSecrets(t); err != nil {
			return err
		}
	}
	// Masked secrets may differ although the texts are equal, and only the node can compare them.
	if string(p.text) == p.current.Text && !settings.HasMaskedText(p.text) {
		return p.nothingToUndoError()
	}
	return p.apply(t)
}

func (p *settingsChange) nothingToUndoError() error {
	if p.keptSecrets {
		return hintedError{
			err:  fmt.Errorf("nothing was changed: version %d differs from the settings in use only in secrets, which a rollback keeps", p.rollbackVersion),
			hint: fmt.Sprintf("scomconnector config rollback %d --old-secrets also undoes secret set", p.rollbackVersion),
		}
	}
	return hintedError{
		err:  fmt.Errorf("nothing was changed: version %d is the same as the settings in use", p.rollbackVersion),
		hint: "config show --versions lists the other versions",
	}
}

// loadRollback fetches the settings in use and the version to restore, which is by default the
// previous version, and compares them.
func (p *settingsChange) loadRollback(ctx context.Context) error {
	var err error
	p.current, err = p.node.Settings(ctx, 0)
	if err != nil {
		return err
	}

	if p.rollbackVersion == 0 {
		all, err := p.node.SettingsVersions(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(v v1.SettingsVersion) bool { return v.Version < p.current.Version })
		if i < 0 {
			return hintedError{
				err:  fmt.Errorf("there is no version before version %d", p.current.Version),
				hint: "config show --versions lists what is kept",
			}
		}
		p.rollbackVersion = all[i].Version
	}

	stored, err := p.node.Settings(ctx, p.rollbackVersion)
	if err != nil {
		return err
	}
	p.name = fmt.Sprintf("version %d", p.rollbackVersion)
	p.text = []byte(stored.Text)
	p.replacedAt = p.current.At
	for version := p.current.Version - 1; version >= p.rollbackVersion; version-- {
		if stored, err = p.node.Settings(ctx, version); err != nil {
			return err
		}
		p.earlierTexts = append(p.earlierTexts, []byte(stored.Text))
		if version > p.rollbackVersion {
			p.replacedAt = stored.At
		}
	}
	return p.computeDiff()
}

// errSendsNothing rejects settings with which a destination would no longer receive anything.
// --force overrides it.
var errSendsNothing = errors.New("nothing was changed: with these settings a destination would no longer receive anything")

// apply validates and previews the change, asks for confirmation, and applies it on all nodes.
func (p *settingsChange) apply(t terminal) error {
	if err := p.validate(t, "the settings are not usable"); err != nil {
		return err
	}
	if !p.node.json {
		p.printDiff(t)
	}
	sendsNothing := p.previewDelivery(t) && !p.force
	p.printWarnings(t)
	if sendsNothing && p.node.yes {
		return hintedError{err: errSendsNothing, hint: "correct the Filter, or repeat with --force"}
	}

	question := "Apply this on all nodes? [y/N]"
	words := []string{"y", "yes"}
	if sendsNothing {
		question = `Type "nothing" to continue:`
		words = []string{"nothing"}
	}
	if err := p.node.confirmWith(t, question, words...); err != nil {
		return err
	}

	applied, err := p.testAndApply(t)
	if err != nil {
		var hinted hintedError
		if errors.As(withHint(err), &hinted) {
			return hintedError{err: p.relabelError(err), hint: hinted.hint}
		}
		return err
	}
	return p.printApplied(t, applied)
}

// printApplied prints the result of a change that the cluster has accepted. It returns an error for
// a rollback that changed nothing.
func (p *settingsChange) printApplied(t terminal, applied testedChange) error {
	switch {
	case p.rollbackVersion > 0 && applied.Version == p.current.Version:
		return p.nothingToUndoError()
	case p.node.json:
		return printJSON(t, applied)
	case applied.Version == p.current.Version:
		fmt.Fprintf(t.out, "Version %d is in use, as before.\n", applied.Version)
	default:
		fmt.Fprintf(t.out, "Version %d is in use; the leader uses it within a second.\n", applied.Version)
		if unreachable := applied.Unchecked; len(unreachable) > 0 {
			fmt.Fprintf(t.out, "warning: not checked by %s, which is unreachable: it may lack a file that the settings name\n", human.List(unreachable, "and"))
		}
		if !p.movesPrinted {
			printMoves(t.out, applied.Moves)
		}
		if p.rollbackVersion > 0 {
			printRewinds(t.out, applied.Moves, p.replacedAt)
		}
		if before, _ := settings.ParseCluster("", []byte(p.current.Text), settings.Options{}); before.HasDestination() {
			fmt.Fprintf(t.out, "To undo it: scomconnector config rollback %d\n", p.current.Version)
		}
	}
	return nil
}

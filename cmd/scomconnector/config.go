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
			flags: forcing(editConfig),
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
			flags: forcing(applyConfig),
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

// forcing is for a command that changes the settings, and has the flag --force.
func forcing(do func(t terminal, n *nodeClient, file string, force bool) error) func(*flag.FlagSet) action {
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
	version, err := versionOf(typed)
	if err != nil {
		return err
	}
	s, err := n.Settings(context.Background(), version)
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, s)
	}
	text := strings.TrimRight(s.Text, "\n") + "\n"
	if out != "" {
		own := false
		if version == 0 {
			own, err = n.showIntoLocalFile(t, out)
		}
		if !own {
			err = writeNew(out, settings.WithLineEndsOf(runtime.GOOS, []byte(text)))
		}
		if err != nil {
			return err
		}
		if !own && filepath.Base(out) != settings.ClusterFileName { // a service must be able to read its settings file
			joinfile.ChownToSudoUser(out)
		}
		fmt.Fprintf(t.out, "Wrote version %d, by %s, %s, to %s.\n", s.Version, v1.OneLine(s.Author), stamp(s.At), out)
		return nil
	}
	// Standard output has only the settings, so that it can be redirected into a file. Only a terminal does what is in a comment.
	if isTerminal(t.out) {
		text = v1.Harmless(text)
	}
	fmt.Fprintf(t.err, "version %d, by %s, %s\n", s.Version, v1.OneLine(s.Author), stamp(s.At))
	_, err = io.WriteString(t.out, text)
	return err
}

// versionOf is a version as typed; none is 0.
func versionOf(typed string) (uint64, error) {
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
		fmt.Fprintf(w, "%d\t%s\t%s\n", v.Version, stamp(v.At), v1.OneLine(v.Author))
	}
	return w.Flush()
}

func diffConfig(t terminal, n *nodeClient, file string) error {
	p, err := planned(n, file)
	if err != nil {
		return err
	}
	if err := p.validate(t, "config apply would refuse it"); err != nil {
		return err
	}
	if preview, _ := n.PreviewSettings(context.Background(), p.text, 0); len(preview.Faults) > 0 { // a reader gets none
		return fmt.Errorf("config apply would refuse it:\n%s", strings.Join(preview.Faults, "\n"))
	}
	defer p.warn(t)
	if n.json {
		return printJSON(t, struct {
			Version uint64 `json:"version"`
			settings.Difference
		}{p.current.Version, p.diff})
	}
	p.print(t)
	p.simulated(t)
	return nil
}

// validate is why the nodes would refuse the text, as far as
// that shows without them. A text with faults is not compared.
// It warns of wrong values that a stored version has, too.
func (p *plan) validate(t terminal, why string) error {
	c, faults := settings.ParseCluster(settings.ClusterFileName, settings.WithDummySecrets(p.text), settings.Options{})
	if len(faults) == 0 {
		faults = c.CheckKeepsDestination(settings.ClusterFileName, []byte(p.current.Text))
	}
	unchanged := c.UnchangedInvalidValues(func() []state.ConfigVersion { return settings.FetchHistory(context.Background(), p.node.Client) })
	for _, f := range c.InvalidValues() {
		switch excused := slices.Contains(unchanged, f); {
		case f.IsAboutMask() && (excused || p.from > 0): // only the node can tell whether it hides a password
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
	switch typed := settings.PlaintextSecretKeys(p.text); {
	case p.from > 0:
		hint = fmt.Sprintf("nothing was changed; scomconnector config show --version %d --out FILE writes that version to a file, which you can correct and apply", p.from)
	case p.onlyRemoves:
		hint = "nothing was changed; with scomconnector config edit, you can remove the destination and correct these values in one change"
	case p.generated:
		hint = "nothing was changed; correct these values and try again. A secret is given with --secret, and not with --set"
	case slices.ContainsFunc(faults, func(f settings.Fault) bool { return slices.Contains(typed, f.Key) }):
		hint = "nothing was changed; scomconnector destination add asks for a new destination's secret and encrypts it, and secret set changes any other"
	}
	return hintedError{err: p.named(fmt.Errorf("%s:\n%w", why, faults)), hint: hint}
}

// plan is a text that may replace the settings in use.
type plan struct {
	node     *nodeClient
	current  v1.Settings
	name     string // of the text, for messages
	text     []byte
	from     uint64 // the version it was taken from; 0: it is a file
	force    bool   // put it into use even if a secret is rejected, or a destination would be sent nothing any more
	diff     settings.Difference
	leftAt   time.Time // of a rollback: when that version was replaced
	earlier  [][]byte  // of a rollback: the versions from that one up to the one in use
	warned   []string
	lastTest func() error // follows the leader's tests; may be nil

	tests        bool // new addresses and secrets are tested first
	generated    bool // by destination add or remove, so its lines mean nothing to the person
	onlyRemoves  bool // by destination remove, so there is nothing to simulate
	keptSecrets  bool // of a rollback: without them it would change more
	shortened    bool // the file was read without the operator token
	logged       bool // the output goes to a log, which must have no alert's description
	movesPrinted bool // by the preview, which needs SCOM
}

// planned reads the file and the settings in use.
func planned(n *nodeClient, file string) (*plan, error) {
	text, err := settings.ReadBounded(file, settings.MaxFileBytes)
	if err != nil {
		return nil, hintedError{
			err:  fmt.Errorf("read the new settings: %w", err),
			hint: "scomconnector config show --out FILE writes the settings in use to a file, which you can edit and apply",
		}
	}
	return plannedText(n, file, text)
}

func plannedText(n *nodeClient, file string, text []byte) (p *plan, err error) {
	p = &plan{node: n, name: file, text: settings.AsUTF8(text)}
	p.current, err = n.Settings(context.Background(), 0)
	if notFound(err) {
		err = nil // the cluster has none yet: these are the first
	}
	if err != nil {
		return nil, err
	}
	if runtime.GOOS == "windows" && !strings.Contains(p.current.Text, "\r\n") { // the line ends from WithLineEndsOf are no edit
		p.text = bytes.ReplaceAll(p.text, []byte("\r\n"), []byte("\n"))
	}
	p.shortened = settings.IsShortened(p.text)
	p.text = settings.Unmasked(p.text, []byte(p.current.Text)) // a hidden sealed value is no change
	return p, p.compare()
}

func (p *plan) compare() error {
	d, err := settings.Diff([]byte(p.current.Text), p.comparable())
	if err != nil {
		return hintedError{err: p.named(err), hint: "nothing was changed; correct this line and try again"}
	}
	if p.current.Shortened {
		d.Notes = append(d.Notes, "without the operator token, comments and secrets are not compared")
	}
	p.diff = d
	if p.current.Version > 0 && p.touches([]string{"Destinations", "MoogServers"}) {
		preview, _ := p.node.PreviewSettings(context.Background(), p.text, p.from) // a reader gets none
		p.diff.Notes = slices.Insert(d.Notes, 0, preview.Notes...)
	}
	return nil
}

var (
	faultPlace = regexp.MustCompile(regexp.QuoteMeta(settings.ClusterFileName) + `:\d+: `)
	// sealedText has some 300 characters, of which the last show that it has changed.
	sealedText = regexp.MustCompile(`sealed:[\w-]{100,}([\w-]{6})`)
)

// named names the file that was given in place of the usual name.
func (p *plan) named(err error) error {
	if p.from > 0 {
		return err
	}
	if p.generated {
		return errors.New(faultPlace.ReplaceAllString(err.Error(), ""))
	}
	return errors.New(strings.ReplaceAll(err.Error(), settings.ClusterFileName+":", p.name+":"))
}

func (p *plan) print(t terminal) {
	same := strings.TrimSpace(string(settings.Masked(p.comparable()))) == strings.TrimSpace(p.current.Text)
	switch {
	case len(p.diff.Changes) > 0:
		fmt.Fprintf(t.out, "%s, against version %d:\n", p.name, p.current.Version)
	case same:
		fmt.Fprintf(t.out, "%s is the same as version %d, which is in use\n", p.name, p.current.Version)
	default:
		fmt.Fprintf(t.out, "%s differs from version %d in comments and layout only\n", p.name, p.current.Version)
	}
	for _, c := range p.diff.Changes {
		fmt.Fprintln(t.out, sealedText.ReplaceAllString(changeLine(c), "sealed:...$1"))
	}
	printNotes(t, p.diff)
}

func printNotes(t terminal, d settings.Difference) {
	for _, note := range d.Notes {
		fmt.Fprintf(t.out, "note: %s\n", v1.Harmless(note))
	}
}

func changeLine(c settings.Change) string {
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
	p, err := planned(n, file)
	if err != nil {
		return err
	}
	p.force = force
	p.tests = true
	return p.apply(t)
}

func rollbackConfig(t terminal, n *nodeClient, typed string, oldSecrets bool) error {
	from, err := versionOf(typed)
	if err != nil {
		return err
	}
	if err := n.rejectWitness(); err != nil {
		return err
	}
	p := &plan{node: n, from: from, force: true}
	if err := p.older(context.Background()); err != nil {
		return err
	}
	if !oldSecrets {
		if err := p.keepSecrets(t); err != nil {
			return err
		}
	}
	// Hidden secrets may differ, which only the node can tell.
	if string(p.text) == p.current.Text && !settings.HasMaskedText(p.text) {
		return p.nothingToUndo()
	}
	return p.apply(t)
}

func (p *plan) nothingToUndo() error {
	if p.keptSecrets {
		return hintedError{
			err:  fmt.Errorf("nothing was changed: version %d differs from the settings in use only in secrets, which a rollback keeps", p.from),
			hint: fmt.Sprintf("scomconnector config rollback %d --old-secrets also undoes secret set", p.from),
		}
	}
	return hintedError{
		err:  fmt.Errorf("nothing was changed: version %d is the same as the settings in use", p.from),
		hint: "config show --versions lists the other versions",
	}
}

// older reads the version to go back to, and the one in use.
func (p *plan) older(ctx context.Context) error {
	var err error
	p.current, err = p.node.Settings(ctx, 0)
	if err != nil {
		return err
	}
	if p.from == 0 {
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
		p.from = all[i].Version
	}
	s, err := p.node.Settings(ctx, p.from)
	if err != nil {
		return err
	}
	p.name, p.text = fmt.Sprintf("version %d", p.from), []byte(s.Text)
	p.leftAt = p.current.At
	for version := p.current.Version - 1; version >= p.from; version-- {
		if s, err = p.node.Settings(ctx, version); err != nil {
			return err
		}
		p.earlier = append(p.earlier, []byte(s.Text))
		if version > p.from {
			p.leftAt = s.At
		}
	}
	return p.compare()
}

// errSendsNothing refuses settings that need --force.
var errSendsNothing = errors.New("nothing was changed: with these settings a destination would no longer receive anything")

// apply asks, and puts the text into use.
func (p *plan) apply(t terminal) error {
	if err := p.validate(t, "the settings are not usable"); err != nil {
		return err
	}
	if !p.node.json {
		p.print(t)
	}
	nothing := p.simulated(t) && !p.force
	p.warn(t)
	if nothing && p.node.yes {
		return hintedError{err: errSendsNothing, hint: "correct the Filter, or repeat with --force"}
	}
	question := "Apply this on all nodes? [y/N]"
	words := []string{"y", "yes"}
	if nothing {
		question = `Type "nothing" to continue:`
		words = []string{"nothing"}
	}
	if err := p.node.confirmWith(t, question, words...); err != nil {
		return err
	}
	applied, err := p.testAndChange(t)
	if err != nil {
		var h hintedError
		if errors.As(withHint(err), &h) {
			return hintedError{err: p.named(err), hint: h.hint}
		}
		return err
	}
	switch {
	case p.from > 0 && applied.Version == p.current.Version:
		return p.nothingToUndo()
	case p.node.json:
		return printJSON(t, applied)
	case applied.Version == p.current.Version:
		fmt.Fprintf(t.out, "Version %d is in use, as before.\n", applied.Version)
	default:
		fmt.Fprintf(t.out, "Version %d is in use; the leader uses it within a second.\n", applied.Version)
		if away := applied.Unchecked; len(away) > 0 {
			fmt.Fprintf(t.out, "warning: not checked by %s, which is unreachable: it may lack a file that the settings name\n", human.List(away, "and"))
		}
		if !p.movesPrinted {
			printMoves(t.out, applied.Moves)
		}
		if p.from > 0 {
			printRewinds(t.out, applied.Moves, p.leftAt)
		}
		if before, _ := settings.ParseCluster("", []byte(p.current.Text), settings.Options{}); before.HasDestination() {
			fmt.Fprintf(t.out, "To undo it: scomconnector config rollback %d\n", p.current.Version)
		}
	}
	return nil
}

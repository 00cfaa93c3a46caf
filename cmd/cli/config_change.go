package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/kit/human"
)

// settingsChange is a proposed text of the cluster's settings, which a command previews and then
// applies.
type settingsChange struct {
	node            *nodeClient
	current         v1.Settings // the settings in use
	name            string      // names the text in messages
	text            []byte
	rollbackVersion uint64 // the version that a rollback restores; 0 for any other change
	force           bool   // apply in spite of a failed test, a secret's new receiver, or a loss of alerts
	diff            settings.Difference
	replacedAt      time.Time // for a rollback: when rollbackVersion was replaced
	earlierTexts    [][]byte  // for a rollback: the versions before the current one, back to rollbackVersion
	printedWarnings []string
	finalTest       func() error // runs after the leader's tests; may be nil

	testsServers   bool // the leader tests new addresses and secrets first
	generated      bool // destination add or remove wrote the text, so line numbers would not help the user
	onlyRemoves    bool // destination remove wrote the text, so only the effects on other destinations are shown
	keptSecrets    bool // a rollback has kept current secrets that differ from the old version's
	shortened      bool // the text was exported without the operator token, so it lacks comments and sealed values
	outputIsLogged bool // the output goes to a log, so it must not include alerts' descriptions
	atStart        bool // the node has just started, so the leader may not be able to simulate yet
	mayRepairSCOM  bool // a reload changes how SCOM is read
	movesPrinted   bool // the preview has already listed the destinations whose address or key changes
}

// newChangeFromFile reads new settings from file, and compares them with the settings in use.
func newChangeFromFile(ctx context.Context, n *nodeClient, file string) (*settingsChange, error) {
	text, err := settings.ReadBounded(file, settings.MaxFileBytes)
	if err != nil {
		return nil, hintedError{
			err:  fmt.Errorf("read the new settings: %w", err),
			hint: "scomconnector config show --out FILE writes the settings in use to a file, which you can edit and apply",
		}
	}
	return newChangeFromText(ctx, n, file, text)
}

func newChangeFromText(ctx context.Context, n *nodeClient, file string, text []byte) (p *settingsChange, err error) {
	p = &settingsChange{node: n, name: file, text: settings.AsUTF8(text)}
	p.current, err = n.Settings(ctx, 0)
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
	return p, p.computeDiff(ctx)
}

// keepReplacedSecrets keeps a file from undoing "secret set". It queries the node, because only a
// node can compare plain: secrets.
func (p *settingsChange) keepReplacedSecrets(ctx context.Context) error {
	if p.current.Shortened || !strings.Contains(p.current.Text, "sealed:") { // Shortened means no operator token
		return nil
	}
	preview, err := p.node.PreviewSettings(ctx, p.text, 0)
	if err != nil {
		return err
	}
	if keys := preview.UnclearSecrets; len(keys) > 0 {
		return hintedError{
			err: fmt.Errorf("nothing was changed: %s may bring back a secret that secret set has replaced, in %s",
				p.name, v1.OneLine(human.List(keys, "and"))),
			hint: "copy the sealed value from scomconnector config show into the file; or make the change with config edit",
		}
	}

	var notes []string
	for _, key := range slices.Sorted(maps.Keys(preview.KeptSecrets)) {
		fields, err := settings.FindSecretFields(p.text, key)
		if err != nil {
			return err
		}
		note := key + " keeps the secret from secret set, which is newer; config edit can undo that"
		if old := fields[0].Reference; strings.HasPrefix(old, "file:") || strings.HasPrefix(old, "env:") {
			note = fmt.Sprintf("%s keeps the secret from secret set, so %s is no longer read, even if it has a newer secret; "+
				"to go back to it, write it into that key with config edit", key, old)
		}
		notes = append(notes, note)
		fields[0].Reference = preview.KeptSecrets[key]
		p.text = settings.WithSecrets(p.text, fields[:1])
	}
	if len(notes) == 0 {
		return nil
	}
	err = p.computeDiff(ctx)
	p.diff.Notes = append(p.diff.Notes, notes...)
	return err
}

// computeDiff sets p.diff to the difference between the settings in use and the new text.
func (p *settingsChange) computeDiff(ctx context.Context) error {
	d, err := settings.Diff([]byte(p.current.Text), p.comparableText())
	if err != nil {
		return hintedError{err: p.relabelError(err), hint: "nothing was changed; correct this line and try again"}
	}
	if p.current.Shortened {
		d.Notes = append(d.Notes, "without the operator token, comments and secrets are not compared")
	}
	p.diff = d
	if p.current.Version > 0 && p.changesKey([]string{"Destinations", "MoogServers"}) {
		// Empty with only the read token.
		preview, _ := p.node.PreviewSettings(ctx, p.text, p.rollbackVersion)
		p.diff.Notes = slices.Insert(d.Notes, 0, preview.Notes...)
	}
	return nil
}

// validate returns the errors for which the nodes would reject the text, as far as they can be
// found locally. An invalid value that a stored version has too causes only a warning.
func (p *settingsChange) validate(ctx context.Context, t terminal, errorPrefix string) error {
	parsed, faults := settings.ParseCluster(settings.ClusterFileName, settings.WithDummySecrets(p.text),
		settings.Options{})
	if len(faults) == 0 {
		faults = parsed.CheckKeepsDestination(settings.ClusterFileName, []byte(p.current.Text))
	}

	unchanged := parsed.UnchangedInvalidValues(func() []state.ConfigVersion {
		return preflight.FetchHistory(ctx, p.node.Client)
	})
	for _, f := range parsed.InvalidValues() {
		switch excused := slices.Contains(unchanged, f); {
		// Only the node knows whether a masked value hides a password.
		case f.IsAboutMask() && (excused || p.rollbackVersion > 0):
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
		hint = fmt.Sprintf(
			"nothing was changed; scomconnector config show --version %d --out FILE writes that version to a file, which you can correct and apply",
			p.rollbackVersion)
	case p.onlyRemoves:
		hint = "nothing was changed; with scomconnector config edit, you can remove the destination and correct these values in one change"
	case p.generated:
		hint = "nothing was changed; correct these values and try again. A secret is given with --secret, and not with --set"
	case slices.ContainsFunc(faults, func(f settings.Fault) bool { return slices.Contains(plaintextKeys, f.Key) }):
		hint = "nothing was changed; scomconnector destination add asks for a new destination's secret and encrypts it, and secret set changes any other"
	}
	return hintedError{err: p.relabelError(fmt.Errorf("%s:\n%w", errorPrefix, faults)), hint: hint}
}

var (
	errorLocation = regexp.MustCompile(regexp.QuoteMeta(settings.ClusterFileName) + `:\d+: `)
	// sealedText matches an encrypted secret, which has about 300 characters. Its last six are
	// enough to show that it has changed.
	sealedText = regexp.MustCompile(`sealed:[\w-]{100,}([\w-]{6})`)
)

// relabelError replaces the default file name in err with the name of the user's file. For a
// generated text, it removes the file name and line number. A rollback's error is left unchanged.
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
	case c.Old == c.New:
		return fmt.Sprintf("  ~ %s: %s, whose hidden part has changed", c.Key, c.New)
	case c.Old == "":
		return fmt.Sprintf("  + %s: %s", c.Key, c.New)
	case c.New == "":
		return fmt.Sprintf("  - %s: %s", c.Key, c.Old)
	}
	return fmt.Sprintf("  ~ %s: %s -> %s", c.Key, c.Old, c.New)
}

// These errors reject settings that lose alerts, unless a person confirms them or --force is given.
var (
	errSendsNothing = errors.New("nothing was changed: with these settings a destination would no longer receive anything")
	errNoPager      = errors.New("nothing was changed: with these settings some Critical alerts would reach no pager")
)

// apply validates and previews the change, asks for confirmation, and applies it on all nodes.
func (p *settingsChange) apply(ctx context.Context, t terminal) error {
	if err := p.validate(ctx, t, "the settings are not usable"); err != nil {
		return err
	}
	if !p.node.json {
		p.printDiff(t)
	}
	simulated, err := p.previewDelivery(ctx, t)
	if err != nil {
		return err
	}
	var loss error
	if !p.force {
		loss = lossIn(simulated)
	}
	p.printWarnings(ctx, t)
	if loss != nil && p.node.yes {
		return hintedError{err: loss, hint: "correct the selection of alerts, or repeat with --force"}
	}

	question := "Apply this on all nodes? [y/N]"
	words := []string{"y", "yes"}
	if errors.Is(loss, errSendsNothing) {
		question = `Type "nothing" to continue:`
		words = []string{"nothing"}
	}
	if err := p.node.confirmWith(t, question, words...); err != nil {
		return err
	}

	p.node.ForcesSettings = p.force || !p.node.yes // a person has seen the warnings, and has confirmed them
	applied, err := p.testAndApply(ctx, t)
	if err != nil {
		if hinted, ok := errors.AsType[hintedError](withHint(err)); ok {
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
			fmt.Fprintf(t.out,
				"warning: not checked by %s, which is unreachable: it may lack a file that the settings name\n",
				human.List(unreachable, "and"))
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

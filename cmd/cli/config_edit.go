package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/datadir"
	"scomconnector/cmd/settings"
)

// draft is an edit of the settings, in a temporary folder that only this account can read.
type draft struct {
	path string
	// base is the version that the edit starts from, or 0 if that is unknown. It is part of the
	// file's name, so that the edit can be resumed.
	base uint64
}

const (
	draftFolderPrefix = "scomconnector-edit-"
	draftNameFormat   = "settings-%d.json"
)

func newDraft(base uint64, text []byte) (draft, error) {
	dir := filepath.Join(os.TempDir(), fmt.Sprint(draftFolderPrefix, rand.Uint32()))
	if err := datadir.Mkdir(dir, 0o700); err != nil {
		return draft{}, fmt.Errorf("make a folder for the edit: %w", err)
	}
	d := draft{path: filepath.Join(dir, fmt.Sprintf(draftNameFormat, base)), base: base}
	return d, os.WriteFile(d.path, text, 0o600)
}

// openDraft resumes the edit in file. Without a file it starts one from the settings in use.
func openDraft(ctx context.Context, n *nodeClient, file string) (draft, error) {
	current, err := n.Settings(ctx, 0)
	if err != nil {
		return draft{}, err
	}
	if file == "" {
		return newDraft(current.Version, settings.WithLineEndsOf(runtime.GOOS, []byte(current.Text)))
	}
	var d draft
	d.path, err = filepath.Abs(file)
	if err == nil {
		_, err = fmt.Sscanf(filepath.Base(d.path), draftNameFormat, &d.base)
	}
	if err != nil || d.base == 0 || !strings.HasPrefix(filepath.Base(filepath.Dir(d.path)), draftFolderPrefix) {
		return d, hintedError{
			err:  fmt.Errorf("%s is not an edit that config edit has kept", file),
			hint: "scomconnector config apply FILE applies any other file",
		}
	}
	_, err = os.Stat(d.path)
	return d, err
}

// editConfig opens the settings in an editor until they are applied or the user gives up. An edit
// that was not applied is kept.
func editConfig(ctx context.Context, t terminal, n *nodeClient, file string, force bool) error {
	editor := strings.TrimSpace(cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR")))
	if editor == "" && t.canPrompt() {
		editor = usualEditor()
	}
	if editor == "" {
		return hintedError{
			err:  errors.New("there is no editor to start"),
			hint: "set EDITOR to one; a script sets it to a command that changes the file, and adds --yes",
		}
	}

	pending, err := openDraft(ctx, n, file)
	if err != nil {
		return err
	}
	for {
		if err = pending.edit(t, n, editor); err == nil {
			err = pending.apply(ctx, t, n, force)
		}
		if err == nil {
			pending.remove(t)
			return nil
		}
		if n.yes || n.json || !t.canPrompt() || errors.Is(err, errReported) {
			break
		}
		reportError(t, nil, withHint(err))
		err = errReported
		if n.confirm(t, "Edit it again?") != nil {
			break
		}
	}

	fmt.Fprintf(t.err, "Your edit is kept. To resume it: scomconnector config edit %s\n", pending.path)
	kept, _ := settings.ReadBounded(pending.path, settings.MaxFileBytes) // if this fails, only the warning is lost
	if keys := settings.PlaintextSecretKeys(kept); len(keys) > 0 {
		fmt.Fprintf(t.err, "warning: the kept edit holds %s unencrypted: unless you resume it, delete the folder %s\n",
			v1.OneLine(strings.Join(keys, ", ")), filepath.Dir(pending.path))
	}
	return err
}

// remove deletes the draft's folder, including the editor's backup files, which may hold a
// password. The settings are already applied, so a failure is only a warning.
func (d draft) remove(t terminal) {
	_ = os.Remove(d.path) // first, in case the folder cannot be deleted
	if err := os.RemoveAll(filepath.Dir(d.path)); err != nil {
		fmt.Fprintf(t.err, "warning: the edit's folder was not deleted: %v\n", err)
	}
}

func (d draft) edit(t terminal, n *nodeClient, editor string) error {
	cmd := editorCommand(editor, d.path)
	cmd.Stdout = t.out
	cmd.Stderr = t.err
	if in, is := t.in.(*os.File); is {
		cmd.Stdin = in
	}
	if n.json {
		cmd.Stdout = t.err
	}
	if err := cmd.Run(); err != nil {
		return hintedError{
			err:  fmt.Errorf("nothing was changed: the editor %q failed: %w", editor, err),
			hint: "VISUAL or EDITOR names the editor",
		}
	}
	return nil
}

func (d draft) apply(ctx context.Context, t terminal, n *nodeClient, force bool) error {
	change, err := newChangeFromFile(ctx, n, d.path)
	if err != nil {
		return err
	}
	base, err := n.Settings(ctx, d.base)
	if err != nil {
		return hintedError{
			err:  err,
			hint: "scomconnector config apply " + d.path + " shows what the edit changes in the settings in use, and asks",
		}
	}
	if settings.Digest(change.text) == settings.Digest([]byte(base.Text)) {
		return n.printResult(t, v1.SettingsApplied{Version: change.current.Version},
			"The text was not changed. If your editor returned before you had saved, give it its flag to wait, such as EDITOR='code --wait'.")
	}
	if err := change.checkConcurrentChanges(base); err != nil {
		return err
	}
	change.force = force
	change.testsServers = true
	return change.apply(ctx, t)
}

// checkConcurrentChanges returns an error if the new text would undo a change that somebody else
// has applied since base.
func (p *settingsChange) checkConcurrentChanges(base v1.Settings) error {
	theirs, err := settings.Diff([]byte(base.Text), []byte(p.current.Text))
	if err != nil {
		return err
	}
	var undone []string
	for _, c := range theirs.Changes {
		if slices.Contains(p.diff.Keys(), c.Key) {
			undone = append(undone, formatChange(c))
		}
	}
	if len(undone) == 0 {
		return nil
	}
	return hintedError{
		err: fmt.Errorf("nothing was changed: version %d, by %s, was applied meanwhile, and your edit would undo this:\n%s",
			p.current.Version, v1.OneLine(p.current.Author), strings.Join(undone, "\n")),
		hint: "make the same change in your edit; or, to undo it, use scomconnector config apply " + p.name,
	}
}

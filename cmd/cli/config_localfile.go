package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
)

// applySettings applies the text on all nodes. Without --url, it also tries to update the local
// node's settings file, because a later reload must start from the settings in use. A file that
// holds an unapplied edit is left unchanged.
func (n *nodeClient) applySettings(ctx context.Context,
	t terminal, text []byte, expectedVersion, rollbackVersion uint64,
) (v1.SettingsApplied, error) {
	applied, err := n.ApplySettings(ctx, text, expectedVersion, rollbackVersion)
	if err != nil || n.localNode == nil {
		return applied, err
	}

	active, err := preflight.ReadInUse(n.localNode)
	if err != nil {
		return applied, nil //nolint:nilerr // the settings are changed, and an older file does no harm
	}
	file := active.FilePath(n.localNode)
	switch state, _ := active.CompareFile(n.localNode); {
	case state.HasUnappliedEdit():
		fmt.Fprintf(t.err, "warning: %s was edited and is not in use: %s\n", file, state.Advice(file))
	case state == settings.FileOlder, state == settings.FileEquivalent:
		if err := n.updateDefaultFile(&active); errors.Is(err, errFileDamaged) {
			fmt.Fprintf(t.err, "warning: %v; scomconnector config show --out %s writes it again\n", err, v1.OneLine(file))
		} else if err != nil {
			fmt.Fprintf(t.err, "note: this node's file keeps the older version: %v\n", err)
		}
	}
	return applied, nil
}

// updateDefaultFile updates the settings file in the node's folder, and writes nowhere else. The
// service's account can create links, and can change ConfigFlag (the node's record of its
// --config), so neither may decide which file root overwrites.
func (n *nodeClient) updateDefaultFile(active *settings.Active) error {
	if active.ConfigFlag != "" {
		return fmt.Errorf("scomconnector config show --out %s updates it", v1.OneLine(active.ConfigFlag))
	}
	folder, err := os.OpenRoot(n.localNode.Dir)
	if err != nil {
		return err
	}
	defer folder.Close() //nolint:errcheck // only a handle
	file, err := folder.OpenFile(settings.ClusterFileName, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return n.updateFile(file, active)
}

// updateFile writes the settings in use to file, and closes it. It writes in place, to keep the
// file's owner, mode and access list.
func (n *nodeClient) updateFile(file *os.File, active *settings.Active) error {
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	text := settings.WithLineEndsOf(runtime.GOOS, active.Text)
	if runtime.GOOS != "windows" && info.Mode().Perm()&0o004 != 0 && active.HasPlainSecrets() {
		text = settings.Masked(text) // every account can read the file
	}
	if err := errors.Join(overwrite(file, text), file.Close()); err != nil {
		return err
	}
	// ReadInUse waits briefly until the node has seen the file, so that the user can edit it again
	// at once.
	_, err = preflight.ReadInUse(n.localNode)
	return err
}

// rewritableFile is the part of *os.File that overwrite needs.
type rewritableFile interface {
	io.Reader
	io.WriterAt
	Truncate(size int64) error
}

var errFileDamaged = errors.New("this node's file may be damaged")

// overwrite replaces the file's content with text. After a failure it tries to restore the old
// content, which normally fits even on a full disk, because the file still has its blocks.
func overwrite(file rewritableFile, text []byte) error {
	old, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	write := func(text []byte) error {
		if _, err := file.WriteAt(text, 0); err != nil {
			return err
		}
		return file.Truncate(int64(len(text)))
	}
	if err = write(text); err != nil && write(old) != nil {
		return fmt.Errorf("%w: %w", errFileDamaged, err)
	}
	return err
}

// refreshLocalFile implements config show --out for the local node's settings file, and first saves
// an unapplied edit as a draft. It returns false if out is a different file.
func (n *nodeClient) refreshLocalFile(t terminal, out string) (bool, error) {
	target, err := os.Stat(out)
	if err != nil || n.localNode == nil {
		return false, nil //nolint:nilerr // it is written as a new file
	}
	saved, _ := n.localNode.ReadActiveCopy() // if this fails, FilePath returns the default file
	file := saved.FilePath(n.localNode)
	if info, err := os.Stat(file); err != nil || !os.SameFile(info, target) {
		return false, nil //nolint:nilerr // out is not the node's file
	}

	active, err := preflight.ReadInUse(n.localNode)
	if err != nil {
		return true, err
	}
	if state, _ := active.CompareFile(n.localNode); state.HasUnappliedEdit() {
		text, err := settings.ReadBounded(out, settings.MaxFileBytes)
		if err != nil {
			return true, err
		}
		kept, err := newDraft(0, text)
		if err != nil {
			return true, err
		}
		fmt.Fprintf(t.out, "The edit that was not in use is saved in %s.\n", kept.path)
	}

	outFile, err := os.OpenFile(out, os.O_RDWR, 0)
	if err != nil {
		return true, err
	}
	return true, n.updateFile(outFile, &active)
}

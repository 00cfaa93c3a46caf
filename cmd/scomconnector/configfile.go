package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// change is ApplySettings for every command that changes the settings. It also updates the file of this machine's node, unless that
// holds an edit: a later reload must start from the settings in use.
func (n *nodeClient) change(t terminal, text []byte, expect, from uint64) (v1.SettingsApplied, error) {
	applied, err := n.ApplySettings(context.Background(), text, expect, from)
	if err != nil || n.localNode == nil {
		return applied, err
	}
	active, err := settings.ReadInUse(n.localNode)
	if err != nil {
		return applied, nil //nolint:nilerr // the settings are changed, and an older file does no harm
	}
	file := active.FilePath(n.localNode)
	switch state, _ := active.CompareFile(n.localNode); {
	case state.HasUnappliedEdit():
		fmt.Fprintf(t.err, "warning: %s was edited and is not in use: %s\n", file, state.Advice(file))
	case state == settings.FileOlder:
		if err := n.updateUsualFile(&active); errors.Is(err, errFileDamaged) {
			fmt.Fprintf(t.err, "warning: %v; scomconnector config show --out %s writes it again\n", err, v1.OneLine(file))
		} else if err != nil {
			fmt.Fprintf(t.err, "note: this node's file keeps the older version: %v\n", err)
		}
	}
	return applied, nil
}

// updateUsualFile writes only in the node's folder. The service's account can change ConfigFlag and make links, so neither may decide
// which file root overwrites.
func (n *nodeClient) updateUsualFile(active *settings.Active) error {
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

// updateFile writes the settings in use to the node's file, and closes it. It writes in place, which keeps owner, mode and access list.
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
	_, err = settings.ReadInUse(n.localNode) // returns once the node has seen the file, which may be edited again at once
	return err
}

// rewritable is an open file.
type rewritable interface {
	io.Reader
	io.WriterAt
	Truncate(size int64) error
}

var errFileDamaged = errors.New("this node's file may be damaged")

// overwrite puts the old text back after a failure. That fits on a full disk, since the file still has its blocks.
func overwrite(file rewritable, text []byte) error {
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

// showIntoLocalFile is config show --out for the file of this machine's node. It reports false if out is another file.
func (n *nodeClient) showIntoLocalFile(t terminal, out string) (bool, error) {
	target, err := os.Stat(out)
	if err != nil || n.localNode == nil {
		return false, nil //nolint:nilerr // it is written as a new file
	}
	saved, _ := n.localNode.ReadActiveCopy() // without it the node has the usual file
	file := saved.FilePath(n.localNode)
	if info, err := os.Stat(file); err != nil || !os.SameFile(info, target) {
		return false, nil //nolint:nilerr // the node has no file
	}
	active, err := settings.ReadInUse(n.localNode)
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
	named, err := os.OpenFile(out, os.O_RDWR, 0)
	if err != nil {
		return true, err
	}
	return true, n.updateFile(named, &active)
}

package members

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
)

// unfinishedMarkName names the mark: a file that exists while a single node's first Add writes its
// files. It holds the absolute path of Options.Out, so that the next run can clean up after an
// interruption.
const unfinishedMarkName = "add-unfinished"

func (a *addition) markPath() string { return filepath.Join(a.node.Dir, unfinishedMarkName) }

// chooseOutFolder reads the mark of an interrupted run. If Out is empty, it picks an unused folder,
// or the interrupted run's.
func (a *addition) chooseOutFolder() {
	// With ClusterTls set, the marked run got as far as replacing node.json, and its files are in use.
	if a.node.ClusterTls.CertFile == "" {
		text, _ := settings.ReadBounded(a.markPath(), settings.MaxFileBytes) // empty without a mark
		a.interruptedOut = string(text)
	}
	if a.Out != "" {
		return
	}

	name := "add-" + strings.ToLower(string(a.Role))
	a.Out = name
	for i := 2; exists(a.Out) && absolute(a.Out) != a.interruptedOut; i++ {
		a.Out = fmt.Sprintf("%s-%d", name, i)
	}
}

// write writes the new files, and replaces node.json last and atomically. Until then the new files
// have no effect. It shows the result before that, so that the node never depends on a CA whose
// passphrase nobody has seen.
func (a *addition) write(show func(Result) error) (err error) {
	created, err := a.clearTargetPaths()
	if err != nil {
		return err
	}
	if !exists(a.Out) {
		created = append(created, a.Out)
	}
	defer func() {
		if err != nil {
			for _, path := range created {
				os.Remove(path)
			}
		}
		os.Remove(a.markPath())
	}()

	if len(a.localKeys) > 0 {
		os.Remove(a.markPath())
		if err := pki.Write(a.node.Dir,
			append([]pki.File{{Name: unfinishedMarkName, Text: []byte(absolute(a.Out))}}, a.localKeys...)); err != nil {
			return err
		}
	}
	for _, f := range a.files {
		if err := f.content.Write(f.Path, f.Passphrase); err != nil {
			return err
		}
	}

	if err := show(a.result()); err != nil || slices.Equal(a.members, a.node.Members) {
		return err
	}
	if err := pki.Replace(a.node.Path, a.nodeText); err != nil {
		return fmt.Errorf("do not follow these steps, since node.json could not be replaced: %w", err)
	}
	return nil
}

// clearTargetPaths returns the paths of the new files, after removing the files that an interrupted
// run has left there. It fails if another file is in the way. The path in the mark is only
// compared, never removed, because the node's account can write the mark.
func (a *addition) clearTargetPaths() ([]string, error) {
	leftOver := map[string]bool{}
	for _, f := range a.localKeys {
		leftOver[filepath.Join(a.node.Dir, f.Name)] = a.interruptedOut != ""
	}
	for _, f := range a.files {
		leftOver[f.Path] = a.interruptedOut == absolute(a.Out)
	}

	paths := slices.Sorted(maps.Keys(leftOver))
	for _, path := range paths {
		if leftOver[path] {
			os.Remove(path)
		}
		if exists(path) {
			return nil, fmt.Errorf("%s %w", path, pki.ErrExists)
		}
	}
	return paths, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func absolute(path string) string {
	abs, _ := filepath.Abs(path) // empty without a working folder
	return cmp.Or(abs, path)
}

package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// checkSubject is the text of the cluster's settings that a check examines.
type checkSubject struct {
	name   string // a path, or InUseName
	text   []byte
	faults Faults // why the text could not be read
}

// chooseSubject returns the settings to check, and describes them in r.Subject. It prefers the
// named file, then the settings in use, then the node's own file. Unless r is lenient, as for the
// doctor command, an edit that a reload would apply comes before the settings in use, because
// people run the check before they reload.
func (r *Report) chooseSubject(n *Node, namedPath string, active *Active, inUseErr error) checkSubject {
	nodeFilePath := active.FilePath(n)
	if abs, err := filepath.Abs(namedPath); err == nil && namedPath != "" {
		namedPath = abs // so that the file can be found from any folder
	}
	if _, err := os.Stat(namedPath); namedPath == nodeFilePath && errors.Is(err, fs.ErrNotExist) {
		namedPath = ""
	}
	if inUseErr != nil {
		return r.chooseFileSubject(n, namedPath, nodeFilePath, inUseErr)
	}

	inUse := fmt.Sprintf("version %d", active.Version)
	fileState, _ := active.CompareFile(n)
	switch {
	// Releases that store no NodeDigest had no reload, so their files may always have differed from
	// the settings in use. That must not stop an upgrade.
	case fileState == FileDiverged && namedPath == "" && !r.lenient && active.NodeDigest != "":
		r.Faults = append(r.Faults, Fault{
			File:    nodeFilePath,
			Message: "it was edited, and a reload would refuse it: " + fileState.Advice(nodeFilePath),
		})
	case fileState.HasUnappliedEdit():
		r.Warnings = append(r.Warnings, Fault{
			File:    nodeFilePath,
			Message: "it was edited and is not in use: " + fileState.Advice(nodeFilePath),
		})
	}
	if namedPath == "" && fileState.IsReloadable() && !r.lenient {
		namedPath = nodeFilePath
	}

	switch {
	case namedPath != "":
		s := fileSubject(namedPath)
		s.text = Unmasked(s.text, active.Text)
		r.Subject = fmt.Sprintf("%s, which is NOT in use (%s is)", namedPath, inUse)
		if Digest(s.text) == Digest(active.Text) {
			r.Subject = fmt.Sprintf("%s, which equals the settings in use (%s)", namedPath, inUse)
		}
		return s
	case fileState == FileInUse:
		r.Subject = fmt.Sprintf("the settings in use (%s), which equal %s", inUse, nodeFilePath)
		return checkSubject{name: nodeFilePath, text: active.Text}
	case fileState == FileOlder:
		r.Subject = fmt.Sprintf("the settings in use (%s), not %s, which is an older version", inUse, nodeFilePath)
	case fileState.HasUnappliedEdit():
		r.Subject = fmt.Sprintf("the settings in use (%s), NOT the edited %s", inUse, nodeFilePath)
	default:
		r.Subject = fmt.Sprintf("the settings in use (%s)", inUse)
	}
	return checkSubject{name: InUseName, text: active.Text}
}

// chooseFileSubject chooses a file to check when the settings in use are unknown.
func (r *Report) chooseFileSubject(n *Node, namedPath, nodeFilePath string, inUseErr error) checkSubject {
	if namedPath == "" {
		namedPath = nodeFilePath
		if _, err := os.Stat(nodeFilePath); errors.Is(err, fs.ErrNotExist) && r.Node != nil {
			r.Subject = "only " + n.Path + "; " + inUseErr.Error()
			reportMissingClusterFile(r, n, nodeFilePath)
			return checkSubject{}
		}
	}
	r.Subject = fmt.Sprintf("%s; %v", namedPath, inUseErr)
	if r.Node != nil && !errors.Is(inUseErr, ErrNoneInUse) {
		r.Warnings = append(r.Warnings, Fault{File: namedPath, Message: "it is not known whether this file is in use"})
	}
	return fileSubject(namedPath)
}

func fileSubject(path string) checkSubject {
	text, faults := readFile(path)
	return checkSubject{name: path, text: text, faults: faults}
}

package preflight

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"scomconnector/cmd/settings"
)

// checkSubject is the text of the cluster's settings that a check examines.
type checkSubject struct {
	name   string // a path, or InUseName
	text   []byte
	faults settings.Faults // why the text could not be read
}

// chooseSubject returns the settings to check, and describes them in r.Subject. It prefers the
// named file, then the settings in use, then the node's own file. Unless r is lenient, as for the
// doctor command, an edit that a reload would apply comes before the settings in use, because
// people run the check before they reload.
func chooseSubject(r *settings.Report, n *settings.Node, namedPath string, active *settings.Active, inUseErr error) checkSubject {
	nodeFilePath := active.FilePath(n)
	if abs, err := filepath.Abs(namedPath); err == nil && namedPath != "" {
		namedPath = abs // so that the file can be found from any folder
	}
	if _, err := os.Stat(namedPath); namedPath == nodeFilePath && errors.Is(err, fs.ErrNotExist) {
		namedPath = ""
	}
	if inUseErr != nil {
		return chooseFileSubject(r, n, namedPath, nodeFilePath, inUseErr)
	}

	inUse := fmt.Sprintf("version %d", active.Version)
	fileState, _ := active.CompareFile(n)
	switch {
	// Releases that store no NodeDigest had no reload, so their files may always have differed from
	// the settings in use. That must not stop an upgrade.
	case fileState == settings.FileDiverged && namedPath == "" && !r.Lenient && active.NodeDigest != "":
		r.Faults = append(r.Faults, settings.Fault{
			File:    nodeFilePath,
			Message: "it was edited, and a reload would refuse it: " + fileState.Advice(nodeFilePath),
		})
	case fileState.HasUnappliedEdit():
		advice := cmp.Or(active.NewReceiversAdvice(n, fileState), fileState.Advice(nodeFilePath))
		r.Warnings = append(r.Warnings, settings.Fault{File: nodeFilePath, Message: "it was edited and is not in use: " + advice})
	}
	if namedPath == "" && fileState.IsReloadable() && !r.Lenient {
		namedPath = nodeFilePath
	}

	switch {
	case namedPath != "":
		s := fileSubject(namedPath)
		s.text = settings.Unmasked(s.text, active.Text)
		r.Subject = fmt.Sprintf("%s, which is NOT in use (%s is)", namedPath, inUse)
		if settings.Digest(s.text) == settings.Digest(active.Text) {
			r.Subject = fmt.Sprintf("%s, which equals the settings in use (%s)", namedPath, inUse)
		}
		return s
	case fileState == settings.FileInUse:
		r.Subject = fmt.Sprintf("the settings in use (%s), which equal %s", inUse, nodeFilePath)
		return checkSubject{name: nodeFilePath, text: active.Text}
	case fileState == settings.FileOlder:
		r.Subject = fmt.Sprintf("the settings in use (%s), not %s, which is an older version", inUse, nodeFilePath)
	case fileState.HasUnappliedEdit():
		r.Subject = fmt.Sprintf("the settings in use (%s), NOT the edited %s", inUse, nodeFilePath)
	default:
		r.Subject = fmt.Sprintf("the settings in use (%s)", inUse)
	}
	return checkSubject{name: settings.InUseName, text: active.Text}
}

// chooseFileSubject chooses a file to check when the settings in use are unknown.
func chooseFileSubject(r *settings.Report, n *settings.Node, namedPath, nodeFilePath string, inUseErr error) checkSubject {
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
		r.Warnings = append(r.Warnings, settings.Fault{File: namedPath, Message: "it is not known whether this file is in use"})
	}
	return fileSubject(namedPath)
}

func fileSubject(path string) checkSubject {
	text, faults := settings.ReadFile(path)
	return checkSubject{name: path, text: text, faults: faults}
}

// reportMissingClusterFile reports that the cluster's file is missing. That is a fault only on the
// node that forms a new cluster.
func reportMissingClusterFile(report *settings.Report, n *settings.Node, path string) {
	f := settings.Fault{File: path, Message: "there is no such file: this node uses the cluster's settings"}
	if n.IsBootstrapNode() && !hasState(n) {
		f.Message = "there is no such file, and a new cluster takes its settings from the Primary's file"
		report.Faults = append(report.Faults, f)
		return
	}
	report.Warnings = append(report.Warnings, f)
}

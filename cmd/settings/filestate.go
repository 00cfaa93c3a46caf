package settings

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

// FileState is how a node's SCOMConnectorConfig.json relates to the settings in use.
type FileState int

// The states of a file.
const (
	FileAbsent     FileState = iota // missing or unreadable, or the node is a witness
	FileInUse                       // it equals the settings in use
	FileEquivalent                  // it differs from them only in masks, or in secrets that "secret set" has replaced
	FileOlder                       // it equals an earlier version, and has not been edited since
	FileEdited                      // it was edited, starting from the settings in use: a reload or a start applies it
	FileReverted                    // like FileEdited, but it is closer to an earlier version, so only a reload applies it
	FileDiverged                    // it was edited, starting from other settings: applying it would undo later changes
)

// HasUnappliedEdit reports whether the file holds an edit that is not in use.
func (s FileState) HasUnappliedEdit() bool { return s.IsReloadable() || s == FileDiverged }

// IsReloadable reports whether the file holds an edit that a reload applies.
func (s FileState) IsReloadable() bool { return s == FileEdited || s == FileReverted }

// FileDigests holds the digest of a node's file when it was last seen unedited, and the digest of
// the version that the file equalled then. The two differ if the file has masks in place of plain:
// secrets.
type FileDigests struct {
	File     string `json:"file"`
	Settings string `json:"settings"`
}

// Digest returns a checksum of a text that ignores its encoding, its line ends and surrounding
// white space.
func Digest(text []byte) string {
	decoded := string(bytes.TrimPrefix(AsUTF8(text), utf8BOM))
	sum := sha256.Sum256([]byte(strings.TrimSpace(lineEnds.Replace(decoded))))
	return hex.EncodeToString(sum[:])
}

// FilePath returns the path of the node's SCOMConnectorConfig.json.
func (a *Active) FilePath(n *Node) string {
	return cmp.Or(a.ConfigFlag, filepath.Join(n.Dir, ClusterFileName))
}

// CompareFile reads the node's file. It returns the file's state, and the digests that the node
// should store.
func (a *Active) CompareFile(n *Node) (FileState, FileDigests) {
	if n.Role == cluster.Witness {
		return FileAbsent, FileDigests{}
	}

	text, err := ReadBounded(a.FilePath(n), MaxFileBytes)
	info, statErr := os.Stat(a.FilePath(n))
	if statErr != nil {
		return FileAbsent, a.FileDigests
	}
	if err != nil && info.Size() <= MaxFileBytes { // an oversized file does not count as absent
		return FileAbsent, a.FileDigests
	}

	file := Digest(text)
	inUse := Digest(a.Text)
	equals := func(v state.ConfigVersion) bool {
		return file == Digest(v.Text) || file == Digest(Masked(v.Text)) || Digest(Unmasked(text, v.Text)) == Digest(v.Text)
	}
	// If the file equalled an earlier version exactly, any "(hidden)" in it is literal text, and
	// must not be matched against the secrets in use.
	isEarlierText := a.FileDigests == FileDigests{File: file, Settings: file} && file != inUse
	current := FileDigests{File: file, Settings: inUse}
	if !isEarlierText && equals(a.version()) {
		return FileInUse, current
	}

	history := a.History()
	kept := FindReplacedSecrets(text, history).Kept
	equalsWithNewSecrets := func(v state.ConfigVersion) bool {
		return len(kept) > 0 && Digest(Unmasked(WithSecrets(AsUTF8(text), kept), v.Text)) == Digest(v.Text)
	}
	// An edited copy of an earlier version is recognised by the number of keys that differ.
	distanceTo := func(v state.ConfigVersion) int {
		distance := countChanges(v.Text, AsUTF8(text))
		if len(kept) > 0 {
			return min(distance, countChanges(v.Text, WithSecrets(AsUTF8(text), kept)))
		}
		return distance
	}
	isCloser := func(v state.ConfigVersion) bool { return distanceTo(v) < distanceTo(a.version()) }
	// The digests are compared too, because an earlier release may have masked the file differently.
	switch {
	case a.FileDigests == current, equalsWithNewSecrets(a.version()):
		return FileEquivalent, current
	case a.FileDigests.File == file:
		return FileOlder, a.FileDigests
	case a.FileDigests.Settings != inUse:
	case slices.ContainsFunc(history, equals), slices.ContainsFunc(history, equalsWithNewSecrets), slices.ContainsFunc(history, isCloser):
		return FileReverted, a.FileDigests
	default:
		return FileEdited, a.FileDigests
	}

	if i := slices.IndexFunc(history, equals); i >= 0 {
		return FileOlder, FileDigests{File: file, Settings: Digest(history[i].Text)}
	}
	if a.FileDigests != (FileDigests{}) || len(history) == 0 {
		return FileDiverged, a.FileDigests
	}

	// No digests are stored, because the node last ran a release that did not record them.
	if a.Author == fileAuthorPrefix+n.NodeID {
		return FileEdited, FileDigests{File: inUse, Settings: inUse}
	}
	if oldest := history[len(history)-1]; oldest.Version > 1 && info.ModTime().Before(oldest.At) {
		return FileOlder, FileDigests{File: file}
	}
	return FileDiverged, a.FileDigests
}

// DigestsAreCurrent is false if the node's file equals the settings in use, but FileDigests does
// not record that yet. Reloading the next edit depends on that record.
func (a *Active) DigestsAreCurrent(n *Node) bool {
	fileState, digests := a.CompareFile(n)
	isCurrent := fileState == FileInUse || fileState == FileEquivalent
	return !isCurrent || digests == a.FileDigests
}

// RestartAdvice is the text that follows the name of node.json when NeedsRestart is true.
const RestartAdvice = "was edited after the node had started: restart the node, since a reload does not apply node.json"

// NeedsRestart reports whether node.json has changed since the node started.
func (a *Active) NeedsRestart(n *Node) bool {
	text, err := ReadBounded(n.Path, MaxFileBytes)
	return err == nil && a.NodeDigest != "" && a.NodeDigest != Digest(text)
}

// NewReceiversAdvice returns what to do if the node's file, which is in the given state, has an edit
// that would send a stored secret to a new host. Otherwise it returns "".
func (a *Active) NewReceiversAdvice(n *Node, s FileState) string {
	if !s.IsReloadable() {
		return ""
	}
	text, _ := ReadFile(a.FilePath(n)) // an unreadable file has no receivers
	if receivers := a.NewReceiversIn(text, n.Dir); len(receivers) > 0 {
		return receivers.Advice(a.FilePath(n))
	}
	return ""
}

// Advice returns what to do about a file with these receivers.
func (all NewReceivers) Advice(file string) string {
	return fmt.Sprintf("a reload and a restart refuse it, because %s. Correct the address, or, if it is meant, "+
		"run `scomconnector config apply --force %s`", all, file)
}

// Advice returns what to do about a file in this state, or "" if no action is needed.
func (s FileState) Advice(file string) string {
	discard := fmt.Sprintf("`scomconnector config show --out %s` discards the edit", file)
	switch s {
	case FileEdited:
		return "`scomconnector config reload` applies it, or says why not; " + discard
	case FileReverted:
		return fmt.Sprintf("it resembles an earlier version more than the settings in use, so only `scomconnector config reload` "+
			"applies it; `scomconnector config diff %s` shows what that would undo, and %s", file, discard)
	case FileDiverged:
		return fmt.Sprintf("it does not start from the settings in use, so make the change with `scomconnector config edit`; "+
			"`scomconnector config diff %s` shows the difference, and %s", file, discard)
	default:
		return ""
	}
}

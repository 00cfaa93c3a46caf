package settings

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
)

// Active holds the settings in use, and a node's record of its own files. The node keeps a copy in
// DataDir, because no HTTP route reveals plain: secrets and a running node locks its store.
type Active struct {
	Version uint64    `json:"version"`
	Author  string    `json:"author"`
	At      time.Time `json:"at"`
	Text    []byte    `json:"text"` // includes plain: secrets; pass it through Masked before showing it

	ManagementGroup string `json:"managementGroup,omitempty"` // as fixed in the cluster state

	ConfigFlag  string      `json:"configFlag,omitempty"` // the path given to run --config, if it is not the usual file
	FileDigests FileDigests `json:"loaded"`
	NodeDigest  string      `json:"nodeDigest,omitempty"` // Digest of node.json when the node started

	// Running is set if the node responded.
	Running bool `json:"-"`
	// History returns the stored versions, newest first. Those of a running node are normally
	// masked.
	History func() []state.ConfigVersion `json:"-"`
	// SecretsGuessed is set if the plain: secrets were taken from a file that may differ from the
	// settings in use.
	SecretsGuessed bool `json:"-"`
}

// ActiveCopyName is the file in DataDir that holds the node's copy of Active.
const ActiveCopyName = "settings.json"

// PeopleCopyName is the file in DataDir that holds the node's copy of the people, as a JSON object by
// the hashes of their tokens.
const PeopleCopyName = "people.json"

// LoadFromState copies the settings in use from the replicated state.
func (a *Active) LoadFromState(s *state.State) {
	c := s.Config()
	a.Version = c.Version
	a.Author = c.Author
	a.At = c.At
	a.Text = c.Text
	a.History = s.ConfigHistory
	a.ManagementGroup = cmp.Or(s.ManagementGroup(), a.ManagementGroup)
}

// HasPlainSecrets reports whether Text has secrets that must not be shown.
func (a *Active) HasPlainSecrets() bool { return HasMasks(Masked(a.Text)) }

func (a *Active) version() state.ConfigVersion {
	return state.ConfigVersion{Version: a.Version, Author: a.Author, At: a.At, Text: a.Text}
}

// SingleVersionHistory serves as History when only this version is available.
func (a *Active) SingleVersionHistory() []state.ConfigVersion {
	return []state.ConfigVersion{a.version()}
}

// ReadActiveCopy reads the copy in DataDir, which may be stale. For the settings in use, call
// preflight.ReadInUse.
func (n *Node) ReadActiveCopy() (Active, error) {
	var a Active
	text, err := os.ReadFile(filepath.Join(n.DataDir, ActiveCopyName))
	if err == nil {
		err = json.Unmarshal(text, &a)
	}
	if err != nil {
		return Active{}, err
	}
	return a, nil
}

// SaveActiveCopy replaces the copy in DataDir. Only the node itself should call it.
func (n *Node) SaveActiveCopy(a *Active) error {
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return datadir.Replace(filepath.Join(n.DataDir, ActiveCopyName), text)
}

// Package compat checks whether a release can run with the settings and state that a cluster has
// stored. The command line and cmd/daemon/operator call it. Read releases.go first, then
// evaluate.go.
//
// The keys and formats that each earlier release supports are data in releases/, which a test
// generates with that release's own code. Anything missing there counts as unknown to the release,
// so a key or command that is added later needs no entry here. Only the rules that no table shows
// are written as code.
package compat

import (
	"embed"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"scomconnector/cluster/state"
)

// Release is an earlier version of this program.
type Release struct {
	Name   string `json:"-"` // its version number
	Commit string `json:"-"` // nodes up to 0.4.0 identify a release only by its commit
	state.Formats
	// Settings and Node map the keys of the two files, such as "MoogServers[].MoogUrl", to their
	// accepted values.
	Settings map[string]string `json:"Settings"`
	Node     map[string]string `json:"Node"`

	rank int // position in the order of releases; 0 is the oldest
}

// The earlier releases. To add one, see docs/development/releasing.md.
const (
	release01 = "0.1.0"
	release02 = "0.2.0"
	release03 = "0.3.0"
	release04 = "0.4.0"
	release05 = "0.5.0"
	release06 = "0.6.0"
)

//go:embed releases/*.json
var releaseFiles embed.FS

var releases = sync.OnceValue(func() []Release {
	all := []Release{
		{Name: release01, Commit: "7742a0b"},
		{Name: release02, Commit: "8674215"},
		{Name: release03, Commit: "854f264"},
		{Name: release04, Commit: "4abbe0e5"},
		{Name: release05, Commit: "ede64c4e"},
		{Name: release06, Commit: "c19557cb"},
	}
	for i := range all {
		all[i].rank = i
		text, err := releaseFiles.ReadFile("releases/" + all[i].Commit + ".json")
		if err == nil {
			err = json.Unmarshal(text, &all[i])
		}
		if err != nil {
			panic(err) // the files are part of the program
		}
	}
	return all
})

// Releases returns all earlier releases, oldest first.
func Releases() []Release { return slices.Clone(releases()) }

// Find returns the earlier release that a version names. The version may be a number, a commit, or
// the form 0.0.0~gitTIME.COMMIT that some programs print.
func Find(version string) (Release, bool) {
	commit := version[strings.LastIndexByte(version, '.')+1:]
	for _, r := range releases() {
		if strings.TrimPrefix(version, "v") == r.Name || strings.HasPrefix(commit, r.Commit) {
			return r, true
		}
	}
	return Release{}, false
}

// SameRelease reports whether two versions name the same release.
func SameRelease(a, b string) bool {
	ra, known := Find(a)
	rb, _ := Find(b)
	bothKnownAndEqual := known && ra.Name == rb.Name
	return strings.TrimPrefix(a, "v") == strings.TrimPrefix(b, "v") || bothKnownAndEqual
}

// CanStoreMute reports whether the release can read this mute in the replicated state.
func (r Release) CanStoreMute(m state.Mute) bool {
	return r.Command >= state.KindOf(state.SetMute{Mute: m})
}

// rankOf returns a version's position in the order of releases. A version that is not an earlier
// release is ranked as the current release.
func rankOf(version string) int {
	if r, known := Find(version); known {
		return r.rank
	}
	return len(releases())
}

package cli

import (
	"runtime/debug"
	"testing"
)

func TestAVersionFromTheBuildInformation(t *testing.T) {
	for built, want := range map[string]string{
		"v1.2.3": "v1.2.3", "(devel)": "dev", "": "dev",
		"v0.0.0-20261221070000-abcdef123456":       "0.0.0~git20261221070000.abcdef123456",
		"v0.0.0-20261221070000-abcdef123456+dirty": "0.0.0~git20261221070000.abcdef123456+dirty",
	} {
		if got := builtVersion(&debug.BuildInfo{Main: debug.Module{Version: built}}, true); got != want {
			t.Errorf("%q: got %s, want %s", built, got, want)
		}
	}
	if got := builtVersion(nil, false); got != "dev" {
		t.Errorf("without build information: got %s", got)
	}
}

func TestTheCommitFromTheBuildInformation(t *testing.T) {
	info := &debug.BuildInfo{Settings: []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: "c0ffee"}}}
	if got := builtRevision(info, true); got != "c0ffee" {
		t.Errorf("got %q, want c0ffee", got)
	}
	if got := builtRevision(nil, false); got != "" {
		t.Errorf("without build information: got %q", got)
	}
}

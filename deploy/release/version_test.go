package main

import (
	"testing"
	"time"
)

func TestVersionsAsPackagesWriteThem(t *testing.T) {
	commit := time.Date(2026, 12, 21, 7, 0, 0, 0, time.UTC)
	for _, c := range []struct{ version, linux, windows string }{
		{"v1.2.3", "1.2.3", "1.2.3"},
		{"1.2.3", "1.2.3", "1.2.3"},
		{"v0.0.1", "0.0.1", "0.100.1"},
		{"v0.1.0", "0.1.0", "0.101.0"},
		{"v1.2.3-rc.1", "1.2.3~rc.1", "1.2.3"},
		{"v1.2.3-4-gabcdef0", "1.2.3+4.abcdef0", "1.2.3"},
		{"v1.2.3-rc.1-4-gabcdef0-dirty", "1.2.3~rc.1+4.abcdef0+dirty", "1.2.3"},
		{"0.0.0~git20261221070000.abcdef123456", "0.0.0~git20261221070000.abcdef123456", "0.15.52740"},
		{"0.0.0~git20261221070000.abcdef123456+dirty", "0.0.0~git20261221070000.abcdef123456+dirty", "0.15.52740"},
		{"abcdef0-dirty", "0.0.0~abcdef0.dirty", "0.15.52740"},
		{"ci", "0.0.0~ci", "0.15.52740"},
	} {
		if got := packageVersion(c.version); got != c.linux {
			t.Errorf("%s on Linux: got %s, want %s", c.version, got, c.linux)
		}
		if got, err := msiVersion(c.version, commit); got != c.windows || err != nil {
			t.Errorf("%s on Windows: got %s, %v, want %s", c.version, got, err, c.windows)
		}
	}
	for _, version := range []string{"v256.0.0", "v1.2.65536", "v0.156.0"} {
		if got, err := msiVersion(version, commit); err == nil {
			t.Errorf("%s, which Windows cannot compare: got %s, want an error", version, got)
		}
	}
}

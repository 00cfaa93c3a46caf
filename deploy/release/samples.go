package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// sample describes test data that is kept from each release, because every later version must be
// able to read it. The named test reads the samples of all releases in dir. Given the flag, it
// writes a new one.
type sample struct{ dir, ext, test, flag string }

var samples = append([]sample{
	{"cluster/raftnode/testdata/folders", ".tar.gz", "TestFoldersOfEveryReleaseOpenWhole", "-keep-folder"},
	{"cluster/etcdnode/testdata/keys", ".json.gz", "TestAFullPrefixIsReadBack", "-keep-keys"},
	{"cluster/peer/testdata/machines", "", "TestMachineFilesOfEveryReleaseOpenWhole", "-keep-machines"},
	{"cluster/state/testdata/frozen", "", "TestCommandsOfReleasedVersionsAreRead", "-keep-commands"},
	{"cmd/daemon/alarm/testdata/files", "", "TestAlarmFilesOfEveryReleaseOpenWhole", "-keep-alarms"},
	{"cmd/daemon/trace/record/testdata/frozen", ".zip", "TestRecordsOfEveryReleaseOpenWhole", "-keep-record"},
	{"test/simulated/testdata/nodes", ".zip", "TestANodeResumesFromTheFolderOfEveryRelease", "-keep-node"},
	{"test/simulated/testdata/nodes/pager", ".zip", "TestANodeResumesFromTheFolderOfEveryReleaseWithAPager", "-keep-node"},
	{"test/simulated/testdata/nodes/summaries", ".zip", "TestSummariesAndListMutesOfEveryReleaseKeepTheirEffect", "-keep-node"},
	{"cmd/settings/testdata/frozen", "", "TestSettingsOfEveryReleaseKeepTheirValues", "-keep-settings"},
	{"test/processes/testdata/files", "", "TestJoinFilesAndBackupsOfEveryReleaseOpen", "-keep-files"},
}, factSamples()...)

// factSamples returns the samples of data folders that each hold one kind of stored state: the
// baselines of a paging destination, a flag of a pipeline, mutes, or the mark that a password has
// worked.
func factSamples() (all []sample) {
	for _, fact := range []string{
		"baselines", "replay", "selection", "new-filter", "reconcile-fails", "vanished", "skipped", "console", "shown",
		"closes-since",
		"posts-fail", "unread-for", "away-for", "mutes", "password-mark", "pages-rejected", "receiver",
	} {
		all = append(all, sample{
			dir:  "test/simulated/testdata/nodes/" + fact,
			ext:  ".zip",
			test: "TestBaselinesAndFlagsOfEveryReleaseKeepTheirEffect_Slow",
			flag: "-keep-node",
		})
	}
	return all
}

func (s sample) exists(version string) bool {
	_, err := os.Stat(path.Join(s.dir, version+s.ext))
	return err == nil
}

func missingSamples(version string) []sample {
	return slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.exists(version) })
}

// checkSamples returns an error that lists the missing samples of the version, if any.
func checkSamples(version string) error {
	var missing []error
	for _, s := range missingSamples(version) {
		missing = append(missing, fmt.Errorf("%s has no sample of this release: run make samples VERSION=%s", s.dir, version))
	}
	return errors.Join(missing...)
}

// writeSamples writes only the missing samples of the version, so it can be run again after a
// failure.
func writeSamples(ctx context.Context, version string) error {
	if !releaseVersionPattern.MatchString(version) {
		return fmt.Errorf("%s is not a release's version, such as v1.2.3", version)
	}
	for _, s := range samples {
		if s.exists(version) { // one run of a test may write several samples
			continue
		}
		pkg, _, _ := strings.Cut(s.dir, "/testdata")
		cmd := exec.CommandContext(ctx, "go", "test", "./"+pkg, "-run", "^"+s.test+"$", s.flag, version)
		cmd.Env = append(os.Environ(), "SCOMCONNECTOR_REAL=1")
		cmd.Stdout = os.Stdout
		cmd.Stderr = os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", s.test, err)
		}
	}
	return checkSamples(version)
}

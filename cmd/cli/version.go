package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"scomconnector/poller/kit/lists"
)

// The linker sets these for a release: -ldflags "-X scomconnector/cmd/cli.linkedVersion=v1.2.3".
var linkedVersion, linkedRevision string

var (
	version = cmp.Or(linkedVersion, builtVersion(debug.ReadBuildInfo()))
	// revision is the commit. It is empty if the sources were not a git checkout.
	revision = cmp.Or(linkedRevision, builtRevision(debug.ReadBuildInfo()))
)

func newVersionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "print the version",
		Long:    `Prints the program's version, the Go version it was built with, its platform, and its commit.`,
		Example: `  scomconnector version`,
	}
	asJSON := jsonFlag(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		t := terminalOf(cmd)
		if *asJSON {
			return printJSON(t, map[string]string{
				"version":  version,
				"revision": revision,
				"go":       runtime.Version(),
				"platform": platform,
			})
		}
		fmt.Fprintln(t.out, versionLine())
		return nil
	}
	return cmd
}

const platform = runtime.GOOS + "/" + runtime.GOARCH

func versionLine() string {
	return fmt.Sprintf("scomconnector %s (%s, %s) commit %s",
		version, runtime.Version(), platform, cmp.Or(revision, "unknown"))
}

// pseudoVersion matches the version that Go gives to a commit if neither it nor an ancestor has a
// version tag.
var pseudoVersion = regexp.MustCompile(`^v0\.0\.0-(\d{14})-([0-9a-f]{12})(\+dirty)?$`)

// builtVersion returns the version that Go has recorded in the binary, or "dev" if there is none.
// It converts a pseudoVersion to the format that releases use.
func builtVersion(info *debug.BuildInfo, ok bool) string {
	if !ok || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "dev"
	}
	return pseudoVersion.ReplaceAllString(info.Main.Version, "0.0.0~git$1.$2$3")
}

func builtRevision(info *debug.BuildInfo, ok bool) string {
	if !ok {
		return ""
	}
	s, _ := lists.Find(info.Settings, func(s debug.BuildSetting) bool { return s.Key == "vcs.revision" })
	return s.Value
}

package main

import (
	"fmt"
	"regexp"
	"time"
)

var (
	// describePattern matches the output of git describe. Its groups are the version, the
	// pre-release, the number of commits since the tag, the commit, and "-dirty".
	describePattern = regexp.MustCompile(`^v?(\d+\.\d+\.\d+)(-[0-9A-Za-z.]+)??(?:-(\d+)-g([0-9a-f]+))?(-dirty)?$`)
	// snapshotPattern matches the version of an untagged commit that is already a package version.
	snapshotPattern = regexp.MustCompile(`^\d+\.\d+\.\d+~git\d{14}\.[0-9a-f]+(\+dirty)?$`)
	forbiddenChars  = regexp.MustCompile(`[^0-9A-Za-z.+~]+`)
)

// packageVersion converts a version to the form that deb and rpm compare, in which 1.0.0~x sorts
// before 1.0.0, and 1.0.0+x after it. A version that is not numeric sorts before all releases.
func packageVersion(version string) string {
	if snapshotPattern.MatchString(version) {
		return version
	}
	match := describePattern.FindStringSubmatch(version)
	if match == nil {
		return "0.0.0~" + forbiddenChars.ReplaceAllString(version, ".")
	}
	out := match[1]
	if match[2] != "" {
		out += "~" + match[2][1:]
	}
	if match[3] != "" {
		out += "+" + match[3] + "." + match[4]
	}
	if match[5] != "" {
		out += "+dirty"
	}
	return out
}

// msiEpoch is before the first commit.
var msiEpoch = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// firstTaggedMinor is the lowest MINOR in the MSI version 0.MINOR.BUILD of a tag. Versions that
// name no tag reach it in 2037.
const firstTaggedMinor = 100

// msiVersion converts a version to an MSI version: three numbers, at most 255.255.65535, all of
// which Windows compares.
//
// A version that names no tag becomes the minutes from msiEpoch to stamp, written as 0.MINOR.BUILD,
// so a later commit has a higher version. Operators install such packages, so every tag must be
// higher still: v0.1.0 becomes 0.101.0. From v1.0.0 on, a tag keeps its numbers.
func msiVersion(version string, stamp time.Time) (string, error) {
	match := describePattern.FindStringSubmatch(version)
	if match == nil || match[1] == "0.0.0" {
		minutes := max(0, int64(stamp.Sub(msiEpoch)/time.Minute))
		if minutes >= firstTaggedMinor<<16 {
			return "", fmt.Errorf("%v is too late for a version without a tag", stamp)
		}
		return fmt.Sprintf("0.%d.%d", minutes>>16, minutes&0xffff), nil
	}

	var major, minor, patch int
	_, err := fmt.Sscanf(match[1], "%d.%d.%d", &major, &minor, &patch)
	if major == 0 {
		minor += firstTaggedMinor
	}
	if err != nil || major > 255 || minor > 255 || patch > 65535 {
		return "", fmt.Errorf("%s is no version for Windows: at most 255.255.65535, and below 1.0.0 at most 0.%d.65535",
			match[1], 255-firstTaggedMinor)
	}
	return fmt.Sprintf("%d.%d.%d", major, minor, patch), nil
}

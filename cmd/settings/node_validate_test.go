package settings

import (
	"strings"
	"testing"
)

func TestFoldersThatAreNotWhatTheySeem(t *testing.T) {
	for _, c := range []struct{ system, key, path, want string }{
		{"linux", "DataDir", `C:\ProgramData\scomconnector`, "is a Windows path"},
		{"linux", "ClaimDir", `\\files\claims`, "is a Windows path"},
		{"linux", "DataDir", "/var/lib/scomconnector", ""},
		{"windows", "DataDir", `D:\data`, ""},
		{"windows", "ClaimDir", `\\files\claims`, ""},
		{"windows", "ClaimDir", `C:\ClusterStorage\Volume1\claims`, ""},
		{"windows", "ClaimDir", `Z:\claims`, "is on drive Z:"},
		{"windows", "ClaimDir", "", ""},
	} {
		if got := pathProblem(c.system, c.key, c.path); !strings.Contains(got, c.want) || got != "" && c.want == "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

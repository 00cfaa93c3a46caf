package codebase

import (
	"go/scanner"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Moogsoft is left out, because the settings file and several commands come from its connector.
var vendorName = regexp.MustCompile(`(?i:pagerduty|servicenow|alertmanager|apex|jira|ntfy|google.?chat|mattermost)|\b[sS]lack|\bTeams|[aA]zure[^/]`)

// mayNameAVendor are the files that set up Azure, and the help whose examples need a type.
var mayNameAVendor = []string{"cmd/cli/init.go", "cmd/setup/scaffold/azure.go", "cmd/cli/destination_add.go"}

func TestOnlyATypesPackageNamesItsVendor(t *testing.T) {
	t.Parallel()
	list := exec.Command("go", "list", "-e", "-f", `{{range .GoFiles}}{{$.ImportPath}}/{{.}} {{end}}`, "./...")
	list.Dir = "../.."
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}

	isExempt := regexp.MustCompile(`^publisher/|^test/|test/[^/]+$|/demo`).MatchString
	for name := range strings.FieldsSeq(string(out)) {
		name = strings.TrimPrefix(name, "scomconnector/")
		if isExempt(name) || slices.Contains(mayNameAVendor, name) {
			continue
		}
		source, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		if vendor := vendorName.FindString(withoutComments(source)); vendor != "" {
			t.Errorf("%s names %s: declare the difference in publisher.Type", name, vendor)
		}
	}
}

func withoutComments(source []byte) string {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	var code strings.Builder
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return code.String()
		}
		code.WriteString(text + " ")
	}
}

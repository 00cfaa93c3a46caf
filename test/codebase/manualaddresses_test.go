package codebase

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
	"scomconnector/test/rig"
)

// apiPaths are the addresses that openapi.yaml describes, which a test of package api compares with the routes, each with its methods.
func apiPaths(t *testing.T) map[string][]string {
	t.Helper()
	spec, err := os.ReadFile("../../api/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	paths, path := map[string][]string{}, ""
	for line := range strings.Lines(string(spec)) {
		line = strings.TrimRight(line, "\r\n")
		if m := regexp.MustCompile(`^  (/\S*):$`).FindStringSubmatch(line); m != nil {
			path = m[1]
		}
		if m := regexp.MustCompile(`^    (get|put|post|delete):$`).FindStringSubmatch(line); m != nil && path != "" {
			paths[path] = append(paths[path], strings.ToUpper(m[1]))
		}
	}
	return paths
}

func TestTheManualsAddressesAreReal(t *testing.T) {
	paths := apiPaths(t)
	n := 0
	for _, p := range manualPages(t) {
		for _, code := range p.Inline {
			m := regexp.MustCompile(`^(GET|POST|PUT|DELETE) (/[a-z0-9/_.{}-]*)(?:\?.*)?$`).FindStringSubmatch(code)
			if m == nil {
				continue
			}
			if n++; !slices.Contains(paths[m[2]], m[1]) {
				t.Errorf("%s names %s, which openapi.yaml does not", p.Name, code)
			}
		}
	}
	if n == 0 {
		t.Error("no address found: has the manual's form changed?")
	}
}

// The examples of the API page use routes with methods that exist.
func TestTheAPIExamplesUseRealRoutes(t *testing.T) {
	paths := apiPaths(t)
	examples := strings.Join(rig.ReadManualPage(t, "docs/api.md").Blocks, "")
	requests := regexp.MustCompile(`"\$node(/[^"?]*)[^"]*"(.*)`).FindAllStringSubmatch(examples, -1)
	for _, m := range requests {
		method := "GET"
		if strings.Contains(m[2], " -d ") || strings.Contains(m[2], "-Method Post") {
			method = "POST"
		}
		if !slices.Contains(paths[m[1]], method) {
			t.Errorf("docs/api.md uses %s %s, which openapi.yaml does not describe", method, m[1])
		}
	}
	if len(requests) < 2 {
		t.Errorf("only %d requests found: has the page's form changed?", len(requests))
	}
}

func compareSets(t *testing.T, name string, got, want []string) {
	t.Helper()
	for _, w := range want {
		if !slices.Contains(got, w) {
			t.Errorf("%s lacks %s", name, w)
		}
	}
	for _, g := range got {
		if !slices.Contains(want, g) {
			t.Errorf("%s has %s, which the program does not", name, g)
		}
	}
}

// Every key of a secret is named, and the ports are those that init writes.
func TestTheSecurityPageNamesSecretsAndPorts(t *testing.T) {
	p := rig.ReadManualPage(t, "docs/security.md")
	for _, key := range settings.SecretKeys() {
		if !strings.Contains(p.Text, "`"+key+"`") {
			t.Errorf("docs/security.md does not name the secret %s", key)
		}
	}
	source, err := os.ReadFile("../../cmd/setup/scaffold/testdata/three/node.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, port := range []string{"8085", "8086"} {
		if !strings.Contains(p.Text, "| "+port+" |") || !strings.Contains(string(source), ":"+port) {
			t.Errorf("port %s is not that of both docs/security.md and init", port)
		}
	}
}

package codebase

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/test/rig"
)

// linkSubjects has texts of each page that a release names, one for each subject that its messages promise there.
var linkSubjects = map[string][]string{
	"alerts.md":            {"# Prometheus alerts"},
	"api.md":               {"# Close an alert"},
	"destinations.md":      {"# Add a destination", "# Recipes", "(settings.md#destinations)", "`Filter`", "# Azure Monitor Logs", "Logs Rows Dropped"},
	"high-availability.md": {"# Undo a retirement"},
	"https.md":             {"# Turn on HTTPS", "# Trust the CA", "# Require a token for reading", "--host"},
	"install.md":           {"# Install the first node"},
	"lost-disk.md":         {"# After losing a disk, backup or join file", "# Replace the credentials", "# The CA's passphrase or file"},
	"migrate.md":           {"--import", "Cut over", "If the signature differs", "the old address"},
	"moogsoft.md":          {"# Close alerts from Moogsoft", "# Retry closes", "AlertMgr.js"},
	"noise.md":             {"CLAUSE"},
	"operations.md":        {"# Upgrade from an older release"},
	"scom.md":              {"# Events", "# Several management groups", "SDK gateway", "SystemDefaultTlsVersions", "SchUseStrongCrypto"},
	"settings.md":          {"# node.json", "# SCOMConnectorConfig.json", "# Completion in an editor", "# Events"},
}

// Installed programs, their settings files and loaded rules keep their links when the manual changes.
func TestTheLinksOfTheLastReleaseAndThisOneLeadToTheirSubject(t *testing.T) {
	link := regexp.MustCompile(`docs[/\\]([a-z-]+\.md)(?:#([a-z0-9-]+))?`)
	for _, commit := range []string{rig.LastRelease, "HEAD"} {
		t.Run(commit, func(t *testing.T) {
			rig.Require(t, exec.Command("git", "cat-file", "-e", commit).Run() == nil, "git history with the commit "+commit)
			lines, err := exec.Command("git", "-C", "../..", "grep", "-hF", ".md", commit, "--",
				"api", "cluster", "cmd", "deploy", "poller", "publisher", ":!*.md", ":!*_test.*", ":!*/testdata/*", ":!*/doc.go").Output()
			links := link.FindAllStringSubmatch(string(lines), -1)
			if err != nil || len(links) < 20 {
				t.Fatalf("only %d links found: %v", len(links), err)
			}
			// This page is copied to Moogsoft's servers with the files beside it.
			moogsoftReadme, err := exec.Command("git", "show", commit+":deploy/moogsoft/README.md").Output()
			if err != nil {
				t.Fatal(err)
			}
			links = append(links, link.FindAllStringSubmatch(string(moogsoftReadme), -1)...)
			for _, m := range links {
				checkSubject(t, m[1], m[2])
			}
		})
	}
}

func checkSubject(t *testing.T, name, anchor string) {
	t.Helper()
	page := rig.ReadManualPage(t, "docs/"+name)
	if anchor != "" && !anchors(page)[anchor] {
		t.Errorf("%s has no heading for #%s", name, anchor)
	}
	if len(linkSubjects[name]) == 0 {
		t.Errorf("linkSubjects lacks %s", name)
	}
	for _, subject := range linkSubjects[name] {
		if !strings.Contains(page.Text, subject) {
			t.Errorf("%s no longer has %q", name, subject)
		}
	}
}

func TestTheManualsCommandMakesEveryRunbookLinkAbsolute(t *testing.T) {
	_, err := exec.LookPath("sh")
	rig.Require(t, err == nil, "sh")
	_, section, _ := strings.Cut(rig.ReadManualPage(t, "docs/monitoring.md").Text, "# Make the runbook links work")
	block := rig.FencedBlockPattern.FindStringSubmatch(section)
	if block == nil {
		t.Fatal("the manual has no such command")
	}
	home := t.TempDir()
	shell := exec.Command("sh", "-e")
	shell.Dir, shell.Env, shell.Stdin = "../..", append(os.Environ(), "HOME="+home), strings.NewReader(block[1])
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	got, err := os.ReadFile(filepath.Join(home, "scomconnector-rules.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rig.AlertRules(t) {
		want := `runbook_url: "https://git.contoso.com/ops/scomconnector/blob/main/docs/alerts.md#` + strings.ToLower(r.Name) + `"`
		if !strings.Contains(string(got), want) {
			t.Errorf("the copy lacks %s", want)
		}
	}
}

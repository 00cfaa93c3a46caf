package codebase

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/test/rig"
)

// manualPages are README.md, CONTRIBUTING.md, SECURITY.md and docs/.
func manualPages(t *testing.T) []rig.ManualPage {
	t.Helper()
	files, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	development, err := filepath.Glob("../../docs/development/*.md")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, development...)
	var all []rig.ManualPage
	for _, file := range append([]string{"../../README.md", "../../CONTRIBUTING.md", "../../SECURITY.md", "../../deploy/moogsoft/README.md"}, files...) {
		all = append(all, rig.ReadManualPage(t, strings.TrimPrefix(filepath.ToSlash(file), "../../")))
	}
	if len(all) < 15 {
		t.Fatalf("only %d pages found", len(all))
	}
	return all
}

// anchors are the page's headings as links name them.
func anchors(p rig.ManualPage) map[string]bool {
	all := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(rig.FencedBlockPattern.ReplaceAllString(p.Text, ""), -1) {
		slug := regexp.MustCompile(`[^a-z0-9 -]`).ReplaceAllString(strings.ToLower(strings.TrimSpace(m[1])), "")
		all[strings.ReplaceAll(slug, " ", "-")] = true
	}
	return all
}

// The first screen has the warning and the commands that show and test the program. The pictures,
// the features and the installation follow in this order.
func TestTheReadmeIsShortAndBeginsWithTheCommands(t *testing.T) {
	p := rig.ReadManualPage(t, "README.md")
	lines := strings.Split(strings.TrimSuffix(p.Text, "\n"), "\n")
	if len(lines) > 110 {
		t.Errorf("%d lines, want at most 110", len(lines))
	}
	for i, l := range lines {
		if n := len([]rune(l)); n > 120 {
			t.Errorf("line %d has %d characters, want at most 120", i+1, n)
		}
	}

	firstScreen := strings.Join(lines[:20], "\n")
	for _, want := range []string{"not yet met a real SCOM", "go run ./cmd/scomconnector demo\n", "go test ./...\n"} {
		if !strings.Contains(firstScreen, want) {
			t.Errorf("the first screen has no %q", want)
		}
	}

	rest := p.Text
	for _, want := range []string{
		"go test ./...\n",
		"(docs/images/alerts.png)",
		"(docs/images/receiving.png)",
		"(docs/images/overview.svg)",
		"\n* **",
		"_amd64.deb\nsudo scomconnector init --install\n```",
		"\n## Promises",
		"\n## Documentation",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order", want)
		}
	}
}

// linkTarget matches the target of a link, either in its place or in a definition such as "[name]: target".
var linkTarget = regexp.MustCompile(`(?m)(?:\]\(|^\[\w+\]: )([^)\s]+)`)

// Links lead to files of the repository and to headings of their pages, and every page is reached from the README or the index.
func TestTheManualsLinksResolve(t *testing.T) {
	pages := append(manualPages(t), rig.ReadManualPage(t, "CHANGELOG.md"))
	byName := map[string]rig.ManualPage{}
	for _, p := range pages {
		byName[p.Name] = p
	}
	reached := map[string]bool{}
	for _, p := range pages {
		for _, m := range linkTarget.FindAllStringSubmatch(p.Text, -1) {
			target := m[1]
			if strings.HasPrefix(target, "https://") {
				continue
			}
			file, anchor, _ := strings.Cut(target, "#")
			name := p.Name
			if file != "" {
				name = filepath.ToSlash(filepath.Join(filepath.Dir(p.Name), file))
			}
			if _, err := os.Stat(filepath.Join("../..", filepath.FromSlash(name))); err != nil {
				t.Errorf("%s links to %s: %v", p.Name, target, err)
				continue
			}
			if other, ok := byName[name]; anchor != "" && (!ok || !anchors(other)[anchor]) {
				t.Errorf("%s links to %s: there is no such heading", p.Name, target)
			}
			if p.Name == "README.md" || p.Name == "docs/README.md" {
				reached[name] = true
			}
		}
		for _, code := range p.Inline {
			if regexp.MustCompile(`^(api|test|deploy|docs|cmd|cluster|poller|publisher|\.ci)/[\w./-]+$`).MatchString(code) {
				if _, err := os.Stat(filepath.Join("../..", filepath.FromSlash(code))); err != nil {
					t.Errorf("%s names %s: %v", p.Name, code, err)
				}
			}
		}
	}
	for _, p := range pages {
		if strings.HasPrefix(p.Name, "docs/") && !reached[p.Name] {
			t.Errorf("neither the README nor the index links to %s", p.Name)
		}
	}
}

// commandLine finds the program's command and what follows it, whatever way the program is called.
var commandLine = regexp.MustCompile(`(?:^|\s)(?:go run )?(?:\./cmd/|\./|\.\\)?scomconnector(?:\.exe)? ([a-z][a-z-]*)((?: .*)?)$`)

// Every command line that the manual shows, in blocks and in the text, is one that the program knows: the command is in help all, its
// flags in the command's own help.
func TestTheManualsCommandLinesAreReal(t *testing.T) {
	rig.Parallel(t)
	_, general := rig.RunProgram(t, nil, "help", "all")
	commands := map[string]string{"help": general} // the help of each command and subcommand
	rows := regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +\S`)
	for _, m := range rows.FindAllStringSubmatch(general, -1) {
		_, commands[m[1]] = rig.RunProgram(t, nil, m[1], "--help")
		_, subcommands, _ := strings.Cut(commands[m[1]], "\nSubcommands")
		subcommands, _, _ = strings.Cut(subcommands, "\n\n")
		for _, sub := range rows.FindAllStringSubmatch(subcommands, -1) {
			_, commands[m[1]+" "+sub[1]] = rig.RunProgram(t, nil, m[1], sub[1], "--help")
		}
	}
	n := 0
	for _, p := range manualPages(t) {
		check := func(line, name, rest string) {
			n++
			if words := strings.Fields(rest); len(words) > 0 && commands[name+" "+words[0]] != "" {
				name += " " + words[0]
			}
			help, known := commands[name]
			if !known {
				t.Errorf("%s shows %q: there is no command %s", p.Name, line, name)
				return
			}
			for _, f := range regexp.MustCompile(`--[a-z-]+`).FindAllString(rest, -1) {
				if !regexp.MustCompile(regexp.QuoteMeta(f)+`[^a-z-]`).MatchString(help) && f != "--help" {
					t.Errorf("%s shows %q: %s has no flag %s", p.Name, line, name, f)
				}
			}
		}
		for _, block := range p.Blocks {
			for line := range strings.Lines(block) {
				line, _, _ = strings.Cut(strings.TrimSpace(line), "  #")
				for part := range strings.SplitSeq(line, "&&") {
					if m := commandLine.FindStringSubmatch(strings.TrimSpace(part)); m != nil && !strings.Contains(part, "go build") {
						check(part, m[1], m[2])
					}
				}
			}
		}
		for _, code := range p.Inline {
			if m := commandLine.FindStringSubmatch(code); m != nil {
				check(code, m[1], m[2])
			}
		}
	}
	if n < 50 {
		t.Errorf("only %d command lines found: has the manual's form changed?", n)
	}
}

// runnable are the page's command lines as somebody types them, those in blocks and those in the text.
func runnable(p rig.ManualPage) []string {
	var all []string
	for _, block := range p.Blocks {
		for line := range strings.Lines(block) {
			line, _, _ = strings.Cut(line, "  #")
			all = append(all, strings.TrimSpace(line))
		}
	}
	for _, code := range p.Inline {
		if regexp.MustCompile(`^(sudo )?(\./)?scomconnector `).MatchString(code) {
			all = append(all, code)
		}
	}
	return all
}

// The manual's commands are run as they are printed, against a pair that works, as far as they need no machine of their own: nobody who
// is paged must be the first to type them.
func TestTheManualsCommandsWork(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{Nodes: 2, NodeSettings: `"Timing": "relaxed",`})
	for i, name := range []string{"primary", "secondary"} { // as init names them
		for _, pr := range p.Procs {
			file := filepath.Join(pr.Dir, "node.json")
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			p.WriteFile(file, strings.ReplaceAll(string(text), `"n`+string(rune('1'+i))+`"`, `"`+name+`"`))
		}
		p.Procs[i].ID = name
	}
	for _, pr := range p.Procs {
		pr.Start()
	}
	rig.Await(t, "the Primary leads", 30*time.Second, p.Procs[0].IsLeader)
	rig.AwaitVoters(t, p.Procs[0], 2)
	node := filepath.Join(p.Procs[0].Dir, "node.json")
	ran := map[string]bool{}
	for _, pg := range manualPages(t) {
		for _, line := range runnable(pg) {
			line, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(line, "sudo "), "./"), " > ")
			words := fields(line)
			if len(words) < 2 || words[0] != "scomconnector" || strings.Contains(line, "--help") || ran[line] {
				continue
			}
			args := words[1:]
			what := strings.Join(args[:min(2, len(args))], " ")
			switch {
			case slices.Contains([]string{"service", "run", "demo", "secret", "takeover", "migrate", "reconcile", "agentcert", "agents", "gateway", "simulate"}, args[0]):
				continue // of another machine, or with files of its own: tested elsewhere; or it must not work here
			case slices.Contains([]string{"cert renew", "cert show", "cert issue", "config apply", "config diff", "config rollback", "config import"}, what),
				what == "cert ca", what == "members add", what == "members remove":
				continue
			case slices.ContainsFunc(args, func(a string) bool { return a == "KEY" || a == "ID" || a == "FILE" || a == "COMMAND" }):
				continue
			case args[0] == "check" && slices.Contains(args, "--alert"):
				continue // it needs a file with teams: the transcripts of cmd/cli have some
			case what == "destination add":
				continue // it would call the vendor: test/processes runs it with a stand-in
			case what == "destination remove":
				continue // the last destination cannot be removed: test/processes runs it with two
			case args[0] == "logs":
				continue // only a service has a log file by default
			case args[0] == "join" || slices.Contains(args, "--install"):
				continue // they install a service: tested on booted machines
			case what == "config edit" && runtime.GOOS == "windows":
				continue // it has no editor that returns by itself
			case slices.Contains(args, "--moogsoft"):
				continue // it needs a Moogsoft: tested elsewhere
			case what == "send --ended":
				continue // it needs SyncBack: test/processes runs it with a stand-in
			case slices.Contains(args, "alerts/pagerduty"):
				continue // it needs that destination: likewise
			case args[0] == "help": // it takes no --node
			case what == "destination test":
				args = []string{"destination", "test", "default", "--node", node}
			case what == "doctor --bundle":
				args = []string{"doctor", "--bundle", filepath.Join(t.TempDir(), args[2]), "--node", node}
			case what == "config show" && len(args) == 4 && args[2] == "--out":
				args = []string{"config", "show", "--out", filepath.Join(t.TempDir(), args[3]), "--node", node}
			case what == "config schema":
				args = replaced(args, args[len(args)-1], filepath.Join(t.TempDir(), "schema.json"))
			case slices.Contains(args, "@servers.csv"):
				p.WriteFile(p.Path("servers.csv"), "Host,Owner\r\nweb01,web\r\nsql07,dba\r\n")
				args = append(replaced(args, "@servers.csv", "@"+p.Path("servers.csv")), "--node", node)
			case args[0] == "backup":
				args = []string{"backup", filepath.Join(t.TempDir(), args[1]), "--node", node}
			case args[0] == "init" && !strings.Contains(line, "--out"):
				continue // a mention
			case args[0] == "init":
				args = replaced(args, "SCOMConnectorInstaller/Configs/SCOMConnectorConfig.json", rig.SampleSettings)
				args = replaced(replaced(args, "$(hostname", "scomc1.contoso.com"), "-f)", "")
				args = slices.DeleteFunc(args, func(a string) bool { return a == "" })
				args = append(args, "--out", filepath.Join(t.TempDir(), "nodes"))
			default:
				args = append(args, "--node", node)
			}
			setsMute := args[0] == "mute" && slices.Contains(args, "--for")
			if what == "cursors rewind" || what == "people add" || what == "people remove" || setsMute {
				args = append(args, "--yes")
			}
			ran[line] = true
			if code, out := rig.RunProgram(t, []string{"VISUAL=true"}, args...); code != 0 {
				t.Errorf("%s: %s: exit code %d\n%s", pg.Name, line, code, out)
			}
		}
	}
	if len(ran) < 20 {
		t.Errorf("only %d commands were run: has the manual's form changed?", len(ran))
	}
}

// shellWord is a word in single or double quotes, or one without blanks.
var shellWord = regexp.MustCompile(`'([^']*)'|"([^"]*)"|(\S+)`)

// fields splits a line as a shell does.
func fields(line string) []string {
	var all []string
	for _, m := range shellWord.FindAllStringSubmatch(line, -1) {
		all = append(all, m[1]+m[2]+m[3])
	}
	return all
}

func replaced(args []string, was, is string) []string {
	var all []string
	for _, a := range args {
		all = append(all, strings.ReplaceAll(a, was, is))
	}
	return all
}

// knownKey asks the settings themselves: a key that is null counts as not given, an unknown one is a fault.
func knownKey(key string) bool {
	for _, section := range []string{"", "ScomServers.", "MoogServers.", "Etcd.", "Tls.", "ClusterTls.", "Auth.", "Log."} {
		if settings.SpellKey(section+key) != section+key { // the program would accept it, but the manual has one spelling
			return false
		}
	}
	unknown := func(faults settings.Faults) bool { return strings.Contains(faults.Error(), key+": unknown key") }
	text := []byte(`{"` + key + `": null}`)
	_, node := settings.ParseNode("node.json", text, "")
	if _, cluster := settings.ParseCluster("SCOMConnectorConfig.json", text, settings.Options{}); !unknown(node) || !unknown(cluster) {
		return true
	}
	for _, list := range []string{"ScomServers", "MoogServers"} {
		of := fmt.Appendf(nil, `{"%s": [{"%s": null}]}`, list, key)
		if _, faults := settings.ParseCluster("SCOMConnectorConfig.json", of, settings.Options{}); !unknown(faults) {
			return true
		}
	}
	for _, object := range []string{"Etcd", "Tls", "ClusterTls", "Auth", "Log"} {
		if _, faults := settings.ParseNode("node.json", fmt.Appendf(nil, `{"%s": {"%s": null}}`, object, key), ""); !unknown(faults) {
			return true
		}
	}
	return false
}

func TestTheManualsKeysAreReal(t *testing.T) {
	if knownKey("NoSuchKey") {
		t.Fatal("the settings take any key")
	}
	n := 0
	for _, p := range manualPages(t) {
		if strings.HasPrefix(p.Name, "docs/development/") || p.Name == "deploy/moogsoft/README.md" {
			continue
		}
		for _, code := range p.Inline {
			if !regexp.MustCompile(`^[A-Z][a-z]+[A-Z][A-Za-z]*$`).MatchString(code) || strings.HasPrefix(code, "Scomconnector") {
				continue
			}
			if n++; !knownKey(code) {
				t.Errorf("%s names the key %s, which no settings file knows", p.Name, code)
			}
		}
	}
	if n < 50 {
		t.Errorf("only %d keys found: has the manual's form changed?", n)
	}
}

// Each alert has a section that gives its severity and links to the steps to take.
func TestEachAlertHasItsSection(t *testing.T) {
	p := rig.ReadManualPage(t, "docs/alerts.md")
	for _, r := range rig.AlertRules(t) {
		_, section, found := strings.Cut(p.Text, "\n### "+r.Name+"\n")
		if !found {
			t.Errorf("docs/alerts.md has no section %s", r.Name)
			continue
		}
		section, _, _ = strings.Cut(section, "\n### ")
		severity, _, _ := strings.Cut(strings.TrimSpace(section), ".")
		if !strings.Contains(r.Text, "severity: "+strings.ToLower(severity)+"\n") {
			t.Errorf("docs/alerts.md, %s: begins with %q, want the rule's severity", r.Name, severity)
		}
		if !regexp.MustCompile(`\]\((troubleshooting|operations)\.md#`).MatchString(section) {
			t.Errorf("docs/alerts.md, %s: no link to the steps to take", r.Name)
		}
		if want := `runbook_url: "docs/alerts.md#` + strings.ToLower(r.Name) + `"`; !strings.Contains(r.Text, want) {
			t.Errorf("%s has no %s", r.Name, want)
		}
	}
}

// The page of metrics has each one with its labels.
func TestTheManualHasEveryMetric(t *testing.T) {
	p := rig.ReadManualPage(t, "docs/monitoring.md")
	var got, want []string
	for _, m := range regexp.MustCompile("(?m)^\\| ((?:`[a-z_]+`(?:, )?)+) \\| ([^|]*)\\| [^|]+ \\|$").FindAllStringSubmatch(p.Text, -1) {
		for _, name := range regexp.MustCompile("`([a-z_]+)`").FindAllStringSubmatch(m[1], -1) {
			got = append(got, name[1])
			series, ok := rig.InitialSeries[name[1]]
			if !ok {
				if series, ok = rig.ConfiguredSeries[name[1]]; !ok {
					series = rig.OptionalSeries[name[1]]
				}
			}
			for label := range series {
				if !strings.Contains(m[2], "`"+label+"`") {
					t.Errorf("docs/monitoring.md: %s lacks the label %s", name[1], label)
				}
			}
		}
	}
	for _, all := range []map[string]rig.Labels{rig.InitialSeries, rig.ConfiguredSeries, rig.OptionalSeries} {
		for name := range all {
			want = append(want, name)
		}
	}
	compareSets(t, "docs/monitoring.md", got, want)
}

// Every test that the Makefile or the lists of rules and faults name is there, by its whole name or by the beginning that several share.
func TestTestsThatTheManualNamesExist(t *testing.T) {
	var declared []byte
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") && !strings.Contains(path, "clustertest") || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		declared = append(declared, text...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, name := range []string{"Makefile", "cluster/raftnode/doc_test.go", "test/processes/doc.go"} {
		for _, test := range regexp.MustCompile(`\b(Test|Fuzz|Benchmark)[A-Z][A-Za-z0-9]*`).FindAllString(rig.ReadManualPage(t, name).Text, -1) {
			if n++; !bytes.Contains(declared, []byte("\nfunc "+test)) {
				t.Errorf("%s names %s, which is not there", name, test)
			}
		}
	}
	if n < 50 {
		t.Errorf("only %d names found: has the page's form changed?", n)
	}
}

package cli

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
)

// arbitrarySettings adds texts and comments that look like secrets, many of them alike once they are masked.
func arbitrarySettings(r *rand.Rand, base, hook string) string {
	words := func(more ...string) (text string) {
		all := append([]string{"plain:", "complain: ", "sealed:", "https://svc@portal", "https://u:pw@portal", "a", "b", " ", "ü", "&", "$1", "(hidden)"}, more...)
		for range 1 + r.IntN(3) {
			text += all[r.IntN(len(all))]
		}
		return text
	}
	comment := func(string) string {
		text := words(`"Password": "one"`, `"Password": "two"`, `"plain:one"`, "plain:two", `"`, `\`, "//", "}")
		return []string{"", "// " + text + ".\n", "/* " + text + " */", "/* \"Headers\": {\n\"K\": \"" + words() + "\"\n} */"}[r.IntN(4)]
	}
	entry := func(name string) string {
		return `#{#"Name": "` + name + `", "Type": "webhook", "Url": "` + hook + `", "Password": null, "Headers": {"K": #"plain:k\u0026` + name + `"#},
			#"Filter"#: #"name != 'ssh://u:` + name + `@host'"#, "Mapping": {"custom_info.a": "'TEXT' + host"}#}`
	}
	keys := `#"Version": "unedited",#"ConnectorDescription": "TEXT",#"Filter": "name != 'xTEXT'",
		"Destinations": [` + entry("a") + "," + entry("b") + "#\n  ],#"
	keys = regexp.MustCompile("TEXT").ReplaceAllStringFunc(keys, func(string) string { return words(`\u003c`, `\"`) })
	text := strings.Replace(base, `"ScomServers"`, regexp.MustCompile("#").ReplaceAllStringFunc(keys, comment)+`"ScomServers"`, 1)
	return strings.ReplaceAll(text, "\n", []string{"\n", "\r\n"}[r.IntN(2)])
}

func TestAnEditChangesOnlyWhatWasEdited(t *testing.T) {
	s := live(t)
	nodeFile := filepath.Join(s.nodes[0].dir, "node.json")
	own, _ := settings.LoadNode(nodeFile)
	stored := func(t *testing.T) string {
		active, err := preflight.ReadInUse(own)
		if err != nil {
			t.Fatal(err)
		}
		return string(active.Text)
	}
	change := func(t *testing.T, args ...string) string {
		out, errs, code := typed("", append(args, "--yes", "--force", "--node", nodeFile)...)
		if code != 0 || strings.Contains(errs, "real text") || strings.Contains(out+errs, "u:pw") {
			t.Fatalf("%v: exit code %d, prints\n%s%s", args, code, out, errs)
		}
		return stored(t)
	}
	first, _ := settings.ParseCluster("", []byte(stored(t)), settings.Options{})
	base := "{" + regexp.MustCompile(`(?s)"ScomServers": \[.*?\]`).FindString(stored(t)) + "}\n"
	hook := first.MoogServers[0].Address
	added := regexp.MustCompile(`\r?\n[ \t]*\{\s+"Name": "added"[^}]*\}`)
	withoutCommas := strings.NewReplacer(",", "").Replace
	t.Setenv("VISUAL", "sed -i s/unedited/edited/")
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			text := arbitrarySettings(rand.New(rand.NewPCG(seed, 0)), base, hook)
			file := filepath.Join(t.TempDir(), "new.json")
			write(t, file, text)
			want := strings.Replace(change(t, "config", "apply", file), "unedited", "edited", 1)
			if got := change(t, "config", "edit"); got != want {
				t.Fatalf("config edit stores\n%s\nwant\n%s", got, want)
			}
			got := change(t, "destination", "add", "webhook", "--name", "added", "--address", hook)
			if rest := added.ReplaceAllString(got, ""); len(rest) != len(want)+len(",") || withoutCommas(rest) != withoutCommas(want) {
				t.Fatalf("destination add stores\n%s\nwant one more entry in\n%s", got, want)
			}
		})
	}

	t.Setenv("TMPDIR", t.TempDir()) // for the edit that is kept
	t.Setenv("VISUAL", "sed -i s/@host/@other/")
	if _, errs, code := typed("", "config", "edit", "--yes", "--force", "--node", nodeFile); code != 1 || !strings.Contains(errs, "write the real text") {
		t.Errorf("an edited Filter with a mask: exit code %d, prints\n%s", code, errs)
	}
}

// The same without a cluster, which allows many more files.
func TestMaskingAndUnmaskingLoseNothing(t *testing.T) {
	edit := strings.NewReplacer("unedited", "edited").Replace
	for seed := range uint64(200) {
		text := arbitrarySettings(rand.New(rand.NewPCG(seed, 1)), "{\"ScomServers\": []}\n", "https://hook")
		if got := string(settings.Unmasked([]byte(edit(string(settings.Masked([]byte(text))))), []byte(text))); got != edit(text) {
			t.Fatalf("seed=%d: got\n%s\nwant\n%s", seed, got, edit(text))
		}
	}
}

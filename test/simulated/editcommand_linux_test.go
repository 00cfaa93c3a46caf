package simulated

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
	"scomconnector/test/testmain"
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
	testmain.SkipUnlessReal(t)
	t.Setenv("VISUAL", "sed -i s/unedited/edited/")
	t.Setenv("TMPDIR", t.TempDir()) // for the edit that is kept
	aloneAtTerminal(t, site{}, func(w *world) {
		w.startNodes()
		node, _ := settings.LoadNode(w.file("node.json"))
		change := func(line string) (stored string) {
			w.runs(line+" --yes --force", 0, "!real text", "!u:pw")
			active, err := node.ReadActiveCopy()
			if err != nil {
				w.t.Fatal(err)
			}
			return string(active.Text)
		}
		const hook = "http://127.0.2.1:80/events/scom"
		base := "{\n  " + regexp.MustCompile(`"ScomServers": \[.*?\]`).FindString(w.clusterText()) + "}\n"
		added := regexp.MustCompile(`\r?\n[ \t]*\{\s+"Name": "added"[^}]*\}`)
		withoutCommas := strings.NewReplacer(",", "").Replace
		for seed := range testmain.Size[uint64](3, 8) {
			file := w.writeFile("new.json", arbitrarySettings(rand.New(rand.NewPCG(seed, 0)), base, hook))
			want := strings.Replace(change("config apply "+file), "unedited", "edited", 1)
			if got := change("config edit"); got != want {
				w.t.Fatalf("seed=%d: config edit stores\n%s\nwant\n%s", seed, got, want)
			}
			got := change("destination add webhook --name added --address " + hook)
			if rest := added.ReplaceAllString(got, ""); len(rest) != len(want)+len(",") || withoutCommas(rest) != withoutCommas(want) {
				w.t.Fatalf("seed=%d: destination add stores\n%s\nwant one more entry in\n%s", seed, got, want)
			}
		}

		w.t.Setenv("VISUAL", "sed -i s/@host/@other/") // edits a Filter that has a mask
		w.runs("config edit --yes --force", 1, "write the real text")
	})
}

// The same without a cluster, which allows many more files.
func TestMaskingAndUnmaskingLoseNothing(t *testing.T) {
	edit := strings.NewReplacer("unedited", "edited").Replace
	for seed := range testmain.Size[uint64](50, 200) {
		text := arbitrarySettings(rand.New(rand.NewPCG(seed, 1)), "{\"ScomServers\": []}\n", "https://hook")
		if got := string(settings.Unmasked([]byte(edit(string(settings.Masked([]byte(text))))), []byte(text))); got != edit(text) {
			t.Fatalf("seed=%d: got\n%s\nwant\n%s", seed, got, edit(text))
		}
	}
}

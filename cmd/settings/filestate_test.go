package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/state"
)

func TestTheStateOfANodesFile(t *testing.T) {
	text := func(name string) string {
		return "{\n\"ConnectorName\": \"" + name + "\", \"AuthTokenCode\": \"plain:secret\"\n}\n"
	}
	loaded := func(name string) FileDigests {
		return FileDigests{Digest([]byte(text(name))), Digest([]byte(text(name)))}
	}
	masked := string(Masked([]byte(text("nine"))))
	utf16 := "\xff\xfe" + strings.Join(strings.Split(text("nine"), ""), "\x00") + "\x00"
	applied := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name, file string
		loaded     FileDigests
		author     string
		age        time.Duration // of the file, when the oldest stored version was applied
		want       FileState
	}{
		{name: "no file", want: FileAbsent},
		{name: "the same", file: text("nine"), want: FileInUse},
		{name: "saved by Notepad", file: "\ufeff" + strings.ReplaceAll(text("nine"), "\n", "\r\n"), want: FileInUse},
		{name: "saved by PowerShell", file: utf16, want: FileInUse},
		{name: "from config show", file: masked, want: FileInUse},
		{name: "from config show, with CRLF", file: strings.ReplaceAll(masked, "\n", "\r\n"), want: FileInUse},
		{name: "masked by an earlier release", file: text("x"), loaded: FileDigests{loaded("x").File, loaded("nine").Settings}, want: FileEquivalent},
		{name: "edited", file: text("mine"), loaded: loaded("nine"), want: FileEdited},
		{name: "only the password is edited", file: strings.Replace(text("nine"), "secret", "other", 1), loaded: loaded("nine"), want: FileEdited},
		{name: "edited back to an older version", file: text("eight"), loaded: loaded("nine"), want: FileReverted},
		{name: "an older version with a comment", file: "// mine\n" + text("eight"), loaded: loaded("nine"), want: FileReverted},
		{name: "an older version with a new key", file: strings.Replace(text("eight"), "{", `{"Filter": "true",`, 1), loaded: loaded("nine"), want: FileReverted},
		{name: "a new comment", file: "// mine\n" + masked, loaded: loaded("nine"), want: FileEdited},
		{name: "too large", file: strings.Repeat(" ", MaxFileBytes) + text("nine"), loaded: loaded("nine"), want: FileEdited},
		{name: "older", file: text("eight"), loaded: loaded("eight"), want: FileOlder},
		{name: "older than all stored versions", file: text("one"), loaded: loaded("one"), want: FileOlder},
		{name: "an older one, edited", file: text("mine"), loaded: loaded("eight"), age: time.Hour, want: FileDiverged},
		{name: "upgraded: a stored version", file: text("eight"), want: FileOlder},
		{name: "upgraded: untouched for long", file: text("one"), age: time.Hour, want: FileOlder},
		{name: "upgraded: edited", file: text("mine"), age: -time.Hour, want: FileDiverged},
		{name: "upgraded: edited after it formed the cluster", file: text("mine"), author: "file of primary", want: FileEdited},
	} {
		n := &Node{NodeID: "primary", Dir: t.TempDir()}
		if path := filepath.Join(n.Dir, ClusterFileName); c.file != "" {
			must(t, os.WriteFile(path, []byte(c.file), 0o600))
			must(t, os.Chtimes(path, time.Time{}, applied.Add(-c.age)))
		}
		a := Active{Version: 9, Author: c.author, Text: []byte(text("nine")), FileDigests: c.loaded}
		a.History = func() []state.ConfigVersion {
			return []state.ConfigVersion{a.version(), {Version: 8, At: applied, Text: []byte(text("eight"))}}
		}
		for _, when := range []string{"first", "remembered"} {
			var got FileState
			if got, a.FileDigests = a.CompareFile(n); got != c.want {
				t.Errorf("%s, %s: state %d, want %d", c.name, when, got, c.want)
			}
		}
	}
}

package test

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unclear are words of which readers of this project's texts had to think about the meaning. "mends", for example, is "fixes", and "beside"
// is "next to" or "with".
var unclear = regexp.MustCompile(`(?i)\b(stands?|beside|anew|whoever|meanwhile|mend(s|ed|ing)?|tells of|told of|of which)\b`)

// lines are lines of one kind of text, and those with an unclear word.
type lines struct {
	all   int
	found []string
}

func (l *lines) add(file string, text string) {
	for line := range strings.Lines(text) {
		l.all++
		if unclear.MatchString(line) {
			l.found = append(l.found, file+": "+strings.TrimSpace(line))
		}
	}
}

// Comments, and what operators read (messages, pages, help, the manual), are in plain English. A few exceptions are allowed, since each of
// these words also has a good use.
func TestPlainEnglish(t *testing.T) {
	t.Parallel()
	const most = 5 // of 1,000 lines
	comments, texts := &lines{}, &lines{}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || d.Name() == ".git"):
			return filepath.SkipDir
		case strings.HasSuffix(path, ".go"):
			return goLines(path, comments, texts)
		case slices.Contains([]string{".html", ".js", ".tmpl", ".yaml", ".md"}, filepath.Ext(path)):
			text, err := os.ReadFile(path)
			texts.add(path, string(text))
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for kind, l := range map[string]*lines{"comments": comments, "texts": texts} {
		t.Logf("%s: %d of %d lines", kind, len(l.found), l.all)
		if l.all < 1000 || len(l.found)*1000 >= most*l.all {
			t.Errorf("%s: %d of %d lines have a word that is not plain:\n%s", kind, len(l.found), l.all, strings.Join(l.found, "\n"))
		}
	}
}

// goLines adds the comments of a Go file, and its texts unless it is a test.
func goLines(path string, comments, texts *lines) error {
	src, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	files := token.NewFileSet()
	var s scanner.Scanner
	s.Init(files.AddFile(path, -1, len(src)), src, nil, scanner.ScanComments)
	for {
		switch _, tok, lit := s.Scan(); {
		case tok == token.EOF:
			return nil
		case tok == token.COMMENT:
			comments.add(path, lit)
		case tok == token.STRING && !strings.HasSuffix(path, "_test.go"):
			texts.add(path, lit)
		}
	}
}

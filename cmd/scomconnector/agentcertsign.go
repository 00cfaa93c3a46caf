package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/tools/agentcert"
	"scomconnector/poller/kit/retry"
)

// signing is one run of agentcert sign.
type signing struct {
	*agentcert.Authority
	in, out string
	names   map[string]bool
	json    *bool
	answers *bufio.Reader // of a person; nil: there is none
}

func agentSign(t terminal, s *signing, ca, names, watch string) error {
	if watch != "" {
		if s.in != "" || names == "" {
			return usageError{errors.New("--watch replaces --in, and needs --names FILE")}
		}
		s.in = watch
	}
	if err := requireFlags("agentcert sign", "--ca DIR", ca, "--in PATH", s.in); err != nil {
		return err
	}
	var err error
	s.Authority, err = openAgentCA(ca)
	if err != nil {
		return err
	}
	if info, err := os.Stat(s.in); s.out == "" && err == nil {
		s.out = s.in
		if !info.IsDir() {
			s.out = filepath.Dir(s.in)
		}
	}
	if watch != "" {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return s.watch(ctx, t, names)
	}
	if names != "" {
		s.names, err = agentcert.ReadNames(names)
		if err != nil {
			return err
		}
	}
	if !*s.json && t.canPrompt() {
		s.answers = bufio.NewReader(t.in)
	}
	found, passed, err := s.ScanRequests(s.in, time.Now())
	if err != nil {
		return err
	}
	if !*s.json {
		s.print(t, found)
		printSkipped(t, passed)
	}
	return s.signAll(t, found)
}

// signAll signs what may be signed. It fails if a request is left, unless a person has said no to it.
func (s *signing) signAll(t terminal, found []agentcert.FoundRequest) error {
	waiting := 0
	unusable := 0
	for i := range found {
		f := &found[i]
		if f.State == agentcert.StateUnusable {
			unusable++
			continue
		}
		if f.State == agentcert.StateReplaced || s.HasInstaller(f, s.out) {
			continue
		}
		if f.State == agentcert.StateWaiting && !s.approved(t, f) {
			waiting++
			continue
		}
		if err := s.IssueInstaller(f, s.out, time.Now()); err != nil {
			return err
		}
		if !*s.json {
			fmt.Fprintf(t.out, "Signed. Run on %s, as an administrator: %s\n", f.Name, f.InstallerFile)
		}
	}
	if *s.json {
		if err := printJSON(t, found); err != nil {
			return err
		}
	}
	if waiting > 0 && s.answers == nil {
		return hintedError{
			err:  fmt.Errorf("%d of %d requests need confirmation", waiting, len(found)),
			hint: "run this on a terminal, or name the expected machines with --names FILE",
		}
	}
	if unusable > 0 {
		return hintedError{
			err:  fmt.Errorf("%d of %d requests are unusable", unusable, len(found)),
			hint: "correct each of these files, or move it out of the folder",
		}
	}
	return nil
}

// approved asks the person, or the list of names.
func (s *signing) approved(t terminal, f *agentcert.FoundRequest) bool {
	if s.names[f.Name] && f.ConfirmReason == "" {
		return true
	}
	if s.answers == nil {
		return false
	}
	question := fmt.Sprintf("Sign for %s? [y/N] ", f.Name)
	want := []string{"y", "yes"}
	if f.ConfirmReason != "" {
		question, want = fmt.Sprintf("%q: %s: to sign, type the machine's name in full: ", f.File, f.ConfirmReason), []string{f.Name}
	}
	fmt.Fprint(t.out, question)
	line, _ := s.answers.ReadString('\n') // its end counts as no
	line = strings.ToLower(strings.TrimSpace(line))
	return line == want[0] || line == want[len(want)-1]
}

func (s *signing) print(t terminal, found []agentcert.FoundRequest) {
	if len(found) == 0 {
		fmt.Fprintf(t.out, "No requests in %s.\n", s.in)
		return
	}
	w := newTable(t.out, "FILE\tNAME\tSTATE\tMADE ON\tBY")
	for _, f := range found {
		printRow(w, v1.OneLine(filepath.Base(f.File)), cmp.Or(f.Name, "-"), string(f.State), cmp.Or(v1.OneLine(f.Machine), "-"), cmp.Or(v1.OneLine(f.User), "-"))
	}
	if err := w.Flush(); err != nil {
		return // nobody reads it
	}
	for _, f := range found {
		for _, what := range append(f.Warnings, f.Problem) {
			if what != "" {
				fmt.Fprintln(t.out, v1.OneLine(filepath.Base(f.File)+": "+what))
			}
		}
	}
}

// maxSkippedListed is how many files that are no requests are named: a share may hold thousands.
const maxSkippedListed = 20

func printSkipped(t terminal, names []string) {
	if len(names) == 0 {
		return
	}
	list := strings.Join(names[:min(len(names), maxSkippedListed)], ", ")
	if len(names) > maxSkippedListed {
		list += fmt.Sprintf(", and %d more", len(names)-maxSkippedListed)
	}
	fmt.Fprintf(t.out, "Skipped, because their names do not end with %s: %s\n", agentcert.RequestExtensions, v1.OneLine(list))
}

// watchInterval is how often a watched folder is read: shares do not say when a file arrives.
const watchInterval = 5 * time.Second

// maxRememberedLines is how many lines are remembered, so as not to repeat them.
const maxRememberedLines = 10_000

// watch signs for expected names until ctx ends. A share that is away comes back.
func (s *signing) watch(ctx context.Context, t terminal, names string) error {
	said := map[string]bool{}
	say := func(format string, args ...any) { // once
		if len(said) > maxRememberedLines {
			clear(said)
		}
		if line := v1.OneLine(fmt.Sprintf(format, args...)); !said[line] {
			said[line] = true
			fmt.Fprintf(t.out, "%s %s\n", time.Now().Format(time.DateTime), line)
		}
	}
	say("Watching %s for requests. Press Ctrl-C to stop.", s.in)
	for {
		var err error
		s.names, err = agentcert.ReadNames(names)
		if err == nil {
			err = s.serve(say)
		}
		if err != nil {
			say("error: %v", err)
		}
		if !retry.Sleep(ctx, watchInterval) {
			return nil
		}
	}
}

// serve looks at the folder once.
func (s *signing) serve(say func(format string, args ...any)) error {
	found, _, err := s.ScanRequests(s.in, time.Now())
	if err != nil {
		return err
	}
	for i := range found {
		f := &found[i]
		switch {
		case f.Truncated: // the next look finds it whole
		case f.State == agentcert.StateUnusable:
			say("%s: %s", filepath.Base(f.File), f.Problem)
		case f.State == agentcert.StateReplaced:
		case f.State == agentcert.StateWaiting && f.ConfirmReason != "":
			say("%s needs confirmation: %s", filepath.Base(f.File), f.ConfirmReason)
		case f.State == agentcert.StateWaiting && !s.names[f.Name]:
			say("%s needs confirmation: %s is not on the list of expected names", filepath.Base(f.File), f.Name)
		case !s.HasInstaller(f, s.out):
			if err := s.IssueInstaller(f, s.out, time.Now()); err != nil {
				return err
			}
			say("signed for %s: %s", f.Name, f.InstallerFile)
		}
	}
	return nil
}

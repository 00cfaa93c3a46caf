package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/tools/agentcert"
	"scomconnector/poller/kit/retry"
)

// agentSigner holds the state of one run of "agentcert sign".
type agentSigner struct {
	*agentcert.Authority
	in, out       string          // path of the requests, and folder for the installers
	expectedNames map[string]bool // machines whose requests need no confirmation
	json          *bool
	answers       *bufio.Reader // the user's answers to prompts; nil if nobody can answer
}

func signAgentRequests(ctx context.Context, t terminal, s *agentSigner, ca, namesFile, watchDir string) error {
	if watchDir != "" {
		if s.in != "" || namesFile == "" {
			return usageError{errors.New("--watch replaces --in, and needs --names FILE")}
		}
		s.in = watchDir
	}
	if err := requireFlags("agentcert sign", "--ca DIR", ca, "--in PATH", s.in); err != nil {
		return err
	}

	var err error
	s.Authority, err = openAgentCA(ca)
	if err != nil {
		return err
	}

	if watchDir != "" {
		ctx, stop := untilInterrupt(ctx)
		defer stop()
		return s.watch(ctx, t, namesFile)
	}
	if namesFile != "" {
		s.expectedNames, err = agentcert.ReadNames(namesFile)
		if err != nil {
			return err
		}
	}
	if !*s.json && t.canPrompt() {
		s.answers = bufio.NewReader(t.in)
	}

	found, skipped, err := s.scan()
	if err != nil {
		return err
	}
	if !*s.json {
		s.printRequests(t, found)
		printSkipped(t, skipped)
	}
	return s.signAll(t, found)
}

// scan reads the requests, and sets out to their folder if it is empty. That cannot be done at the
// start, because a watched share may be unreachable then.
func (s *agentSigner) scan() (found []agentcert.FoundRequest, skipped []string, err error) {
	if s.out == "" {
		info, err := os.Stat(s.in)
		if err != nil {
			return nil, nil, err
		}
		s.out = s.in
		if !info.IsDir() {
			s.out = filepath.Dir(s.in)
		}
	}
	return s.ScanRequests(s.in, time.Now())
}

// signAll signs the approved requests. It fails if a request is unusable, or needs a confirmation
// that nobody can give.
func (s *agentSigner) signAll(t terminal, found []agentcert.FoundRequest) error {
	waiting := 0
	unusable := 0
	for i := range found {
		request := &found[i]
		if request.State == agentcert.StateUnusable {
			unusable++
			continue
		}
		if request.State == agentcert.StateReplaced || s.HasInstaller(request, s.out) {
			continue
		}
		if request.State == agentcert.StateWaiting && !s.approve(t, request) {
			waiting++
			continue
		}
		if err := s.IssueInstaller(request, s.out, time.Now()); err != nil {
			return err
		}
		if !*s.json {
			fmt.Fprintf(t.out, "Signed. Run on %s, as an administrator: %s\n", request.Name, request.InstallerFile)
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

// approve reports whether a request may be signed. An expected name is enough, unless the request
// needs a special confirmation. Otherwise it prompts the user, or returns false if nobody can
// answer.
func (s *agentSigner) approve(t terminal, request *agentcert.FoundRequest) bool {
	if s.expectedNames[request.Name] && request.ConfirmReason == "" {
		return true
	}
	if s.answers == nil {
		return false
	}

	question := fmt.Sprintf("Sign for %s? [y/N] ", request.Name)
	accepted := []string{"y", "yes"}
	if request.ConfirmReason != "" {
		question = fmt.Sprintf("%q: %s: to sign, type the machine's name in full: ", request.File, request.ConfirmReason)
		accepted = []string{request.Name}
	}
	fmt.Fprint(t.out, question)
	line, _ := s.answers.ReadString('\n') // the end of the input counts as no
	return slices.Contains(accepted, strings.ToLower(strings.TrimSpace(line)))
}

func (s *agentSigner) printRequests(t terminal, found []agentcert.FoundRequest) {
	if len(found) == 0 {
		fmt.Fprintf(t.out, "No requests in %s.\n", s.in)
		return
	}
	w := newTable(t.out, "FILE\tNAME\tSTATE\tMADE ON\tBY")
	for _, f := range found {
		printRow(w, v1.OneLine(filepath.Base(f.File)), cmp.Or(f.Name, "-"), string(f.State),
			cmp.Or(v1.OneLine(f.Machine), "-"), cmp.Or(v1.OneLine(f.User), "-"))
	}
	if err := w.Flush(); err != nil {
		return // nobody reads the output
	}
	for _, f := range found {
		for _, message := range append(f.Warnings, f.Problem) {
			if message != "" {
				fmt.Fprintln(t.out, v1.OneLine(filepath.Base(f.File)+": "+message))
			}
		}
	}
}

// maxSkippedListed limits how many skipped files are named, because a share may hold thousands.
const maxSkippedListed = 20

func printSkipped(t terminal, names []string) {
	if len(names) == 0 {
		return
	}
	list := strings.Join(names[:min(len(names), maxSkippedListed)], ", ")
	if len(names) > maxSkippedListed {
		list += fmt.Sprintf(", and %d more", len(names)-maxSkippedListed)
	}
	fmt.Fprintf(t.out, "Skipped, because their names do not end with %s: %s\n",
		agentcert.RequestExtensions, v1.OneLine(list))
}

// watchInterval is how often a watched folder is scanned. File shares do not notify of new files.
const watchInterval = 5 * time.Second

// maxRememberedLines limits how many printed lines watch remembers in order not to repeat them.
const maxRememberedLines = 10_000

// watch signs requests for the expected names until ctx is done. It continues after errors, because
// an unreachable share may come back.
func (s *agentSigner) watch(ctx context.Context, t terminal, namesFile string) error {
	printed := map[string]bool{}
	printOnce := func(format string, args ...any) {
		if len(printed) > maxRememberedLines {
			clear(printed)
		}
		if line := v1.OneLine(fmt.Sprintf(format, args...)); !printed[line] {
			printed[line] = true
			fmt.Fprintf(t.out, "%s %s\n", time.Now().Format(time.DateTime), line)
		}
	}

	printOnce("Watching %s for requests. Press Ctrl-C to stop.", s.in)
	for {
		var err error
		s.expectedNames, err = agentcert.ReadNames(namesFile)
		if err == nil {
			err = s.scanAndSign(printOnce)
		}
		if err != nil {
			printOnce("error: %v", err)
		}
		if !retry.Sleep(ctx, watchInterval) {
			return nil
		}
	}
}

// scanAndSign scans the folder once, and signs the requests that need no confirmation.
func (s *agentSigner) scanAndSign(printOnce func(format string, args ...any)) error {
	found, _, err := s.scan()
	if err != nil {
		return err
	}
	for i := range found {
		request := &found[i]
		switch {
		case request.Truncated: // probably still being written; a later scan reads all of it
		case request.State == agentcert.StateUnusable:
			printOnce("%s: %s", filepath.Base(request.File), request.Problem)
		case request.State == agentcert.StateReplaced:
		case request.State == agentcert.StateWaiting && request.ConfirmReason != "":
			printOnce("%s needs confirmation: %s", filepath.Base(request.File), request.ConfirmReason)
		case request.State == agentcert.StateWaiting && !s.expectedNames[request.Name]:
			printOnce("%s needs confirmation: %s is not on the list of expected names",
				filepath.Base(request.File), request.Name)
		case !s.HasInstaller(request, s.out):
			if err := s.IssueInstaller(request, s.out, time.Now()); err != nil {
				return err
			}
			printOnce("signed for %s: %s", request.Name, request.InstallerFile)
		}
	}
	return nil
}

package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
)

// confirm prompts the user to confirm a change, and returns nil if the change may proceed. --yes
// confirms it without a prompt. Otherwise it fails with --json, or if nobody can answer.
func (n *nodeClient) confirm(t terminal, question string) error {
	return n.confirmWith(t, question+" [y/N]", "y", "yes")
}

// confirmRisk is like confirm, but needs a person's answer or force: --yes is not enough.
func (n *nodeClient) confirmRisk(t terminal, force bool, risk, question string) error {
	switch {
	case force:
		return nil
	case n.yes, n.json, !t.canPrompt():
		return hintedError{err: errors.New("nothing was changed: " + risk), hint: "correct that, or repeat with --force"}
	}
	return n.confirm(t, question)
}

// confirmWith is like confirm, but accepts only the given answers.
func (n *nodeClient) confirmWith(t terminal, question string, acceptedAnswers ...string) error {
	if n.yes {
		return nil
	}
	if n.json || !t.canPrompt() {
		return hintedError{err: errors.New("nothing was changed: it was not confirmed"), hint: "add --yes to confirm it"}
	}

	fmt.Fprintf(t.out, "%s ", v1.OneLine(question))
	line, err := bufio.NewReader(t.in).ReadString('\n')
	if err != nil && line == "" {
		return fmt.Errorf("read the answer: %w", err)
	}
	if !slices.Contains(acceptedAnswers, strings.ToLower(strings.TrimSpace(line))) {
		fmt.Fprintln(t.out, "Nothing was changed.")
		return errReported
	}
	return nil
}

// offerStep asks the user whether to take an optional step. It asks only at a terminal and without
// --yes or --json, so that a script never gets a new prompt. Otherwise it returns false.
func (n *nodeClient) offerStep(t terminal, question string, byDefault bool) bool {
	return n.asksOptionalSteps(t) && promptYesNo(t.in, t.err, question, byDefault)
}

func (n *nodeClient) asksOptionalSteps(t terminal) bool { return !n.yes && !n.json && isTerminal(t.in) }

// promptYesNo repeats the question until the answer is yes, no or empty. The end of the input
// counts as no.
func promptYesNo(in io.Reader, out io.Writer, question string, byDefault bool) bool {
	for line := bufio.NewScanner(in); ; {
		fmt.Fprint(out, question, map[bool]string{true: " [Y/n] ", false: " [y/N] "}[byDefault])
		answered := line.Scan()
		switch strings.ToLower(strings.TrimSpace(line.Text())) {
		case "":
			return answered && byDefault
		case "y", "yes":
			return true
		case "n", "no":
			return false
		}
	}
}

package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// printResult prints a command's result: v with --json, and otherwise text.
func (n *nodeClient) printResult(t terminal, v any, text string) error {
	if n.json {
		return printJSON(t, v)
	}
	_, err := fmt.Fprintln(t.out, v1.OneLine(text))
	return err
}

// printOutcome prints v as JSON, or calls printText. If ok is false, it returns errReported, so
// that the command fails without a further message.
func printOutcome(t terminal, asJSON bool, v any, ok bool, printText func()) error {
	if !asJSON {
		printText()
	} else if err := printJSON(t, v); err != nil {
		return err
	}
	if !ok {
		return errReported
	}
	return nil
}

// printJSON prints v as indented JSON. It escapes characters that could control a terminal, which
// does not change the value for a JSON parser.
func printJSON(t terminal, v any) error {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(v); err != nil {
		return err
	}

	out := bufio.NewWriter(t.out)
	for _, r := range text.String() {
		if char := string(r); r >= 0x7f && v1.Harmless(char) != char {
			fmt.Fprintf(out, `\u%04x`, r)
			continue
		}
		_, _ = out.WriteRune(r) // Flush returns the error
	}
	return out.Flush()
}

// prettyJSON indents the text if it is JSON, and sanitises it for the terminal.
func prettyJSON(text string) string {
	var pretty bytes.Buffer
	if json.Indent(&pretty, []byte(text), "", "  ") == nil {
		text = pretty.String()
	}
	return v1.Harmless(text)
}

// newTable returns a writer that aligns its rows when it is flushed. headings is a tab-separated
// list, and may be empty.
func newTable(out io.Writer, headings string) *tabwriter.Writer {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if headings != "" {
		fmt.Fprintln(w, headings)
	}
	return w
}

// printRow prints one row of a table. It sanitises the cells, which may hold untrusted text.
func printRow(w io.Writer, cells ...string) {
	fmt.Fprintln(w, strings.Join(lists.Map(cells, v1.OneLine), "\t"))
}

// cell formats untrusted text as a table cell. Empty text becomes "-".
func cell(text string, maxLength int) string { return cmp.Or(clip(text, maxLength), "-") }

// clip sanitises s into one line, and shortens it to at most maxLength characters.
func clip(s string, maxLength int) string { return human.Clip(v1.OneLine(s), maxLength) }

func orNone(s string) string { return cmp.Or(v1.OneLine(s), "none") }

func yesOrDash(b bool) string {
	if b {
		return "yes"
	}
	return "-"
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

func formatDate(t time.Time) string { return t.Format(time.DateOnly) }

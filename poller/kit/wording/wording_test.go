package wording_test

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// samples lead through the branches of the texts.
var samples = []wording.Facts{
	{
		Subject: "SUBJECT", Detail: "DETAIL", Answer: "ANSWER", Reason: "REASON", Advice: "ADVICE", Node: "NODE", Leader: "LEADER", Away: "AWAY",
		Server: "SERVER", Receiver: "RECEIVER", Alert: "ALERT", Time: "TIME", Duration: "DURATION", URL: "URL", File: "FILE", Prefix: "PREFIX",
		Count: 2, Sent: 4, More: true, Alone: true, Leading: true, Filtered: true, OnlyNew: true, NotLAM: true,
	},
	{Answer: "ANSWER", Server: "SERVER", Alert: "ALERT", Time: "TIME", Duration: "DURATION", URL: "URL", File: "FILE", Prefix: "PREFIX", Count: 1},
}

func checkGolden(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != strings.ReplaceAll(string(want), "\r\n", "\n") {
		t.Errorf("the wording differs from %s: run this test with -update, and read the difference", path)
	}
}

// constants are the values of the constants of a type in a file, each with the prefix.
func constants(t *testing.T, path, typeName, prefix string) []string {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	ast.Inspect(file, func(node ast.Node) bool {
		if spec, is := node.(*ast.ValueSpec); is && len(spec.Values) > 0 && types.ExprString(spec.Type) == typeName {
			value, err := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, prefix+value)
		}
		return true
	})
	return all
}

// serverCauses are the shared causes, and those that the types of destinations declare.
func serverCauses(t *testing.T) []string {
	causes := constants(t, "../../alert/cause.go", "Cause", "")
	for _, pattern := range []string{"../../../publisher/*.go", "../../../publisher/*/*.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			causes = append(causes, constants(t, file, "alert.Cause", "")...)
		}
	}
	return causes
}

func TestEveryCauseHasExactlyOneRow(t *testing.T) {
	causes := slices.Concat(
		serverCauses(t), constants(t, "../../alert/findings.go", "Cause", ""),
		constants(t, "../../../cluster/impasse.go", "Impasse", "impasse: "),
	)
	rows := map[string]int{}
	for _, row := range wording.Rows() {
		rows[row.Name]++
		if row.Explanation.Template == nil || (row.Headline.Template != nil) != slices.Contains(causes, row.Name) {
			t.Errorf("%q: each row needs an explanation, and only that of a cause has a headline", row.Name)
		}
	}
	for _, name := range append(causes, constants(t, "phrase.go", "Phrase", "")...) {
		if rows[name] != 1 {
			t.Errorf("%q: got %d rows for this constant, want 1", name, rows[name])
		}
		delete(rows, name)
	}
	if len(rows) > 0 {
		t.Errorf("rows without a constant: %v", rows)
	}
}

// Without an action the operator would be told to check whether the server is up, whatever is wrong.
func TestEveryFaultOfAServerHasAnAction(t *testing.T) {
	for _, name := range serverCauses(t) {
		if c := alert.Cause(name); c.Remedy() == "" || c.ForNonLAM().Remedy() == "" {
			t.Errorf("%q has no action", c)
		}
	}
	if c := alert.CauseEndpointPath; c.ForNonLAM().Remedy() == c.Remedy() {
		t.Errorf("a webhook gets the advice for a LAM: %s", c.Remedy())
	}
	if got := alert.Cause("").Remedy(); got != "" {
		t.Errorf("without a cause: got %q, want nothing", got)
	}
}

func TestFactsAreInsertedUnchanged(t *testing.T) {
	const name = `"{.Detail} <b> cannot start" on SQL01`
	if got := alert.CauseParked.Wording().Explanation.Fill(wording.Facts{Alert: name, Detail: "x"}); !strings.Contains(got, name) {
		t.Errorf("got %q, want it to contain %q", got, name)
	}
}

func TestPatternsRecogniseTheirCauseOnly(t *testing.T) {
	causes := []alert.Cause{alert.CauseDiskLow, alert.CauseParked, alert.CauseMemberDown, alert.CauseClosesWait}
	for _, written := range causes {
		for _, facts := range samples {
			row := written.Wording()
			text := "[WARN] " + strings.TrimSuffix(row.Explanation.Fill(facts), ".") + ": " + row.Action.Fill(facts)
			for _, sought := range causes {
				if says, advises := wordingtest.HasExplanation(text, sought), wordingtest.HasAction(text, sought); says != (sought == written) || advises != says {
					t.Errorf("%q in %q: says %v, advises %v", sought, text, says, advises)
				}
			}
		}
	}
}

func TestAPatternThatWouldMatchAnythingIsRefused(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("an action that only passes on another's has a pattern")
		}
	}()
	wordingtest.HasAction("anything", alert.CauseLeaderReports)
}

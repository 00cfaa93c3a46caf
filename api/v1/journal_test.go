package v1

import "testing"

func TestATextStaysTextInASpreadsheet(t *testing.T) {
	for text, want := range map[string]string{
		"=1+1": "'=1+1", " @SUM(A1)": "' @SUM(A1)", "a;=1+1": "a;'=1+1", `a;"-1`: `a;'"-1`,
		"0012": "'0012", "1-2": "'1-2", "12e45678": "'12e45678",
		"sql-07; C:": "sql-07; C:", "15 objects": "15 objects", "": "",
	} {
		if got := SpreadsheetText(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

package api

import (
	"encoding/csv"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// historyPage serves the history of delivery as a page, as the page's content without the layout,
// or as CSV.
func (s *server) historyPage(w http.ResponseWriter, r *http.Request) {
	form := r.URL.Query()
	if format := form.Get("format"); format != "" && format != "csv" {
		writeError(w, fmt.Errorf("%w: format=%s; it can be csv", errBadRequest, human.Clip(format, 40)))
		return
	}
	if form.Get("format") == "csv" {
		s.writeHistoryCSV(w, r)
		return
	}

	frame, err := s.frame(r)
	if err != nil {
		writeError(w, err)
		return
	}
	var text string
	if form.Get("as") == "part" {
		text, err = s.pages.HistoryFragment(frame, s.deps.Records.History())
	} else {
		text, err = s.renderLivePage(r.Context(), "history", frame)
	}
	writePage(w, http.StatusOK, text, err)
}

func (s *server) history(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.deps.Records.History())
}

// historyColumns is the header row of the CSV.
var historyColumns = []string{"minute", "state", "seconds not delivering", "seconds with something wrong",
	"leader", "delivered", "held back", "late", "longest delay in seconds", "settings", "why"}

// writeHistoryCSV writes a row for each recorded minute of the last 32 days.
func (s *server) writeHistoryCSV(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="scomconnector-history.csv"`)
	if r.Method == http.MethodHead {
		return
	}
	out := csv.NewWriter(w)
	out.Write(historyColumns)                               //nolint:errcheck // Error below has it
	s.deps.Records.Minutes(func(m v1.HistoryMinute) error { //nolint:errcheck // the reader is gone
		number := strconv.Itoa
		out.Write([]string{ //nolint:errcheck // Error has it
			m.From.UTC().Format("2006-01-02 15:04"), string(m.Level), number(m.StoppedSeconds), number(m.DegradedSeconds),
			escapeFormula(strings.Join(m.Leaders, " ")), number(m.Delivered),
			number(m.HeldBack), number(m.Late), strconv.FormatFloat(m.DelaySeconds, 'f', 1, 64), number(m.Settings),
			escapeFormula(m.Why),
		})
		return out.Error()
	})
	out.Flush()
}

// escapeFormula keeps a spreadsheet from interpreting text as a formula.
func escapeFormula(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return "'" + text
	}
	return text
}

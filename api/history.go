package api

import (
	"encoding/csv"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

// historyPage serves the report and the history of delivery as a page, the history alone without the
// layout, or its minutes as CSV.
func (s *server) historyPage(w http.ResponseWriter, r *http.Request) {
	q, frame, err := s.journalQueryOf(r)
	switch {
	case err != nil:
		writeError(w, err)
		return
	case wantsCSV(r):
		s.writeHistoryCSV(w, r)
		return
	case r.URL.Query().Get("as") == "part":
		text, err := s.pages.HistoryFragment(frame, s.deps.Records.History())
		writePage(w, http.StatusOK, text, err)
		return
	}

	view := page.Report{Frame: frame, Asked: q}
	code := http.StatusOK
	if view.Report, err = s.sumJournal(r.Context(), q); err != nil {
		code, view.Outcome = errorOutcome(err)
	}
	if !errors.Is(err, ErrInvalidPeriod) { // the rest of the page needs no record
		code = http.StatusOK
	}
	text, err := s.pages.History(view, s.deps.Records.History())
	writePage(w, code, text, err)
}

func (s *server) history(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.deps.Records.History())
}

// historyColumns is the header row of the CSV.
var historyColumns = []string{"minute", "state", "seconds not delivering", "seconds with something wrong",
	"leader", "delivered", "held back", "late", "longest delay in seconds", "settings", "why"}

// writeHistoryCSV writes a row for each recorded minute of the last 32 days.
func (s *server) writeHistoryCSV(w http.ResponseWriter, r *http.Request) {
	setCSVHeaders(w, "history")
	if r.Method == http.MethodHead {
		return
	}
	out := csv.NewWriter(w)
	out.Write(historyColumns)                               //nolint:errcheck // Error below has it
	s.deps.Records.Minutes(func(m v1.HistoryMinute) error { //nolint:errcheck // the reader is gone
		number := strconv.Itoa
		out.Write([]string{ //nolint:errcheck // Error has it
			m.From.UTC().Format("2006-01-02 15:04"), string(m.Level), number(m.StoppedSeconds), number(m.DegradedSeconds),
			v1.SpreadsheetText(strings.Join(m.Leaders, " ")), number(m.Delivered),
			number(m.HeldBack), number(m.Late), strconv.FormatFloat(m.DelaySeconds, 'f', 1, 64), number(m.Settings),
			v1.SpreadsheetText(m.Why),
		})
		return out.Error()
	})
	out.Flush()
}

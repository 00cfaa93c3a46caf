package rest

import (
	"bytes"
	"strconv"
	"strings"

	"scomconnector/poller/alert"
)

// This file parses the values of columns.

func parseSeverity(v []byte) alert.Severity {
	switch string(v) {
	case "Error", "Critical", "2":
		return alert.Error
	case "Warning", "1":
		return alert.Warning
	case "Information", "0":
		return alert.Information
	}
	switch strings.ToLower(string(bytes.TrimSpace(v))) {
	case "error", "critical", "2", "2.0":
		return alert.Error
	case "warning", "1", "1.0":
		return alert.Warning
	case "information", "informational", "0", "0.0":
		return alert.Information
	}
	return alert.SeverityUnknown
}

// parsePriority returns alert.Normal for any value that it does not know.
func parsePriority(v []byte) alert.Priority {
	switch strings.ToLower(string(bytes.TrimSpace(v))) {
	case "low", "0", "0.0":
		return alert.Low
	case "high", "2", "2.0":
		return alert.High
	}
	return alert.Normal
}

func parseBool(v []byte) bool {
	v = bytes.TrimSpace(v)
	return bytes.EqualFold(v, []byte("true")) || string(v) == "1" || bytes.EqualFold(v, []byte("yes"))
}

// parseInt parses an integer, even if it was sent as a float.
func parseInt(v []byte) (int64, bool) {
	s := string(bytes.TrimSpace(v))
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return n, true
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || f < -1<<62 || f > 1<<62 || f != float64(int64(f)) {
		return 0, false
	}
	return int64(f), true
}

// columnName returns SCOM's name of a column, for error messages.
func columnName(col column) string {
	for _, names := range []map[string]column{columnNames, eventColumnNames} {
		for name, c := range names {
			if c == col {
				return name
			}
		}
	}
	return "?"
}

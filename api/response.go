package api

import (
	"encoding/json"
	"net/http"
	"strings"

	v1 "scomconnector/api/v1"
)

// writeText writes a plain-text response, with each string on one line.
func writeText(w http.ResponseWriter, code int, lines ...string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(strings.NewReplacer("\r", " ", "\n", " ").Replace(line))
		text.WriteByte('\n')
	}
	w.Write([]byte(text.String()))
}

func writeJSON(w http.ResponseWriter, code int, body any) {
	text, err := json.Marshal(body)
	if err != nil { // caused only by a NaN or an impossible date in our own values
		writeInternalError(w, "the response cannot be written as JSON: "+err.Error(), "report this as a bug")
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.WriteHeader(code)
	w.Write(append(text, '\n'))
}

// writeInternalError reports a bug in this program with status 500.
func writeInternalError(w http.ResponseWriter, message, hint string) {
	writeJSON(w, http.StatusInternalServerError, v1.Error{Error: message, Hint: hint})
}

// ensureNonNil replaces a nil slice with an empty one, which is encoded as [] instead of null.
func ensureNonNil[T any](list *[]T) {
	if *list == nil {
		*list = []T{}
	}
}

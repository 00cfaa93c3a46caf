package api

import (
	jsonv1 "encoding/json"
	"encoding/json/v2"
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
	text, err := marshalJSON(body)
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

// marshalJSON encodes as encoding/json does, except that a nil slice is [], so that consumers of
// the JSON need no check for null.
func marshalJSON(v any) ([]byte, error) {
	return json.Marshal(v, jsonv1.DefaultOptionsV1(), json.FormatNilSliceAsNull(false))
}

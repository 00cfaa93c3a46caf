package api

import (
	"errors"
	"io"
)

const (
	// maxCloseBytes limits the body of a close request. Moogsoft's script for close requests posts
	// back the text of an event that it received. That is up to 64,000 bytes, or six times as many
	// if its JSON escapes each character, as in \u0041.
	maxCloseBytes = 512 << 10
	// maxCloseStringBytes is how much of each JSON string is kept. No value that the connector uses
	// is longer.
	maxCloseStringBytes = 8 << 10
)

// readTruncatedJSON reads JSON and truncates its long strings, so that a close request needs no
// more memory than any other body.
func readTruncatedJSON(body io.Reader) ([]byte, error) {
	var t stringTruncator
	chunk := make([]byte, 4<<10)
	for {
		n, err := body.Read(chunk)
		t.write(chunk[:n])
		switch {
		case len(t.output) > maxBodyBytes:
			return nil, errTooLarge
		case errors.Is(err, io.EOF):
			return t.output, nil
		case err != nil:
			return nil, err
		}
	}
}

// stringTruncator copies JSON while it truncates long strings. It parses only enough to find the
// end of a string, and leaves validation to the decoder.
type stringTruncator struct {
	output        []byte
	inString      bool
	length        int  // bytes of the current string so far
	truncating    bool // the rest of the current string is dropped
	escaped       bool // the last byte was a backslash
	hexDigitsLeft int  // in an escape such as \u0041
}

func (t *stringTruncator) write(chunk []byte) {
	for _, c := range chunk {
		startsCharacter := !t.escaped && t.hexDigitsLeft == 0
		switch {
		case !t.inString:
			t.inString = c == '"'
			t.length = 0
			t.truncating = false
		case startsCharacter && c == '"':
			t.inString = false
			t.truncating = false
		default:
			if startsCharacter && t.length >= maxCloseStringBytes {
				t.truncating = true
			}
			t.length++
			switch {
			case t.escaped && c == 'u':
				t.hexDigitsLeft = 4
			case t.hexDigitsLeft > 0:
				t.hexDigitsLeft--
			}
			t.escaped = startsCharacter && c == '\\'
		}
		if !t.truncating {
			t.output = append(t.output, c)
		}
	}
}

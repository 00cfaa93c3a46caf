package publishertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// envelope is a request body, split into events without decoding them. At 100 MB per second,
// decoding would cost more than the client that a benchmark measures.
type envelope struct {
	token  string
	events []scannedEvent
}

// scannedEvent is one event of a request. Its slices may point into the request's body.
type scannedEvent struct {
	raw                                 []byte
	signature, externalID, lastModified []byte
	resolutionState, severity           int    // -1 if absent
	target                              string // see Event.Target
}

// maxSignatureBytes is the size of Moogsoft's signature column.
const maxSignatureBytes = 767

var errNoEventsList = errors.New("not an object with an events list")

// scanLAMBody splits the body of a request to a LAM, and appends its events to dst. If trustsSyntax
// is set, it skips the full validation of the JSON.
func scanLAMBody(body []byte, dst []scannedEvent, trustsSyntax bool) (envelope, error) {
	env := envelope{events: dst}
	if !trustsSyntax && !json.Valid(body) {
		return env, errors.New("not JSON")
	}

	s := scanner{data: body}
	hasEvents := false
	err := s.readObject(func(key []byte) error {
		switch string(key) {
		case "auth_token":
			raw, err := s.readString()
			env.token = unquote(raw)
			return err
		case "events":
			hasEvents = true
			return s.readList(func() error {
				e, err := s.readEvent()
				env.events = append(env.events, e)
				return err
			})
		}
		return s.skipValue()
	})

	if err == nil && !hasEvents {
		err = errNoEventsList
	}
	if err == nil && len(bytes.TrimSpace(body[s.pos:])) > 0 {
		err = errors.New("more than one value")
	}
	return env, err
}

// readEvent scans one event, and checks the fields that Moogsoft requires.
func (s *scanner) readEvent() (scannedEvent, error) {
	event := scannedEvent{resolutionState: -1, severity: -1}
	s.skipSpace()
	start := s.pos
	err := s.readObject(func(key []byte) (err error) {
		switch string(key) {
		case "signature":
			event.signature, err = s.readString()
		case "external_id":
			event.externalID, err = s.readString()
		case "severity":
			event.severity, err = s.readInt()
		case "custom_info":
			err = s.readCustomInfo(&event)
		default:
			err = s.skipValue()
		}
		return err
	})
	if err != nil {
		return event, err
	}

	event.raw = s.data[start:s.pos]
	if len(event.signature) == 0 || len(event.signature) > maxSignatureBytes {
		return event, fmt.Errorf("a signature of %d bytes", len(event.signature))
	}
	if event.severity < 0 || event.severity > 5 {
		return event, fmt.Errorf("severity %d", event.severity)
	}
	return event, nil
}

func (s *scanner) readCustomInfo(e *scannedEvent) error {
	if s.peek() != '{' {
		return s.skipValue()
	}
	return s.readObject(func(key []byte) error {
		if string(key) != "scom" || s.peek() != '{' {
			return s.skipValue()
		}
		return s.readObject(func(key []byte) (err error) {
			switch string(key) {
			case "lastModified":
				e.lastModified, err = s.readString()
			case "resolutionState":
				e.resolutionState, err = s.readInt()
			default:
				err = s.skipValue()
			}
			return err
		})
	})
}

// scanner reads JSON in a single pass.
type scanner struct {
	data []byte
	pos  int
}

var errTruncated = errors.New("JSON ends too early")

func (s *scanner) skipSpace() {
	for s.pos < len(s.data) &&
		(s.data[s.pos] == ' ' || s.data[s.pos] == '\n' || s.data[s.pos] == '\r' || s.data[s.pos] == '\t') {
		s.pos++
	}
}

// peek skips white space, and returns the next byte without consuming it. It returns 0 at the end.
func (s *scanner) peek() byte {
	s.skipSpace()
	if s.pos >= len(s.data) {
		return 0
	}
	return s.data[s.pos]
}

func (s *scanner) expect(c byte) error {
	switch got := s.peek(); got {
	case c:
		s.pos++
		return nil
	case 0:
		return errTruncated
	default:
		return fmt.Errorf("%q at byte %d, want %q", got, s.pos, c)
	}
}

// readObject calls readValue with each key of an object. readValue must consume the value.
func (s *scanner) readObject(readValue func(key []byte) error) error {
	return s.readSequence('{', '}', func() error {
		key, err := s.readString()
		if err != nil {
			return err
		}
		if err := s.expect(':'); err != nil {
			return err
		}
		return readValue(key)
	})
}

// readList calls readValue for each element of a list. readValue must consume the element.
func (s *scanner) readList(readValue func() error) error { return s.readSequence('[', ']', readValue) }

// readSequence calls readItem for each comma-separated item between two brackets.
func (s *scanner) readSequence(opening, closing byte, readItem func() error) error {
	if err := s.expect(opening); err != nil {
		return err
	}
	if s.peek() == closing {
		s.pos++
		return nil
	}
	for {
		if err := readItem(); err != nil {
			return err
		}
		if s.peek() == closing {
			s.pos++
			return nil
		}
		if err := s.expect(','); err != nil {
			return err
		}
	}
}

// readString returns the bytes between a string's quotes, still escaped. It returns nil for null.
func (s *scanner) readString() ([]byte, error) {
	if s.peek() == 'n' {
		return nil, s.skipValue()
	}
	if err := s.expect('"'); err != nil {
		return nil, err
	}
	start := s.pos
	if err := s.skipRestOfString(); err != nil {
		return nil, err
	}
	return s.data[start : s.pos-1], nil
}

// skipRestOfString advances past the quote that ends the current string.
func (s *scanner) skipRestOfString() error {
	for {
		n := bytes.IndexByte(s.data[s.pos:], '"')
		if n < 0 {
			return errTruncated
		}
		quote := s.pos + n
		firstBackslash := quote
		for firstBackslash > s.pos && s.data[firstBackslash-1] == '\\' {
			firstBackslash--
		}
		s.pos = quote + 1
		if (quote-firstBackslash)%2 == 0 {
			return nil
		}
	}
}

func (s *scanner) readInt() (int, error) {
	s.skipSpace()
	start := s.pos
	if err := s.skipValue(); err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(string(s.data[start:s.pos]))
	if err != nil {
		return 0, fmt.Errorf("%.20q is not a whole number", s.data[start:s.pos])
	}
	return n, nil
}

// skipValue advances past one value of any kind.
func (s *scanner) skipValue() error {
	switch s.peek() {
	case 0:
		return errTruncated
	case '"':
		s.pos++
		return s.skipRestOfString()
	case '{', '[':
		return s.skipNested()
	}
	start := s.pos
	for s.pos < len(s.data) {
		switch s.data[s.pos] {
		case ',', '}', ']', ' ', '\n', '\r', '\t':
			if s.pos == start {
				return fmt.Errorf("%q at byte %d, want a value", s.data[s.pos], s.pos)
			}
			return nil
		}
		s.pos++
	}
	return nil
}

func (s *scanner) skipNested() error {
	depth := 0
	for s.pos < len(s.data) {
		c := s.data[s.pos]
		s.pos++
		switch c {
		case '"':
			if err := s.skipRestOfString(); err != nil {
				return err
			}
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return nil
			}
		}
	}
	return errTruncated
}

// unquote decodes the escapes in the result of readString. Most strings have none.
func unquote(raw []byte) string {
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw)
	}
	var v string
	if json.Unmarshal([]byte(`"`+string(raw)+`"`), &v) != nil {
		return string(raw)
	}
	return v
}

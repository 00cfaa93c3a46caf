package rest

import (
	"bufio"
	"bytes"
	"slices"
	"unicode/utf8"
)

// sizeLimits bound how much of a response is kept in memory. Sizes are in bytes. They are fields
// instead of constants only so that tests can reach every limit with small responses.
type sizeLimits struct {
	// maxRowBytes limits a row that is decoded unchanged, and any other single value of a response.
	// SCOM's text columns have at most 2,000 characters.
	maxRowBytes int64
	// maxShortenedBytes limits a row after its long strings have been shortened. It is enough for
	// all of SCOM's columns at their longest.
	maxShortenedBytes int64
	// maxTextBytes is how much of each string is kept in a row that exceeds maxRowBytes.
	maxTextBytes int64
	// maxSkippedBytes limits the full length of a string that is shortened. The skipped part costs
	// no memory, but a server that never ends a string must not keep a poll running forever.
	maxSkippedBytes int64
	// maxTokenBytes limits a single string outside the rows, where it is only skipped.
	maxTokenBytes int64
	// maxRawBytes is how much is kept of a row that is too large even when shortened.
	maxRawBytes int
}

var defaultLimits = sizeLimits{
	maxRowBytes:       1 << 20,
	maxShortenedBytes: 4 << 20,
	maxTextBytes:      64 << 10,
	maxSkippedBytes:   256 << 20,
	maxTokenBytes:     16 << 20,
	maxRawBytes:       64 << 10,
}

// shortenedSuffix is appended to a string that was shortened.
const shortenedSuffix = " ... (shortened)"

// shortener is a reader that passes its input through, except for the one JSON value that follows a
// call of shortenNext. In that value it truncates long strings, and empties nested objects and
// arrays (none of SCOM's columns is nested). It buffers only the beginning of one string, so a row
// of any size costs little memory. It does not validate the JSON: invalid input gives invalid
// output.
type shortener struct {
	limits *sizeLimits
	in     *bufio.Reader
	// Read returns data from three sources, in this order: the finished output in the field out,
	// the input that was put back in pushedBack, and then the underlying reader.
	pushedBack, out []byte
	buf             []byte // the reusable backing array of the field out

	active   bool // the value to shorten has not ended yet
	depth    int  // the number of open objects and arrays
	inString bool
	escaped  bool   // the previous byte was an escaping backslash
	text     []byte // the beginning of the current string, unquoted but still escaped
	textLen  int64  // the length of the current string so far, including its dropped part
}

// shortenNext starts shortening the next value. The parameter unread is input that the caller has
// already received, from the beginning of that value. It is put back. Read returns the given prefix
// before the value.
func (s *shortener) shortenNext(prefix string, unread []byte) {
	s.pushedBack = slices.Concat(unread, s.out, s.pushedBack)
	s.out = []byte(prefix)
	s.active = true
	s.depth = 0
	s.inString = false
}

func (s *shortener) Read(p []byte) (int, error) {
	for s.active && len(s.out) == 0 {
		if err := s.fillOutput(); err != nil {
			return 0, err
		}
	}
	if len(s.out) > 0 {
		n := copy(p, s.out)
		s.out = s.out[n:]
		return n, nil
	}
	if len(s.pushedBack) > 0 {
		n := copy(p, s.pushedBack)
		s.pushedBack = s.pushedBack[n:]
		return n, nil
	}
	return s.in.Read(p)
}

// fillOutput shortens the next chunk of input into s.out, which may still be empty afterwards.
func (s *shortener) fillOutput() error {
	chunk := s.pushedBack
	if len(chunk) == 0 {
		if _, err := s.in.Peek(1); err != nil {
			return err
		}
		chunk, _ = s.in.Peek(s.in.Buffered())
	}
	const maxChunk = 64 << 10 // keeps s.out small, however much input was put back
	chunk = chunk[:min(len(chunk), maxChunk)]

	s.out = s.buf[:0]
	n := 0
	var err error
	for n < len(chunk) && s.active && err == nil {
		if s.inString {
			var consumed int
			consumed, err = s.processString(chunk[n:])
			n += consumed
			continue
		}
		s.processByte(chunk[n])
		n++
	}

	s.buf = s.out
	if len(s.pushedBack) > 0 {
		s.pushedBack = s.pushedBack[n:]
	} else {
		_, _ = s.in.Discard(n) // cannot fail, because the bytes are buffered
	}
	return err
}

// processByte processes one byte outside of strings.
func (s *shortener) processByte(c byte) {
	switch c {
	case '"':
		s.inString = true
		s.escaped = false
		s.text = s.text[:0]
		s.textLen = 0
		return
	case '}', ']':
		s.depth--
	}
	if s.copiesCurrentDepth() {
		s.out = append(s.out, c)
	}
	switch c {
	case '{', '[':
		s.depth++
	case ' ', '\t', '\r', '\n', ',':
	default:
		s.active = s.depth > 0 // a number or literal in place of a row needs no shortening either
	}
}

// copiesCurrentDepth reports whether input at the current nesting depth is copied to the output.
// The content of a row's nested objects and arrays is dropped.
func (s *shortener) copiesCurrentDepth() bool { return s.depth <= 1 }

// processString consumes the part of b that belongs to the current string, and returns its length.
func (s *shortener) processString(b []byte) (int, error) {
	end := s.findClosingQuote(b)
	part := b
	if end >= 0 {
		part = b[:end]
	}
	s.textLen += int64(len(part))
	if s.textLen > s.limits.maxSkippedBytes {
		return 0, errValueTooLarge
	}
	if capacity := int(s.limits.maxTextBytes) + maxEncodedCharLen - len(s.text); s.copiesCurrentDepth() {
		s.text = append(s.text, part[:min(len(part), capacity)]...)
	}
	if end < 0 {
		return len(b), nil
	}
	s.inString = false
	s.active = s.depth > 0
	if s.copiesCurrentDepth() {
		s.out = append(s.out, '"')
		if s.textLen > s.limits.maxTextBytes {
			s.out = append(append(s.out, s.text[:safeCutLen(s.text, int(s.limits.maxTextBytes))]...), shortenedSuffix...)
		} else {
			s.out = append(s.out, s.text...)
		}
		s.out = append(s.out, '"')
	}
	return end + 1, nil
}

// findClosingQuote returns the index of the current string's closing quote in b, or -1.
func (s *shortener) findClosingQuote(b []byte) int {
	for i := 0; i < len(b); {
		if s.escaped {
			s.escaped = false
			i++
			continue
		}
		k := bytes.IndexAny(b[i:], `"\`)
		if k < 0 {
			return -1
		}
		if b[i+k] == '"' {
			return i + k
		}
		s.escaped = true
		i += k + 1
	}
	return -1
}

// maxEncodedCharLen is the length of the longest encoding of one character in a JSON string: a
// surrogate pair, written as two escapes.
const maxEncodedCharLen = len(`\ud83d\ude00`)

// safeCutLen returns the greatest length up to maxLen at which b can be cut without splitting a
// character or an escape. b is the content of a JSON string, and should be maxEncodedCharLen bytes
// longer than maxLen.
func safeCutLen(b []byte, maxLen int) int {
	p := 0
	for p < len(b) {
		n := encodedCharLen(b[p:])
		if p+n > maxLen {
			break
		}
		p += n
	}
	return p
}

// encodedCharLen returns the length of the first character in b, the content of a JSON string.
func encodedCharLen(b []byte) int {
	switch {
	case b[0] == '\\' && len(b) > 1 && b[1] == 'u':
		if len(b) >= maxEncodedCharLen && b[2]|0x20 == 'd' && bytes.IndexByte([]byte("89abAB"), b[3]) >= 0 &&
			b[6] == '\\' && b[7] == 'u' {
			return maxEncodedCharLen
		}
		return len(`\u0000`)
	case b[0] == '\\':
		return 2
	}
	_, n := utf8.DecodeRune(b)
	return n
}

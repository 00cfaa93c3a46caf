package rest

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"

	"scomconnector/poller/alert"
)

// Nearly all rows are plain: one object of texts, numbers and the like, as a server prints it. plain.go reads them and checks their
// JSON in one pass. Whatever is not plain is left to the decoder of JSON, which knows all of it and says what is wrong.
// The decoder alone needs twice the time for a row, which costs one node about 7 % of its throughput.

// reach is how far the reading of something plain came.
type reach uint8

const (
	whole  reach = iota
	cut          // it goes on behind what was read so far
	unlike       // it is not plain
)

// plainBytes bounds a plain row.
const plainBytes = 64 << 10

// plainRows hands over the rows that come next, up to one that is not plain. follows is false before the first row.
func (r *RowsReader) plainRows(row func(alert.Row) error, follows bool) (n int, err error) {
	if r.unlike >= r.lim.unlike {
		return 0, nil
	}
	if r.buf == nil {
		r.buf = make([]byte, 0, plainBytes)
	}
	buf, from := r.buf[:0], 0
	buf = append(buf, r.dec.UnreadBuffer()...)
	for {
		one, end, how := r.rows.plainRow(buf, from, follows)
		if how == whole && int64(end-from) > r.lim.row {
			how = unlike
		}
		switch how {
		case whole:
			from, follows = end, true
			n++
			if err := row(one); err != nil {
				return n, CallbackError{err}
			}
			continue
		case cut:
			if len(buf)-from >= plainBytes {
				break
			}
			buf = buf[:copy(buf, buf[from:])]
			from = 0
			// After an error the decoder reads, and meets it, again.
			if got, _ := r.short.Read(buf[len(buf):cap(buf)]); got > 0 {
				buf = buf[:len(buf)+got]
				continue
			}
		case unlike:
		}
		r.unlike++
		err := r.resume(buf[from:], follows)
		if cap(buf) == plainBytes { // not one that grew with a huge row
			r.buf = buf
		}
		return n, err
	}
}

// resume has the decoder go on with what follows a row, or the beginning of the list.
func (r *RowsReader) resume(unread []byte, follows bool) error {
	prefix, tokens := r.before(follows)
	r.short.putBack(prefix, unread)
	return r.restart(tokens)
}

// plainRow reads the row at b[p:], and the comma before it if it follows another one. end is the position behind it.
func (d *rowDecoder) plainRow(b []byte, p int, follows bool) (row alert.Row, end int, how reach) {
	p = skipBlanks(b, p)
	if follows {
		if p < len(b) && b[p] != ',' {
			return row, p, unlike // the list ends
		}
		p = skipBlanks(b, p+1)
	}
	switch {
	case p >= len(b):
		return row, p, cut
	case b[p] != '{':
		return row, p, unlike
	}
	var times timeColumns
	d.begin()
	end, how, fault := d.plainFields(b, p+1, &times)
	if how != whole {
		return row, p, how
	}
	return d.result(b[p:end], d.ended(&times, fault)), end, whole
}

// plainFields reads the members of a row. The first fault of their values does not end it, as in fields.
func (d *rowDecoder) plainFields(b []byte, p int, times *timeColumns) (end int, how reach, first error) {
	for {
		col, at, how := d.plainName(b, skipBlanks(b, p))
		if how != whole {
			return p, how, nil
		}
		var v value
		if v, p, how = plainValue(b, at); how != whole {
			return p, how, nil
		}
		if col != colUnknown && v.raw[0] != 'n' {
			if err := d.set(col, v, times); err != nil && first == nil {
				first = err
			}
		}
		p = skipBlanks(b, p)
		switch {
		case p >= len(b):
			return p, cut, nil
		case b[p] == '}':
			return p + 1, whole, first
		case b[p] != ',':
			return p, unlike, nil
		}
		p++
	}
}

// plainName reads a member's name and its colon; at is where the value begins.
func (d *rowDecoder) plainName(b []byte, p int) (col column, at int, how reach) {
	if p >= len(b) {
		return 0, p, cut
	}
	if b[p] != '"' {
		return 0, p, unlike
	}
	p++
	if d.next < len(d.names) { // mostly it is the one that comes after the last
		name := &d.names[d.next]
		if end := p + len(name.raw); end+1 < len(b) && b[end] == '"' && b[end+1] == ':' && string(b[p:end]) == name.raw {
			d.next++
			return name.col, skipBlanks(b, end+2), whole
		}
	}
	end, escaped, _, how := textEndOf(b, p)
	if how != whole {
		return 0, p, how
	}
	if escaped {
		return 0, p, unlike
	}
	col = d.column(b[p:end])
	if p = skipBlanks(b, end+1); p >= len(b) {
		return 0, p, cut
	}
	if b[p] != ':' {
		return 0, p, unlike
	}
	return col, skipBlanks(b, p+1), whole
}

// plainValue reads a text, a number, true, false or null.
func plainValue(b []byte, p int) (v value, end int, how reach) {
	if p >= len(b) {
		return v, p, cut
	}
	if b[p] == '"' {
		end, escaped, wide, how := textEndOf(b, p+1)
		if how != whole {
			return v, p, how
		}
		return value{raw: b[p : end+1], escaped: escaped, wide: wide}, end + 1, whole
	}
	end = valueEnd(b, p)
	if end >= len(b) {
		return v, p, cut
	}
	v.raw = b[p:end]
	switch string(v.raw) {
	case "null", "true", "false":
		return v, end, whole
	}
	if !isNumber(v.raw) {
		return v, p, unlike
	}
	return v, end, whole
}

// isNumber reports whether b is a number without an exponent.
func isNumber(b []byte) bool {
	if len(b) > 0 && b[0] == '-' {
		b = b[1:]
	}
	n := digits(b)
	if n == 0 || n > 1 && b[0] == '0' {
		return false
	}
	if b = b[n:]; len(b) == 0 {
		return true
	}
	return b[0] == '.' && len(b) > 1 && digits(b[1:]) == len(b)-1
}

func digits(b []byte) (n int) {
	for n < len(b) && b[n] >= '0' && b[n] <= '9' {
		n++
	}
	return n
}

// textEndOf finds the quote that ends the text which begins at b[p]. It looks at eight bytes at a time: most of an answer is text. wide
// says that there are bytes beyond ASCII.
func textEndOf(b []byte, p int) (end int, escaped, wide bool, how reach) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for {
		for p+8 <= len(b) {
			w := binary.LittleEndian.Uint64(b[p:])
			quote, slash := w^ones*'"', w^ones*'\\'
			// The highest bit marks quotes, backslashes and control characters. A borrow may mark bytes behind such a one, too.
			odd := ((quote-ones)&^quote | (slash-ones)&^slash | (w-ones*0x20)&^w) & highs
			if odd == 0 {
				wide = wide || w&highs != 0
				p += 8
				continue
			}
			n := bits.TrailingZeros64(odd) / 8
			wide = wide || w&highs&(1<<(8*n)-1) != 0
			p += n
			break
		}
		for p < len(b) && b[p] != '"' && b[p] != '\\' && b[p] >= ' ' {
			wide = wide || b[p] >= utf8.RuneSelf
			p++
		}
		switch {
		case p >= len(b):
			return p, escaped, wide, cut
		case b[p] == '"':
			return p, escaped, wide, whole
		case b[p] != '\\':
			return p, escaped, wide, unlike
		}
		escaped = true
		n, how := escapeLen(b[p+1:])
		if how != whole {
			return p, escaped, wide, how
		}
		p += 1 + n
	}
}

// escapeLen is how many bytes follow a backslash.
func escapeLen(b []byte) (n int, how reach) {
	if len(b) == 0 {
		return 0, cut
	}
	switch b[0] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return 1, whole
	case 'u':
		const n = len("u0000")
		if len(b) < n {
			return 0, cut
		}
		for _, c := range b[1:n] {
			if c|0x20 < 'a' && (c < '0' || c > '9') || c|0x20 > 'f' {
				return 0, unlike
			}
		}
		return n, whole
	}
	return 0, unlike
}
